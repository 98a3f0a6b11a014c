package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A producer posts a long list of items in parts. The board records how far each list has got (boardpb.Backlog), so that
// a producer that starts again after a crash does not post a row twice, even if that row's item is done and removed.

// backlogID puts the caller's name before the id of a list, so that one producer cannot make the board skip the items of
// another.
func backlogID(x *state.Txn, b *boardpb.Backlog) string {
	return state.Requester(x.Command().Actor) + "!" + b.Id
}

// isComplete tells that the producer has sent the whole list. The board may have skipped some of its rows.
func isComplete(b *boardpb.Backlog) bool { return max(b.Offset, b.Sent) >= b.Total }

// isForgotten tells whether the record of a complete list has expired. A record whose expiry lies too far ahead also counts as
// expired: a restore has brought that time from the clock of another cluster.
func isForgotten(now int64, b *boardpb.Backlog) bool {
	return isComplete(b) && (b.UntilTMs <= now || b.UntilTMs > now+state.BacklogKeptMs)
}

// listProgress tracks which rows of a list are on the board, while an Enqueue posts one part of that list.
type listProgress struct {
	// part is what the Enqueue brings. It is nil if the items belong to no list, and then sent is 0 and skipped stays empty.
	part *boardpb.Backlog
	// sent is how far earlier parts got, or 0 if the board does not know the list. The rows of this part do not move it.
	sent uint64
	// skipped has the rows that were sent and not posted, because their keys were in use. It is a copy of the stored set, which mark
	// changes in place. A row below sent that is not in it has been posted, or counts as posted.
	skipped  rowRanges
	known    *boardpb.Backlog // the list's record, or nil
	replaces bool             // see replacesList
}

func progressOf(x *state.Txn, part *boardpb.Backlog) *listProgress {
	p := &listProgress{part: part}
	if part == nil {
		return p
	}
	id := backlogID(x, part)
	for _, known := range x.Backlogs() {
		// A list of another length is another list, whatever its producer calls it.
		sameLength := known.Total == part.Total || listsMatchByIDAlone(x)
		if known.Id == id && sameLength && !isForgotten(x.T(), known) {
			p.known, p.sent, p.skipped = known, max(known.Offset, known.Sent), slices.Clone(known.Skipped)
		}
	}
	return p
}

// took tells whether an earlier part has put a row on the board. It is false if somebody has since deleted the row's item by
// hand, because a producer that then sends the row again wants the item back.
func (p *listProgress) took(x *state.Txn, row uint64, key string) bool {
	return row < p.sent && !p.skipped.has(row) && !x.Key(key).Deleted()
}

// isInDoubt tells whether a row whose key is free counts as skipped, although it may have been posted, done and removed.
func (p *listProgress) isInDoubt(x *state.Txn, row uint64, key string) bool {
	countsAsSkipped := row < p.sent && p.skipped.has(row)
	return p.known.GetSkippedAreMerged() && countsAsSkipped && !x.Key(key).Deleted()
}

// mark records whether a row is on the board or was skipped.
func (p *listProgress) mark(row uint64, onBoard bool) {
	if isSkipped := !onBoard; p.part != nil && p.skipped.has(row) != isSkipped {
		p.skipped = p.skipped.toggle(row)
	}
}

// expectedDependents returns how many rows that need this item are still to come. That is normally the producer's number. But a
// row that was skipped before may be posted late, when all later rows are on the board, and then it is 0.
func (p *listProgress) expectedDependents(x *state.Txn, item *boardpb.Item, row uint64) uint32 {
	wholeListWasSent := p.part != nil && p.sent >= p.part.Total
	if !differingRowsCountAsPosted(x) && wholeListWasSent && !p.skipped.hasAbove(row) {
		return 0
	}
	return item.ExpectedDependents
}

// save records the list's progress after the part o, or returns a refusal. It records nothing if rows are missing between the
// earlier parts and this one.
func (p *listProgress) save(x *state.Txn, o *boardpb.Enqueue) *boardpb.Result {
	if p.part == nil || p.part.Offset > p.sent {
		return nil
	}
	record := &boardpb.Backlog{Id: backlogID(x, p.part), Offset: max(p.sent, p.part.Offset+uint64(len(o.Items))), Total: p.part.Total}
	// With skipped rows, Offset is the first of them, and Sent says how far the producer has got.
	if len(p.skipped) > 0 {
		record.Sent = record.Offset
		record.Offset = p.skipped[0]
		mustMerge := len(p.skipped) > 2*maxSkippedRanges && !state.ListsCountAsComplete(x)
		record.SkippedAreMerged = mustMerge || p.known.GetSkippedAreMerged()
		record.Skipped = p.skipped.atMost(maxSkippedRanges)
	}
	keepQueueOpen(x, record, p.known, o)
	unchanged := func(known *boardpb.Backlog) bool {
		return known.Id == record.Id && slices.Equal(known.Skipped, record.Skipped)
	}
	// If the whole list had been sent before, its record is saved again only if it is missing or its skipped rows have changed.
	if p.sent < p.part.Total || !slices.ContainsFunc(x.Backlogs(), unchanged) {
		return saveBacklog(x, record)
	}
	return nil
}

