package state

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// The answer of a wait never changes while its job runs, but a result in that answer may be withdrawn. The wait is then outdated,
// and so is all that the job has made since. This file keeps those marks. suspend_rewind.go takes a job back to such a wait.

// editJob stages a changed copy of the record that all waits of a job have in common, if the job has one.
func (x *Txn) editJob(key string, edit func(job *boardpb.JobWait)) {
	if job := proto.CloneOf(x.JobWait(key, "")); job != nil {
		edit(job)
		x.putJobWait(job)
	}
}

// stands tells whether an item, which may be nil, still has the good result that a wait has recorded.
func stands(a *boardpb.Awaited, item *boardpb.Lease) bool {
	return lineage.StandingOf(item) == lineage.Good && item.ResultRef == a.ResultRef
}

// noteWithdrawnResult runs when an item of a wait that is over has changed.
func (x *Txn) noteWithdrawnResult(w *boardpb.JobWait, key string) {
	if handsOnAnyResult(x) || w.State != waitOver {
		return
	}
	if x.followUp(usesLeft, key) != nil { // the record is of a removed item, and about to be dropped
		return
	}
	a, item := x.Awaited(w.Key, w.Name, key), x.Lease(key)
	wasGood := a.GetStatus() == awaitedDone && !a.Withdrawn
	isWithdrawn := wasGood && !stands(a, item) && !x.isOutdatedWithJob(w, a, item)
	// A retry with dependents redoes only the jobs that have got a failure. Any other job must not get it afterwards.
	hadFailed := a.GetStatus() == boardpb.Awaited_STATUS_PARKED || a.GetStatus() == boardpb.Awaited_STATUS_CANCELLED
	isMendedUnread := hadFailed && w.AnsweredGeneration == 0 && x.endingOf(item) != a.Status
	if !isWithdrawn && !isMendedUnread {
		return
	}
	if x.cameTooLate(w, key) {
		return
	}
	if w.AnsweredGeneration == 0 { // no run has got the answer, so the wait simply goes on
		w = proto.CloneOf(w)
		x.forgetDoubtsOf(w)
		w.State, w.OverRev, w.Mended = waitInterrupted, 0, false
		x.putJobWait(w)
		return
	}
	cause := withdrawal{rev: item.GetRetried().GetRev(), ownItem: x.withdrawer}
	if isDone(item) {
		cause.rev = item.Lineage.GetOutdatedRev()
	}
	job := x.Lease(w.Key)
	x.outdateWait(w, a)
	x.outdateChildren(job, cause)
	switch {
	case isQueued(job):
		x.wake(job.Key) // the gate decides
	case (isDone(job) || isHeld(job)) && lineage.OutdatedBy(job) == "":
		x.markOutdated(job, key, cause)
	}
}

func (x *Txn) outdateWait(w *boardpb.JobWait, a *boardpb.Awaited) {
	x.setWithdrawn(a, true)
	w = proto.CloneOf(w)
	w.Outdated = true
	x.putJobWait(w)
	x.editJob(w.Key, func(job *boardpb.JobWait) { job.OutdatedBy = cmp.Or(job.OutdatedBy, a.Item) })
}

func (x *Txn) setWithdrawn(a *boardpb.Awaited, withdrawn bool) {
	a = proto.CloneOf(a)
	a.Withdrawn = withdrawn
	x.putAwaited(a)
}

// eachAnswerWith visits the waits that have told a job about an item, with their records of that item.
func (x *Txn) eachAnswerWith(job, item string, each func(*boardpb.JobWait, *boardpb.Awaited)) {
	for _, prefix := range [...]string{"", retiredPrefix} {
		eachPair(&x.b.suspend.waits.pairs, item+"\x00"+prefix+job+"\x00", func(_, id string) bool {
			x.s.budget.Spend(limits.ReadWork)
			name := id[strings.IndexByte(id, 0)+1:]
			if w, a := x.JobWait(job, name), x.Awaited(job, name, item); isAnswered(w) && a != nil {
				each(w, a)
			}
			return true
		})
	}
}

