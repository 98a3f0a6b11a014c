package board

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// stuckFinder finds what keeps a blocked item from running until somebody acts. It looks at each item and each
// entry of after once, however many items it is asked about.
type stuckFinder struct {
	board  *state.Board
	causes map[obstruction]*boardpb.Lease // nil: it is not stuck

	also func(*boardpb.Lease) bool // if set, the pending items that it accepts are causes too
	own  *boardpb.Lease            // and so is this one
}

// obstruction is something that an item waits for: an item that must be done, or an entry of after.
type obstruction struct {
	name    string
	isAfter bool
}

func newStuckFinder(b *state.Board) stuckFinder {
	return stuckFinder{board: b, causes: map[obstruction]*boardpb.Lease{}}
}

// cause is nil, or what an item waits for in vain, directly or through others: a parked or cancelled item that is
// needed, or a blocked one that comes after a pattern which no item has matched. It may be the item itself.
// The walk uses its own stack because a chain may be as long as the board.
func (f stuckFinder) cause(l *boardpb.Lease) *boardpb.Lease {
	switch {
	case l.State == parked:
		return l
	case l.Status() != boardpb.ItemStatus_ITEM_STATUS_BLOCKED, f.board.Unsettled():
		return nil
	}
	type visit struct {
		at   obstruction
		rest []obstruction // still to look at
	}
	var path []visit
	for next := (obstruction{name: l.Key}); ; {
		found, seen := f.causes[next]
		if !seen {
			var rest []obstruction
			found, rest = f.expand(next)
			f.causes[next] = found
			path = append(path, visit{next, rest})
		}
		for len(path) > 0 && (found != nil || len(path[len(path)-1].rest) == 0) {
			f.causes[path[len(path)-1].at] = found
			path = path[:len(path)-1]
		}
		if len(path) == 0 {
			return found
		}
		top := &path[len(path)-1]
		next, top.rest = top.rest[0], top.rest[1:]
	}
}

// expand returns a cause, or else what may lead to one.
func (f stuckFinder) expand(o obstruction) (cause *boardpb.Lease, rest []obstruction) {
	if o.isAfter {
		if p, _ := state.ParsePattern(o.name); state.Covers(p, f.own) {
			return f.own, nil
		}
		if p, _ := state.ParsePattern(o.name); f.also != nil {
			f.board.ItemsUnder(p, isPending, func(l *boardpb.Lease) bool {
				if f.also(l) && state.Covers(p, l) {
					cause = state.CloneLease(l)
				}
				return cause == nil
			})
		}
		eachCovered(f.board, o.name, boardpb.ItemStatus_ITEM_STATUS_BLOCKED, func(l *boardpb.Lease) bool {
			rest = append(rest, obstruction{name: strings.Clone(l.Key)})
			return true
		})
		return cause, rest
	}
	l := f.board.Lease(o.name)
	isSought := l.Key == f.own.GetKey() || f.also != nil && f.also(l)
	if l.State == parked || isSought || unmatchedPattern(f.board, l) != "" {
		return l, nil
	}
	if l.Status() != boardpb.ItemStatus_ITEM_STATUS_BLOCKED {
		return nil, nil
	}
	for _, key := range unmetNeeds(f.board, l, state.MaxNeeds) {
		rest = append(rest, obstruction{name: key})
	}
	for _, entry := range l.After {
		rest = append(rest, obstruction{entry, true})
	}
	if l.Wait != "" && l.FreeTMs == 0 { // a wait with a timeout ends by itself
		f.board.AwaitedItems(l.Key, l.Wait, "", func(a *boardpb.Awaited) bool {
			if a.Status == boardpb.Awaited_STATUS_UNSPECIFIED && f.board.Lease(a.Item).Pending() {
				rest = append(rest, obstruction{name: a.Item})
			}
			return true
		})
	}
	if feeder := f.board.Lease(l.Lineage.GetFeeder()); feeder != nil {
		rest = append(rest, obstruction{name: feeder.Key})
	}
	return nil, rest
}

func isPending(s boardpb.ItemStatus) bool {
	return !s.Unclaimable() || s == boardpb.ItemStatus_ITEM_STATUS_BLOCKED
}

// unmatchedPattern returns a pattern that an item comes after and that no item has matched, or "". It does not count if
// more items may come: from an open queue, or from a trigger on an unfinished item (a feeder).
func unmatchedPattern(b *state.Board, l *boardpb.Lease) (found string) {
	state.Patterns(l.After, func(entry string, bit uint32) {
		isUnmatched := l.Awaiting && l.Unmatched&bit != 0
		if p, _ := state.ParsePattern(entry); isUnmatched && l.Lineage.GetFeeder() == "" && b.OpenRule(p) == "" {
			found = entry
		}
	})
	return found
}

// eachCovered visits the items of a status that an entry of after stands for. each must not keep them.
func eachCovered(b *state.Board, entry string, status boardpb.ItemStatus, each func(*boardpb.Lease) bool) {
	p, _ := state.ParsePattern(entry)
	b.ItemsUnder(p, func(s boardpb.ItemStatus) bool { return s == status }, func(l *boardpb.Lease) bool { return !state.Covers(p, l) || each(l) })
}