// maxSkippedRanges bounds a list's record. Beyond it, some rows that were posted count as skipped, and a
// second run is refused at the first such row whose key is free.
const maxSkippedRanges = 64

// rowRanges is a set of rows, as the ascending bounds of half-open ranges: start, end, start, end and so on.
type rowRanges []uint64

func (r rowRanges) has(row uint64) bool {
	i, found := slices.BinarySearch(r, row)
	// Starts have even indexes. A row is in the set if it equals a start, or lies strictly between a start and its end.
	return found == (i%2 == 0)
}

func (r rowRanges) hasAbove(row uint64) bool { return len(r) > 0 && r[len(r)-1] > row+1 }

// toggle adds a row or takes it out, in place.
func (r rowRanges) toggle(row uint64) rowRanges {
	for _, edge := range []uint64{row, row + 1} {
		if i, found := slices.BinarySearch(r, edge); found {
			r = slices.Delete(r, i, i+1)
		} else {
			r = slices.Insert(r, i, edge)
		}
	}
	return r
}

// atMost merges the closest neighbouring ranges until at most n ranges are left.
func (r rowRanges) atMost(n int) rowRanges {
	for len(r) > 2*n {
		// A gap runs from an end, r[i] with an odd i, to the next start. closest is the i of the smallest gap.
		closest := 1
		for i := 3; i+1 < len(r); i += 2 {
			if r[i+1]-r[i] < r[closest+1]-r[closest] {
				closest = i
			}
		}
		r = slices.Delete(r, closest, closest+2)
	}
	return r
}

// saveBacklog stores the record of a list, and drops expired records. It keeps the record of a complete list only on a board
// that removes done items automatically. The producer may die before it hears the last answer, and on such a board its second
// run could not tell from the keys which rows were posted.
func saveBacklog(x *state.Txn, record *boardpb.Backlog) *boardpb.Result {
	// If neither case applies, UntilTMs stays 0. The record has then expired at once, and is dropped below.
	if !isComplete(record) {
		record.UntilTMs = x.T() + state.BacklogIdleMs
	} else if x.Schema().RemovesItems() {
		record.UntilTMs = x.T() + state.BacklogKeptMs
	}
	list := slices.DeleteFunc(append(slices.Clone(x.Backlogs()), record), func(known *boardpb.Backlog) bool {
		isReplaced := known != record && known.Id == record.Id
		return isReplaced || isForgotten(x.T(), known)
	})
	for len(list) > state.MaxBacklogs {
		// Drop the oldest complete list, or else the oldest that keeps no queue open.
		oldest := slices.IndexFunc(list, isComplete)
		if oldest < 0 {
			oldest = slices.IndexFunc(list, func(known *boardpb.Backlog) bool { return !state.KeepsQueueOpen(known) })
		}
		if oldest < 0 {
			break
		}
		list = slices.Delete(list, oldest, oldest+1)
	}
	if len(list) > state.MaxOpenLists {
		return &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: fieldOpenLists, Got: uint64(len(list)), Limit: state.MaxOpenLists}
	}
	x.ReplaceLists(list)
	return nil
}

// backlogUnderWay tells whether a producer may still come back to post the rest of its list.
func backlogUnderWay(x *state.Txn) bool {
	return slices.ContainsFunc(x.Backlogs(), func(b *boardpb.Backlog) bool {
		return b.Offset < b.Total && x.T() < b.UntilTMs && b.UntilTMs <= x.T()+state.BacklogIdleMs
	})
}

// BacklogsOf returns the lists of one producer. The Offset of each is its first row that is not posted.
func BacklogsOf(b *state.Board, principal string) (own []*boardpb.Backlog) {
	for _, known := range b.Backlogs() {
		if id, found := strings.CutPrefix(known.Id, principal+"!"); found && !isForgotten(b.T(), known) {
			own = append(own, &boardpb.Backlog{Id: id, Offset: known.Offset, Total: known.Total})
		}
	}
	return own
}
