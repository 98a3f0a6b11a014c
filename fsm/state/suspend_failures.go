package state

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
)

// A wait of a job fails if it lacks some results. A retry of the job lets its failed waits begin anew. But if the job has
// stored a step or posted a child since, it has gone on from the failure, and that work may rest on it. The wait then keeps
// its answer, with two exceptions: the failure of the wait has ended the job, or one of the items that it lacks has been
// mended, which means retried or finished late.

// NoteAnswer notes that an attempt gets the answer of a wait.
func (x *Txn) NoteAnswer(w *boardpb.JobWait, o *boardpb.WaitFor) {
	next := proto.CloneOf(w)
	next.AnsweredGeneration, next.JobRetried = o.Generation, false
	if o.Partial && leaseinfo.LacksResults(w) {
		next.Partial = true
	}
	if !proto.Equal(next, w) {
		x.putJobWait(next)
	}
	if isUnusedFailure(next) {
		job := proto.CloneOf(x.JobWait(w.Key, ""))
		job.SawFailure = true
		x.putJobWait(job)
	}
}

// isUnusedFailure tells whether a wait has failed, and the job has not gone on from it.
func isUnusedFailure(w *boardpb.JobWait) bool { return leaseinfo.LacksResults(w) && w.GoneOnAt == 0 }

// noteProgress runs when a job stores a step or posts a child. That may rest on the failures which the job has seen, so the job
// has gone on from them. Another wait does not count, because one that overlaps a failed wait often begins just after it.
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
		if w.GoneOnAt > failed.TimesGoneOn && !w.Partial {
			w = proto.CloneOf(w)
			w.GoneOnAt = 0
			x.putJobWait(w)
			x.noteKeptWork(l.Key)
		}
	})
}

// reopenFailedWaits runs when an item that has waits is retried.
func (x *Txn) reopenFailedWaits(key string) {
	x.eachFinishedWait(key, func(w *boardpb.JobWait) {
		if leaseinfo.LacksResults(w) {
			w = proto.CloneOf(w)
			w.JobRetried = true
			x.reopenIfDue(w)
		}
	})
}

// noteMendedItem runs when an item of a wait that is over has changed. A worker's late result that comes while the job
// goes on is no sign that somebody wants the wait repeated. A person's late answer is.
func (x *Txn) noteMendedItem(w *boardpb.JobWait, key string) {
	if w.Mended || !leaseinfo.MayBeginAnew(w) {
		return
	}
	recorded, item, job := x.Awaited(w.Key, w.Name, key), x.Lease(key), x.Lease(w.Key)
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
	if isHeld(job) { // this run would get no warning of its steps
		w.JobRetried = false
	}
	x.reopenIfDue(w)
}

// reopenIfDue stores a changed copy of a failed wait. It lets the wait begin anew if the job was retried and the answer may change.
func (x *Txn) reopenIfDue(w *boardpb.JobWait) {
	mayChange := !leaseinfo.KeepsAnswer(w) || w.Mended && leaseinfo.MayBeginAnew(w)
	if w.JobRetried && mayChange {
		if w.GoneOnAt > 0 {
			x.noteKeptWork(w.Key)
		}
		x.forgetDoubtsOf(w)
		w.State, w.UntilTMs, w.OverRev, w.AnsweredGeneration = waitInterrupted, 0, 0, 0
		w.Partial, w.GoneOnAt, w.Mended, w.JobRetried = false, 0, false, false
	}
	x.putJobWait(w)
}
