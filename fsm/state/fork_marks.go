package state

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// forgetInAdvance marks l, the state of a child at the fork's rev, if its job had forgotten it by then and the board has cancelled it
// only in the next state. It tells whether that is so. The gate then cancels the child in the fork.
func (f *forking) forgetInAdvance(l *boardpb.Lease, next *packed) bool {
	if l.ChildOf == 0 || lineage.OutdatedBy(l) != "" {
		return false
	}
	later := next.lease()
	if !later.Cancelled || !lineage.IsForgotten(later) || later.Lineage.OutdatedRev > f.then.Rev() {
		return false
	}
	lineage.Change(l, func(v *boardpb.Lineage) {
		v.Withdrawn, v.Gaps.OutdatedBy, v.OutdatedRev = causeWithdrawn, lineage.OutdatedBy(later), later.Lineage.OutdatedRev
	})
	return true
}

// recheckInputs runs on a new fork, whose items are those of an earlier rev, while the board keeps no history of the gate or of waits.
func (x *Txn) recheckInputs() {
	if handsOnAnyResult(x) {
		return
	}
	x.flagErasedInFork()
	jobWaitTable.on(x.b).scan(func(_ string, r *Record[*boardpb.JobWait]) bool {
		if r.newest().Name == "" {
			x.recheckAnswers(r.newest().Key)
		}
		return true
	})
	var peek leasePeek
	leaseTable.on(x.b).scan(func(key string, r *Record[storedLease]) bool {
		x.s.meter.spend(1)
		if l := peek.of(r.newest().now); hasLineage(l) || x.JobWait(key, "") != nil {
			x.recheck(x.withStandingOfFork(x.Lease(key)))
			x.restoreMarksOfChildren(x.Lease(key))
		}
		return true
	})
}

// withStandingOfFork returns an item of a fork. If its result was outdated by the fork's rev, and invalidated or forgotten only later,
// it stages the item as outdated. UpgradeBoard then marks the results that the fork has invalidations of.
func (x *Txn) withStandingOfFork(l *boardpb.Lease) *boardpb.Lease {
	isInvalidatedLater := lineage.StandingOf(l) == lineage.Invalidated && x.Invalidation("kv:"+l.ResultRef) == nil
	isForgottenLater := x.isForgottenLater(l)
	if !isInvalidatedLater && !isForgottenLater {
		return l
	}
	l = CloneLease(l)
	lineage.Change(l, func(v *boardpb.Lineage) {
		if v.Withdrawn = 0; isForgottenLater {
			v.OutdatedJob = v.Gaps.OutdatedBy
		}
	})
	x.PutLease(l)
	return l
}

// isForgottenLater tells whether the done job that has outdated a forgotten result still waits, in the fork, to be redone for that.
func (x *Txn) isForgottenLater(l *boardpb.Lease) bool {
	if !isDone(l) || !lineage.IsForgotten(l) {
		return false
	}
	// The mark of a forgotten child hides that of a withdrawn input, so such a child must keep it.
	input := x.HeaderAt(l.Key, l.PostedVersion)
	if input == nil || input.Erased || x.Invalidation(EntryRef(input)) != nil || len(input.Cites) > 0 && x.HasInvalidations() {
		return false
	}
	job := x.Lease(lineage.OutdatedBy(l))
	if lineage.StandingOf(job) != lineage.Outdated || job.Lineage.OutdatedRev != l.Lineage.OutdatedRev {
		return false
	}
	for !IsParent(job, l) {
		x.s.meter.spend(1)
		// A job in between that has run since may have forgotten the child itself.
		if l = x.ParentBelowTop(l); !isDone(l) || lineage.StatusRev(l) > job.Lineage.OutdatedRev {
			return false
		}
	}
	return true
}

// recheckAnswers makes the waits of a job in a new fork agree with the fork's items, which may be those of an earlier rev.
func (x *Txn) recheckAnswers(key string) {
	outdatedBy := ""
	x.eachFinishedWait(key, func(w *boardpb.JobWait) {
		isOutdated := w.InputWithdrawnRev > 0 // by an item that it has lost
		if isOutdated {
			outdatedBy = cmp.Or(outdatedBy, lineage.OutdatedBy(x.Lease(key)))
		}
		x.eachAwaited(key, w.Name, "", "", func(a *boardpb.Awaited) bool {
			x.s.meter.spend(1)
			item := x.Lease(a.Item)
			wasAccepted := item.GetLineage().GetAcceptedRev() > w.OverRev
			hadResult := a.Status == awaitedDone && item != nil
			isWithdrawn := a.Withdrawn || hadResult && (wasAccepted || !stands(a, item)) // to accept an item takes the mark off
			if a.Withdrawn && stands(a, item) && !wasAccepted {
				x.setWithdrawn(a, false)
			} else if isWithdrawn && w.Outdated {
				isOutdated, outdatedBy = true, cmp.Or(outdatedBy, a.Item)
			}
			return true
		})
		if w.Outdated != isOutdated {
			w = proto.CloneOf(w)
			w.Outdated = isOutdated
			x.putJobWait(w)
		}
	})
	x.editJob(key, func(job *boardpb.JobWait) { job.OutdatedBy, job.Retired = outdatedBy, isDone(x.Lease(key)) })
	x.advanceRetiring(&boardpb.FollowUp{Kind: retireLeft, Key: key})
}
