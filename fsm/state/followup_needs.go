package state

import (
	"slices"

	"raftboard/fsm/internal/budget"
	boardpb "raftboard/fsm/pb"
)

// An item counts its unmet prerequisites, and each prerequisite counts its dependents (see queue_needs.go). This file has
// the follow-ups that correct those counts when one log entry cannot reach all the items.

// hasStaleCount tells whether a dependent still counts a prerequisite as done although it is not, or the reverse. f is the
// follow-up of that prerequisite, or nil. Its Edges are the starts and ends of the ranges of such dependents.
func hasStaleCount(f *boardpb.FollowUp, dependent string) bool {
	i, found := slices.BinarySearch(f.GetEdges(), dependent)
	return found == (i%2 == 0)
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
	if len(edges) > 0 && edges[0] == "" {
		edges = edges[1:]
	} else {
		edges = append([]string{""}, edges...)
	}
	x.putFollowUp(&boardpb.FollowUp{Kind: unmetLeft, Key: l.Key, Edges: edges})
	return true
}

func (x *Txn) advanceUnmet(f *boardpb.FollowUp, changed *leaseEdits) {
	need, edges := x.Lease(f.Key), slices.Clone(f.Edges)
	x.s.budget.Spend(budget.Read)
	if len(edges) > 0 {
		inRange := func(key string) bool { return key != "" && (len(edges) == 1 || key < edges[1]) }
		edges[0] = x.walkKeys(&x.b.neededBy.pairs, f.Key, edges[0], func(key string) bool {
			if !inRange(key) || !changed.takes(key) {
				return false
			}
			if dependent := changed.of(key); IsPrerequisite(need, dependent) {
				countUnmet(dependent, need)
			}
			return true
		})
		if !inRange(edges[0]) {
			edges = edges[min(2, len(edges)):]
		}
	}
	if len(edges) == 0 {
		x.endFollowUp(f)
	} else if !slices.Equal(edges, f.Edges) {
		x.putFollowUp(&boardpb.FollowUp{Kind: unmetLeft, Key: f.Key, Edges: edges})
	}
}

// postponesUnlink runs when an item has ended. If this commit cannot afford to update its prerequisites, it leaves them to
// a follow-up and returns true. A cancel, retry or edit has already counted those links against its own bound.
func (x *Txn) postponesUnlink(old *boardpb.Lease) bool {
	if x.steering || len(old.Needs)*budget.Change <= x.s.budget.Left() || x.followUp(unlinkLeft, old.Key) != nil {
		return false
	}
	x.putFollowUp(&boardpb.FollowUp{Kind: unlinkLeft, Key: old.Key, Needs: old.Needs, PostedPos: needsPos(old)})
	return true
}

func (x *Txn) advanceUnlink(f *boardpb.FollowUp, changed *leaseEdits) {
	x.s.budget.Spend(budget.Key * len(f.Needs))
	for _, key := range f.Needs {
		if need := changed.of(key); postedBefore(need, f.PostedPos) {
			need.Dependents--
		}
	}
	x.endFollowUp(f)
}

// noteLost runs when an item goes. Unless it was done, the done and cancelled items that need it must remember that,
// or a retry would take its absence for success.
func (x *Txn) noteLost(old *boardpb.Lease) {
	wasUnfinished := old.GetPosted() && !isDone(old)
	if !wasUnfinished || !x.AtLevel(Level4) || x.followUp(lostLeft, old.Key) != nil {
		return
	}
	if x.b.onceNeededBy.has(old.Key) || x.b.neededBy.has(old.Key) { // this Txn may have ended the dependents in neededBy
		x.putFollowUp(&boardpb.FollowUp{Kind: lostLeft, Key: old.Key, PostedPos: old.PostedPos, RemovedPos: x.NextQueuePos()})
	}
}

func (x *Txn) advanceLost(f *boardpb.FollowUp, changed *leaseEdits) {
	x.resumeAt(f, x.walkKeys(&x.b.onceNeededBy.pairs, f.Key, f.From, func(key string) bool {
		if !changed.takes(key) {
			return false
		}
		l := changed.of(key)
		// An item records only one lost need. Another may take its place if the recorded one is a prerequisite again.
		mayRecord := l.LostNeed == 0 || IsPrerequisite(x.Lease(l.Needs[l.LostNeed-1]), l)
		neededThisItem := f.PostedPos < needsPos(l) && needsPos(l) < f.RemovedPos // and not another one under the same key
		if mayRecord && neededThisItem {
			l.LostNeed = uint32(slices.Index(l.Needs, f.Key) + 1)
		}
		return true
	}))
}
