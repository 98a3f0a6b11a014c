package state

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
)

// A retry of a job lets its failed waits begin anew. If the job has stored something since, that may rest on the failure. The
// wait then keeps its answer, unless the job has given up at it, or somebody has also retried one of the items that it lacks.

// NoteAnswer notes that an attempt gets the answer of a wait. If it goes on with partial results, no retry changes them.
func (x *Txn) NoteAnswer(w *boardpb.JobWait, o *boardpb.WaitFor) {
	next := proto.CloneOf(w)
	next.AnsweredGeneration, next.JobRetried = o.Generation, false
	if o.Partial && leaseinfo.LacksResults(w) {
		next.Partial = true
	}
	if !proto.Equal(next, w) {
		x.putJobWait(next)
	}
	if !leaseinfo.KeepsAnswer(next) {
		job := proto.CloneOf(x.JobWait(w.Key, ""))
		job.SawFailure = true
		x.putJobWait(job)
	}
}

// noteProgress runs when a job stores a step or posts a child. That may rest on the failures which the job has seen, so it
// makes them final. Another wait does not, because one that overlaps a failed wait often begins just after it.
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
		if w.AnsweredGeneration > 0 && !leaseinfo.KeepsAnswer(w) {
			w = proto.CloneOf(w)
			w.GoneOnAt = job.TimesGoneOn
			x.putJobWait(w)
		}
	})
}

// GiveUpAt notes that the failure of a wait has ended a job. What the job has stored since that wait began most likely came from
// a parallel branch, or from cleaning up, so it makes no failure final. The board cannot be sure, so the next run gets a warning.
// A wait that has not failed in this attempt is ignored.
func (x *Txn) GiveUpAt(l *boardpb.Lease, name string) {
	failed := x.JobWait(l.Key, name)
	if failed.GetAnsweredGeneration() != l.Generation || !leaseinfo.LacksResults(failed) {
		return
	}
	x.eachFinishedWait(l.Key, func(w *boardpb.JobWait) {
		if w.GoneOnAt > failed.TimesGoneOn {
			w = proto.CloneOf(w)
			w.GoneOnAt = 0
			x.putJobWait(w)
			x.setStoredAfterFailure(l.Key, true)
		}
	})
}

func (x *Txn) setStoredAfterFailure(key string, stored bool) {
	if job := x.JobWait(key, ""); job.StoredAfterFailure != stored {
		job = proto.CloneOf(job)
		job.StoredAfterFailure = stored
		x.putJobWait(job)
	}
}

// reopenFailedWaits runs when an item that has waits is retried.
func (x *Txn) reopenFailedWaits(key string) {
	x.eachFinishedWait(key, func(w *boardpb.JobWait) {
		if leaseinfo.MayBeginAnew(w) {
			w = proto.CloneOf(w)
			w.JobRetried = true
			x.reopenIfDue(w)
		}
	})
}

// noteRetriedItem runs when an item of a wait that is over has changed.
func (x *Txn) noteRetriedItem(w *boardpb.JobWait, key string) {
	if w.ItemRetried || !leaseinfo.MayBeginAnew(w) {
		return
	}
	if leaseinfo.NeedsRetry(x.Awaited(w.Key, w.Name, key)) && x.Lease(key).Pending() {
		w = proto.CloneOf(w)
		w.ItemRetried = true
		x.reopenIfDue(w)
	}
}

// reopenIfDue stores a changed copy of a failed wait.
func (x *Txn) reopenIfDue(w *boardpb.JobWait) {
	hasGoneOn := w.GoneOnAt > 0
	if w.JobRetried && (w.ItemRetried || !hasGoneOn) {
		if hasGoneOn {
			x.setStoredAfterFailure(w.Key, true)
		}
		w.State, w.UntilTMs, w.OverRev, w.AnsweredGeneration = waitInterrupted, 0, 0, 0
		w.GoneOnAt, w.ItemRetried, w.JobRetried = 0, false, false
	}
	x.putJobWait(w)
}
