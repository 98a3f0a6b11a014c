package state

import (
	"slices"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// An item counts its unmet prerequisites, and each prerequisite counts its dependents (see queue_needs.go). When one log entry
// cannot reach all the items, it stores a follow-up: a record of the work that later commits must finish. This file has the
// follow-ups that correct those counts.

// hasStaleCount tells whether a dependent still counts a prerequisite as done although it is not, or the reverse. f is the
// follow-up of that prerequisite, or nil. f.Edges holds the key ranges of such dependents, as a sorted list: start, end,
// start, and so on. A range includes its start but not its end, and the last range may have no end.
func hasStaleCount(f *boardpb.FollowUp, dependent string) bool {
	i, found := slices.BinarySearch(f.GetEdges(), dependent)
	isAtStart := i%2 == 0 // the starts have the even indexes
	if found {
		return isAtStart
	}
	// The key lies just before edge i, so it is within a range if that edge is an end.
	return !isAtStart
}

// postponesUnmet runs when an item has become done, or no longer done. If this commit cannot afford to update its
// dependents, it leaves them to a follow-up and returns true. If the item changes again halfway through that follow-up,
// the dependents that were out of date are right, and the others are not. So it inverts the ranges.
func (x *Txn) postponesUnmet(l *boardpb.Lease) bool {
	f := x.followUp(unmetLeft, l.Key)
	if f == nil && x.affords(int(l.Dependents), func(each func(*boardpb.Lease) bool) { x.Dependents(l, each) }) {
		return false
	}
	edges := f.GetEdges()
	// Removing or adding the lowest key, "", at the front turns every start into an end, and every end into a start.
	if len(edges) > 0 && edges[0] == "" {
		edges = edges[1:]
	} else {
		edges = append([]string{""}, edges...)
	}
	x.putFollowUp(&boardpb.FollowUp{Kind: unmetLeft, Key: l.Key, Edges: edges})
	return true
}

// advanceUnmet corrects the dependents in the first range of f.Edges, as many as this commit can change.
func (x *Txn) advanceUnmet(f *boardpb.FollowUp, changed *leaseEdits) {
	need, edges := x.Lease(f.Key), slices.Clone(f.Edges)
	x.s.budget.Spend(limits.ReadWork)
	if len(edges) > 0 {
		inRange := func(key string) bool { return key != "" && (len(edges) == 1 || key < edges[1]) }
		// The range's start moves on to the first dependent that was not corrected, or becomes "" if no dependent is left.
		edges[0] = x.walkKeys(x.b.activeDependents(), f.Key, edges[0], func(key string) bool {
			if !inRange(key) || !changed.takes(key) {
				return false
			}
			if dependent := changed.of(key); IsPrerequisite(need, dependent) {
				countUnmet(dependent, need)
			} else if countsErasedNeed(f, dependent) {
				dependent.Unmet--
			}
			return true
		})
		if !inRange(edges[0]) { // the range is finished, so drop its start and its end
			edges = edges[min(2, len(edges)):]
		}
	}
	if len(edges) == 0 {
		x.endFollowUp(f)
	} else if !slices.Equal(edges, f.Edges) {
		x.putFollowUp(&boardpb.FollowUp{Kind: unmetLeft, Key: f.Key, Edges: edges, PostedPos: f.PostedPos, RemovedPos: f.RemovedPos})
	}
}

// postponesUnlink runs when an item has ended, so that its prerequisites each have one dependent less. If this commit cannot
// afford to update them, it leaves them to a follow-up and returns true. A cancel, retry or edit (x.steering) never postpones
// this, because it has already counted these updates against its own limit.
func (x *Txn) postponesUnlink(old *boardpb.Lease) bool {
	if x.steering || len(old.Needs)*limits.ChangeWork <= x.s.budget.Left() || x.followUp(unlinkLeft, old.Key) != nil {
		return false
	}
	x.putFollowUp(&boardpb.FollowUp{Kind: unlinkLeft, Key: old.Key, Needs: old.Needs, PostedPos: needsPos(old)})
	return true
}

func (x *Txn) advanceUnlink(f *boardpb.FollowUp, changed *leaseEdits) {
	x.s.budget.Spend(limits.KeyWork * len(f.Needs))
	for _, key := range f.Needs {
		if need := changed.of(key); postedBefore(need, f.PostedPos) {
			need.Dependents--
		}
	}
	x.endFollowUp(f)
}

// noteLost runs when an item is removed. If the item was not done, the done and cancelled items that need it must remember
// that. Otherwise a retry of one of them would take the missing prerequisite for a finished one.
func (x *Txn) noteLost(old *boardpb.Lease) {
	wasUnfinished := old.GetPosted() && !isDone(old)
	if !wasUnfinished || forgetsLostPrerequisites(x) || x.followUp(lostLeft, old.Key) != nil {
		return
	}
	// This Txn may have just ended one of the active dependents.
	if hasHead(x.b.endedDependents(), old.Key) || hasHead(x.b.activeDependents(), old.Key) {
		x.putFollowUp(&boardpb.FollowUp{Kind: lostLeft, Key: old.Key, PostedPos: old.PostedPos, RemovedPos: x.NextQueuePos()})
	}
}

func (x *Txn) advanceLost(f *boardpb.FollowUp, changed *leaseEdits) {
	x.resumeAt(f, x.walkKeys(x.b.endedDependents(), f.Key, f.From, func(key string) bool {
		if !changed.takes(key) {
			return false
		}
		l := changed.of(key)
		// An item records only one lost need, as its index in Needs plus 1. Another may take its place if the recorded one is a
		// prerequisite again.
		mayRecord := l.LostNeed == 0 || IsPrerequisite(x.Lease(l.Needs[l.LostNeed-1]), l)
		// The dependent got its needs while the removed item existed, so it did not mean another item with the same key.
		neededThisItem := f.PostedPos < needsPos(l) && needsPos(l) < f.RemovedPos
		if mayRecord && neededThisItem {
			l.LostNeed = uint32(slices.Index(l.Needs, f.Key) + 1)
		}
		return true
	}))
}
