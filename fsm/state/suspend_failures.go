package state

import (
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// A job may wait for other items, and the wait fails if it ends without the results of some. A retry of the job normally lets its
// failed waits begin anew.
//
// But a job that has stored a step or posted a child since the failure has "gone on" from it, and would have to forget that work.
// The wait then keeps its answer, with two exceptions. One is that the failure of the wait has ended the job. The other
// is that an item whose result was missing has been "mended", which means that it was retried or has finished late.
//
// The JobWait with the name "" holds what concerns the job as a whole.

// NoteAnswer notes that an attempt gets the answer of a wait.
func (x *Txn) NoteAnswer(w *boardpb.JobWait, o *boardpb.WaitFor) {
	next := proto.CloneOf(w)
	next.AnsweredGeneration, next.JobRetried = o.Generation, false
	if w.AnsweredGeneration == 0 && !handsOnAnyResult(x) {
		next.AnsweredPos = x.takeQueuePos()
		x.editJob(w.Key, func(job *boardpb.JobWait) { job.AnsweredPos = next.AnsweredPos })
	}
	if o.Partial && leaseinfo.LacksResults(w) {
		next.Partial = true
	}
	if !proto.Equal(next, w) {
		x.putJobWait(next)
	}
	if x.leavesGap(next) && x.JobWait(w.Key, "").DoubtfulWait == "" {
		x.setDoubtfulWait(w.Key, w.Name)
	}
	if isUnusedFailure(next) {
		job := proto.CloneOf(x.JobWait(w.Key, ""))
		job.SawFailure = true
		x.putJobWait(job)
	}
}

// isUnusedFailure tells whether a wait has failed, and the job has not gone on from it.
func isUnusedFailure(w *boardpb.JobWait) bool { return leaseinfo.LacksResults(w) && w.GoneOnAt == 0 }

// noteProgress runs when a job stores a step or posts a child. That work may depend on the failures which the job has seen, so it
// notes that the job has gone on from them. Beginning another wait does not count as going on, because a wait that runs in
// parallel with a failed one often begins just after it.
func (x *Txn) noteProgress(l *boardpb.Lease) {
	job := x.JobWait(l.Key, "")
	if !job.GetSawFailure() {
		return
	}
	job = proto.CloneOf(job)
	job.SawFailure = false
	job.TimesGoneOn++
	x.putJobWait(job)
	x.eachFinishedWait(l.Key, func(w *boardpb.JobWait) {
		if w.AnsweredGeneration > 0 && isUnusedFailure(w) {
			w = proto.CloneOf(w)
			w.GoneOnAt = job.TimesGoneOn
			x.putJobWait(w)
		}
	})
}

// GiveUpAt notes that the failure of a wait has ended a job. What the job has stored since that wait began most likely came from
// a parallel branch, or from cleaning up, so it does not keep the wait from beginning anew.
// A wait that has not failed in this attempt is ignored.
func (x *Txn) GiveUpAt(l *boardpb.Lease, name string) {
	failed := x.JobWait(l.Key, name)
	if failed.GetAnsweredGeneration() != l.Generation || !leaseinfo.LacksResults(failed) {
		return
	}
	x.eachFinishedWait(l.Key, func(w *boardpb.JobWait) {
		// The job counts how often it has gone on. failed.TimesGoneOn is that count when the fatal wait began, and w.GoneOnAt is
		// the count when the job went on from w. If that came later, forget it.
		wentOnLater := w.GoneOnAt > failed.TimesGoneOn
		if wentOnLater && !w.Partial {
			w = proto.CloneOf(w)
			w.GoneOnAt = 0
			x.putJobWait(w)
			x.noteKeptWork(l.Key)
		}
	})
}

// reopenFailedWaits runs when an item that has waits is retried.
func (x *Txn) reopenFailedWaits(key string) {
	if job := x.JobWait(key, ""); !job.GetRetired() {
		x.AskRedo(key)
	}
	x.eachFinishedWait(key, func(w *boardpb.JobWait) {
		if leaseinfo.LacksResults(w) {
			w = proto.CloneOf(w)
			w.JobRetried = true
			x.reopenIfDue(w)
		}
	})
}

// noteMendedItem runs when an item of a wait that is over has changed. It marks the wait as mended if the item was retried, or
// has finished late. A worker's late result counts only if the job has ended or was retried: while the job simply goes on, it is
// no sign that somebody wants the wait repeated. A person's late answer to a question always counts.
func (x *Txn) noteMendedItem(w *boardpb.JobWait, key string) {
	if w.Mended || !x.mayBeginAnew(w) {
		return
	}
	recorded := x.Awaited(w.Key, w.Name, key)
	item := x.Lease(key)
	job := x.Lease(w.Key)
	if recorded == nil || recorded.Status == awaitedDone {
		return
	}
	wasRetried := cameBack(x.LeaseBefore(key), item)
	hasStopped := !job.Pending() || w.JobRetried
	cameLate := isDone(item) && (hasStopped || item.Question)
	if !wasRetried && !cameLate {
		return
	}
	w = proto.CloneOf(w)
	w.Mended = true
	// The job is running, so the wait may begin anew only after another retry. The running attempt would get no warning that its
	// stored steps may lack the missing results.
	if isHeld(job) {
		w.JobRetried = false
	}
	x.reopenIfDue(w)
}

// reopenIfDue stores a changed copy of a failed wait. It lets the wait begin anew if the job was retried and the answer may change.
func (x *Txn) reopenIfDue(w *boardpb.JobWait) {
	mayChange := !leaseinfo.KeepsAnswer(w) || w.Mended && x.mayBeginAnew(w)
	if !w.JobRetried || !mayChange {
		x.putJobWait(w)
		return
	}
	if w.GoneOnAt > 0 {
		x.noteKeptWork(w.Key)
	}
	x.reopenWait(w)
}

// mayBeginAnew tells whether retries can make a wait that is over begin again.
func (x *Txn) mayBeginAnew(w *boardpb.JobWait) bool {
	return leaseinfo.MayBeginAnew(w) || leaseinfo.LacksResults(w) && !handsOnAnyResult(x)
}
