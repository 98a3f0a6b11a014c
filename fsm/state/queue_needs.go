package state

import (
	"strings"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// An item may need other items, its prerequisites, and is then their dependent. While it is unfinished, its field Unmet counts
// the prerequisites that are not done, and each prerequisite counts it in the field Dependents. PutLease updates both numbers. So
// every operation that changes an item unblocks or blocks its dependents in the same commit, or leaves that to a follow-up, which
// is stored work for later commits.

// IsPrerequisite tells whether need is still a prerequisite of l. need is the present record under one of the keys in l.Needs. It counts
// only if it was posted before l got its needs, by a post or an edit. An item that was posted later under that key is another item.
func IsPrerequisite(need, l *boardpb.Lease) bool {
	return lineage.Source{Link: lineage.Needs}.Includes(l, need)
}

// needsPos is the place in the order of posting at which an item got its needs.
func needsPos(l *boardpb.Lease) uint64 { return max(l.PostedPos, l.NeedsPos) }

func postedBefore(l *boardpb.Lease, pos uint64) bool { return l.GetPosted() && l.PostedPos < pos }

// endedNeeds are the needs of an item that is done or cancelled.
func endedNeeds(l *boardpb.Lease) []string {
	if len(activeNeeds(l)) > 0 {
		return nil
	}
	return l.GetNeeds()
}

// activeNeeds are the needs of an item that is neither done nor cancelled.
func activeNeeds(l *boardpb.Lease) []string {
	if isDone(l) || l.GetCancelled() {
		return nil
	}
	return l.GetNeeds()
}

// NeedsBytes is what the needs of an item count for against the board's cap.
func NeedsBytes(needs []string) uint64 { return uint64(textBytes(needs) + needOverhead*len(needs)) }

// listBytes is what the lists Needs and After of an item count for against the board's cap.
func listBytes(l *boardpb.Lease) uint64 { return NeedsBytes(l.GetNeeds()) + NeedsBytes(l.GetAfter()) }

// sameNeeds tells whether list gives the same needs for two states of an item. It need not compare the keys, because each
// edit of the needs takes a new NeedsPos.
func sameNeeds(old, l *boardpb.Lease, list func(*boardpb.Lease) []string) bool {
	return len(list(old)) == len(list(l)) && old.GetNeedsPos() == l.GetNeedsPos()
}

// ReplaceNeeds sets the needs of l, which must be the caller's own copy. The keys refer to the items that are on the board now.
func (x *Txn) ReplaceNeeds(l *boardpb.Lease, needs []string) {
	l.Needs, l.NeedsPos, l.LostNeed = needs, x.takeQueuePos(), 0
}

// linkNeeds counts an item among the dependents of its needs when it is posted or reopened, and takes
// it out when it is finished or removed. l is nil if the record is being removed.
func (x *Txn) linkNeeds(old, l *boardpb.Lease) {
	if !sameNeeds(old, l, (*boardpb.Lease).GetNeeds) || len(old.GetAfter())+len(l.GetAfter()) > 0 {
		x.head.liveBytes += listBytes(l) - listBytes(old)
	}
	if sameNeeds(old, l, activeNeeds) {
		return
	}
	if len(activeNeeds(old)) > 0 && !x.postponesUnlink(old) {
		x.addDependent(old, -1)
	}
	if len(activeNeeds(l)) > 0 {
		l.Unmet = x.addDependent(l, +1)
		x.rewire(l)
	} else if l != nil {
		l.Unmet = 0
	}
}

// addDependent adds n to Dependents in each prerequisite of l, and returns what l.Unmet must be.
func (x *Txn) addDependent(l *boardpb.Lease, n int) (unmet uint32) {
	for _, key := range l.Needs {
		need := x.Lease(key)
		if !IsPrerequisite(need, l) {
			continue
		}
		if countsAsUnmet(need, l.Key, x.followUp(unmetLeft, key)) {
			unmet++
		}
		x.s.budget.Spend(limits.ChangeWork)
		if !pricesPrerequisitesAsNew(x) && leaseTable.staged(x).lookup(key) == nil { // this Txn changes the prerequisite for the first time
			x.relinked++
		}
		next := CloneLease(need)
		next.Dependents += uint32(n)
		x.PutLease(next)
	}
	return unmet
}

// countsAsUnmet tells whether a dependent must count a prerequisite in its field Unmet. f is the follow-up that is still updating
// Unmet in the prerequisite's dependents, or nil.
func countsAsUnmet(need *boardpb.Lease, dependent string, f *boardpb.FollowUp) bool {
	if hasStaleCount(f, dependent) {
		// f has yet to tell the dependent of the need's last change, and will correct the count then. Until then the need counts
		// as it was before that change, which is the opposite of its present state.
		return isDone(need)
	}
	return !isDone(need)
}

// updateDependents tells the dependents of an item that it is done, or no longer done.
func (x *Txn) updateDependents(old, l *boardpb.Lease) {
	if l.Dependents == 0 || isDone(old) == isDone(l) {
		return
	}
	if !updatesAllWaitersAtOnce(x) && x.postponesUnmet(l) {
		return
	}
	leaseTable.staged(x).reserve(int(l.Dependents))
	x.Dependents(l, func(dependent *boardpb.Lease) bool {
		next := CloneLease(dependent)
		countUnmet(next, l)
		if next.Status() != dependent.Status() {
			next.Rev = x.Rev()
		}
		x.PutLease(next)
		return true
	})
}

// countUnmet adjusts Unmet in a copy of a dependent, after its prerequisite has become done or has ceased to be done.
func countUnmet(dependent, need *boardpb.Lease) {
	if isDone(need) {
		dependent.Unmet--
	} else {
		dependent.Unmet++
	}
}

// sameUntriedItem tells whether two states of a lease are of one item that nobody has claimed yet. Its key
// is then live in both, and they refer to no version but the input.
func sameUntriedItem(old, l *boardpb.Lease) bool {
	untried := func(l *boardpb.Lease) bool {
		return l.GetPosted() && l.State == boardpb.LeaseState_LEASE_STATE_FREE && len(l.Previous)+len(l.PartialRefs) == 0
	}
	if !untried(old) || !untried(l) {
		return false
	}
	return l.PostedVersion > 0 && l.PostedVersion == old.PostedVersion
}

// Dependents calls each for the items that need l and are neither done nor cancelled.
func (x *Txn) Dependents(l *boardpb.Lease, each func(*boardpb.Lease) bool) {
	x.linked(x.b.activeDependents(), l.Key, activeNeeds, func(dependent *boardpb.Lease) bool { return !IsPrerequisite(l, dependent) || each(dependent) })
}

// NextDependent walks the items that needed l before this Txn. It returns the first key that sorts after the argument "behind",
// or "".
func (x *Txn) NextDependent(l *boardpb.Lease, behind string) (key string) {
	// The index has the texts "NEED\x00DEPENDENT". One more NUL gives the first text that sorts after the pair with behind.
	x.b.activeDependents().Ascend(l.Key+"\x00"+behind+"\x00", func(pair string) bool {
		if rest, found := strings.CutPrefix(pair, l.Key+"\x00"); found {
			key = rest
		}
		return false
	})
	return key
}

// miscountedNeeds calls each for the items whose Unmet or Dependents is not what the other records imply.
func (b *board) miscountedNeeds(each func(l *boardpb.Lease, unmet, dependents uint32)) {
	unmet, dependents := map[string]uint32{}, map[string]uint32{}
	b.eachActiveNeed(func(needKey, key string) {
		f, _ := followUpTable.on(b).get(followUpID(unmetLeft, needKey))
		if need, dependent := b.lease(needKey), b.lease(key); IsPrerequisite(need, dependent) {
			dependents[needKey]++
			if countsAsUnmet(need, key, f) {
				unmet[key]++
			}
		} else if countsErasedNeed(f, dependent) {
			unmet[key]++
		}
	})
	// An item that has ended still counts as a dependent until its follow-up has told its prerequisites.
	followUpTable.on(b).scan(func(_ string, r *Record[*boardpb.FollowUp]) bool {
		for _, key := range r.newest().Needs {
			if r.newest().Kind == unlinkLeft && postedBefore(b.lease(key), r.newest().PostedPos) {
				dependents[key]++
			}
		}
		return true
	})
	leaseTable.on(b).scan(func(key string, r *Record[storedLease]) bool {
		if l := r.newest().now.lease(); l.Unmet != unmet[key] || l.Dependents != dependents[key] {
			each(l, unmet[key], dependents[key])
		}
		return true
	})
}

// RecountNeeds corrects Unmet and Dependents in a fork, before anything else is staged. The board keeps no earlier state of a
// lease when only those numbers change. So a fork of an earlier rev may start with the numbers of a later one.
func (x *Txn) RecountNeeds() {
	x.b.miscountedNeeds(func(l *boardpb.Lease, unmet, dependents uint32) {
		next := CloneLease(l)
		next.Unmet, next.Dependents = unmet, dependents
		x.PutLease(next)
	})
}
