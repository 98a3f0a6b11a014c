package insight

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	ready   = boardpb.ItemStatus_ITEM_STATUS_READY
	delayed = boardpb.ItemStatus_ITEM_STATUS_DELAYED
	blocked = boardpb.ItemStatus_ITEM_STATUS_BLOCKED
	held    = boardpb.ItemStatus_ITEM_STATUS_HELD
	parked  = boardpb.ItemStatus_ITEM_STATUS_PARKED
	done    = boardpb.ItemStatus_ITEM_STATUS_DONE
)

// selection is the items that match a valid pattern.
type selection struct {
	b       *state.Board
	pattern state.Pattern
	prefix  string
}

// selectItems checks a pattern. "" means all items, and is accepted even on a board that has no queue.
func selectItems(b *state.Board, pattern string) (selection, *boardpb.Result) {
	p, r := board.ItemPattern(b, cmp.Or(pattern, "**"))
	if pattern == "" {
		r = nil
	}
	return selection{b, p, p.Prefix()}, r
}

// matching returns a callback for a walk of an index that starts at s.prefix. The callback passes the selected items to each,
// and ends the walk at the first key without the prefix.
func (s selection) matching(each func(*boardpb.Lease)) func(string, *boardpb.Lease) bool {
	return func(key string, l *boardpb.Lease) bool {
		if s.pattern.Match(key) {
			each(l)
		}
		return strings.HasPrefix(key, s.prefix)
	}
}

// countItems counts by status. It takes constant time for a pattern that covers whole namespaces.
func countItems(b *state.Board, p state.Pattern) *boardpb.NamespaceCounts {
	// The board keeps counts for each namespace. If p covers only a part of a namespace of items, they must be counted one by
	// one.
	if slices.ContainsFunc(b.Schema().Meets(p), func(s *state.Space) bool { return s.Mode == boardpb.Mode_MODE_LEASED && !p.Covers(s.Pattern) }) {
		return b.CountStatuses(p.Prefix(), p.Match)
	}
	counts := board.CountsOf(b, p.String())
	counts.Pattern, counts.Assigned = "", 0 // CountStatuses, above, does not set these either
	return counts
}

// waiting is the number of items that have yet to be claimed.
func waiting(c *boardpb.NamespaceCounts) uint64 { return c.Ready + c.Delayed + c.Blocked }

// bounded is a limit of a query, in which 0 stands for the default.
func bounded(limit uint32, byDefault, most int) int {
	return cmp.Or(int(min(limit, uint32(most))), byDefault)
}

func badField(field, why string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: field + ": " + why}
}
