package board

import (
	"cmp"
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// stuckFinder finds the cause that keeps a blocked item from running until somebody acts. An item waits for the items that it
// needs, and for the entries of its After list, each a key or a pattern. The finder looks at each item and each such entry only
// once, however many items it is asked about.
type stuckFinder struct {
	board *state.Board
	// causes has the answers so far, and nil means not stuck. An obstruction that is still being searched has nil too, which ends
	// a circle. The answers depend on also and own, so those must be set before the first search.
	causes map[obstruction]*boardpb.Lease

	also func(*boardpb.Lease) bool // if set, the pending items that it accepts are causes too
	own  *boardpb.Lease            // if set, this item is a cause too
}

// obstruction is something that an item waits for: an item that must be done, or an entry of after.
type obstruction struct {
	name    string
	isAfter bool
}

func newStuckFinder(b *state.Board) stuckFinder {
	return stuckFinder{board: b, causes: map[obstruction]*boardpb.Lease{}}
}

// cause returns the item that makes l stuck, directly or through other items, or nil. A cause is a needed item that is parked
// or cancelled, an outdated item, or a blocked item that comes after a pattern which no item has matched or whose post has stalled.
// It may be l itself. The depth-first search uses its own stack, because a chain of items may be as long as the board.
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
		// Leave the obstructions that are fully explored. If a cause was found, it is the cause of everything on the path.
		for len(path) > 0 && (found != nil || len(path[len(path)-1].rest) == 0) {
			f.causes[path[len(path)-1].at] = found
			path = path[:len(path)-1]
		}
		if len(path) == 0 {
			return found
		}
		top := &path[len(path)-1]
		next = top.rest[0]
		top.rest = top.rest[1:]
	}
}

// expand looks at one obstruction. It returns a cause if it finds one right there, or else the obstructions behind this one.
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
	if l.State == parked || isSought || awaitsPostsInVain(f.board, l) {
		return l, nil
	}
	if lineage.IsOutdated(l) && !handsOnOutdatedResults(f.board) {
		return l, nil
	}
	if l.Status() != boardpb.ItemStatus_ITEM_STATUS_BLOCKED {
		return nil, nil
	}
	if l.Lineage.GetHeldUpBy() != "" {
		return outdatedSource(f.board, l), nil
	}
	for _, key := range unmetNeeds(f.board, l, state.MaxNeeds) {
		rest = append(rest, obstruction{name: key})
	}
	for _, entry := range l.After {
		rest = append(rest, obstruction{entry, true})
	}
	// The item's job is suspended until other items end. A wait with a timeout (FreeTMs) ends by itself, and so cannot be
	// stuck.
	if l.Wait != "" && l.FreeTMs == 0 && !f.hasWayOut(l) {
		f.board.AwaitedItems(l.Key, l.Wait, "", func(a *boardpb.Awaited) bool {
			if item := f.board.Lease(a.Item); a.Status == boardpb.Awaited_STATUS_UNSPECIFIED && (item.Pending() || lineage.IsOutdated(item)) {
				rest = append(rest, obstruction{name: a.Item})
			}
			return true
		})
	}
	// The item also waits for its feeder: an item that will make a trigger or a job post more of the items that it comes after.
	if feeder := f.board.Lease(l.Lineage.GetFeeder()); feeder != nil {
		rest = append(rest, obstruction{name: feeder.Key})
	}
	return nil, rest
}

// outdatedSource returns the item whose result holds l up. It is l itself if that item is gone, as the cause of a triggered item may be.
func outdatedSource(b *state.Board, l *boardpb.Lease) *boardpb.Lease {
	if l.Lineage.HeldUpBy == l.Lineage.OutdatedJob {
		return cmp.Or(outdatedJobOf(b, l), l)
	}
	p, _ := state.ParsePattern(l.Lineage.HeldUpBy)
	if source := b.Lease(l.Lineage.HeldUpBy); lineage.OutdatedBy(source) != "" {
		return source
	}
	source := l
	b.OutdatedItems(p.Prefix(), func(key string) bool {
		if item := b.Lease(key); state.Covers(p, item) {
			source = item
		}
		return source == l
	})
	return source
}

// outdatedJobOf returns the job from whose outdated work an item descends. It is nil if there is none, or if nobody is going to mend
// that job, because it is cancelled or gone.
func outdatedJobOf(b *state.Board, l *boardpb.Lease) *boardpb.Lease {
	job := b.Lease(l.Lineage.GetOutdatedJob())
	if !lineage.MayBeOrigin(job, l) || job.Cancelled {
		return nil
	}
	return job
}

func isPending(s boardpb.ItemStatus) bool {
	return !s.Unclaimable() || s == boardpb.ItemStatus_ITEM_STATUS_BLOCKED
}

// awaitsPostsInVain tells whether l comes after items that nobody is posting.
func awaitsPostsInVain(b *state.Board, l *boardpb.Lease) bool {
	return unmatchedPattern(b, l) != "" || awaitsStalledList(b, l)
}

// unmatchedPattern returns a pattern that l comes after and that no item has matched, or "". It ignores a pattern for which
// items may still come: from an open queue, or from a trigger on an unfinished item (a feeder).
func unmatchedPattern(b *state.Board, l *boardpb.Lease) (found string) {
	state.Patterns(l.After, func(entry string, bit uint32) {
		if isUnmatched := l.Awaiting && l.Unmatched&bit != 0; !isUnmatched {
			return
		}
		p, _ := state.ParsePattern(entry)
		if mayGetItems := l.Lineage.GetFeeder() != "" || b.DeclaredOpen(p) != "" || len(b.AwaitedLists(l, p)) > 0; !mayGetItems {
			found = entry
		}
	})
	return found
}

// eachCovered visits the items that have a status and that an entry of After stands for. The callback must not keep the records
// that it is passed.
func eachCovered(b *state.Board, entry string, status boardpb.ItemStatus, each func(*boardpb.Lease) bool) {
	p, _ := state.ParsePattern(entry)
	b.ItemsUnder(p, func(s boardpb.ItemStatus) bool { return s == status }, func(l *boardpb.Lease) bool { return !state.Covers(p, l) || each(l) })
}