func isAnswered(w *boardpb.JobWait) bool { return w.GetState() == waitOver && w.AnsweredGeneration > 0 }

// KeepAnswers runs before a job withdraws the result of an item that it may have waited for. Its waits do not become outdated,
// because the job knows: it is reviewing that result, and would otherwise go back and send the next one back too.
func (x *Txn) KeepAnswers(job, item string) {
	if job != "" && !handsOnAnyResult(x) {
		x.eachAnswerWith(job, item, func(_ *boardpb.JobWait, a *boardpb.Awaited) { x.setWithdrawn(a, true) })
	}
}

// wouldDiffer tells whether a wait that a job has got would now answer differently about an item. goesBack says that the item is
// being retried.
func (x *Txn) wouldDiffer(w *boardpb.JobWait, a *boardpb.Awaited, item *boardpb.Lease, goesBack bool) bool {
	switch {
	case planted.Bug("M76") && a.Assignee != "": // the bug: a corrected answer does not reach the job
		return false
	case a.Withdrawn:
		return w.Outdated
	case x.cameTooLate(w, a.Item):
		return false
	case a.Status == awaitedDone:
		return goesBack || !stands(a, item)
	}
	return a.Status != awaitedPending && (goesBack || w.Mended && x.endingOf(item) != a.Status)
}

// NextJobUsing walks the jobs that have got an answer about an item which no longer holds, or is about to change if goesBack is
// true. It leaves out those that are being redone. It returns a job's item, or nil at the end, and the cursor for the next call.
func (x *Txn) NextJobUsing(item *boardpb.Lease, goesBack bool, cursor string) (job *boardpb.Lease, next string, visited int) {
	if isEmpty(x, jobWaitTable) || handsOnAnyResult(x) {
		return nil, "", 0
	}
	prefix := item.Key + "\x00"
	x.b.suspend.waits.pairs.Ascend(max(prefix, cursor), func(pair string) bool {
		id, found := strings.CutPrefix(pair, prefix)
		if !found {
			return false
		}
		visited++
		next = pair + "\x00"
		key, name, _ := strings.Cut(strings.TrimPrefix(id, retiredPrefix), "\x00")
		if w, a := x.JobWait(key, name), x.Awaited(key, name, item.Key); isAnswered(w) && a != nil {
			if x.wouldDiffer(w, a, item, goesBack) && !x.JobWait(key, "").Redo {
				job = x.Lease(key)
			}
		}
		return job == nil
	})
	return job, next, visited
}

// OutdateAnswersWith marks the waits of a job that have told it about an item which is being redone.
func (x *Txn) OutdateAnswersWith(job string, item *boardpb.Lease) {
	const goesBack = true
	x.eachAnswerWith(job, item.Key, func(w *boardpb.JobWait, a *boardpb.Awaited) {
		if x.wouldDiffer(w, a, item, goesBack) {
			x.outdateWait(w, a)
		}
	})
}

// AcceptWork lets a job keep the steps and children that it has made from withdrawn inputs and outdated waits.
func (x *Txn) AcceptWork(key string) {
	x.recheckChildren(x.Lease(key), &boardpb.FollowUp{CauseItem: key})
	if x.JobWait(key, "") == nil {
		return
	}
	x.eachFinishedWait(key, func(w *boardpb.JobWait) {
		if w.Outdated {
			w = proto.CloneOf(w)
			w.Outdated, w.InputWithdrawnRev = false, 0
			x.putJobWait(w)
		}
	})
	x.editJob(key, func(job *boardpb.JobWait) { job.OutdatedBy, job.Spoiled, job.InputWithdrawnRev = "", false, 0 })
}

// spoilSteps makes a job start afresh when it is redone, because any of its steps may rest on an invalidated record.
func (x *Txn) spoilSteps(key string) {
	x.editJob(key, func(job *boardpb.JobWait) { job.Spoiled = true })
}
