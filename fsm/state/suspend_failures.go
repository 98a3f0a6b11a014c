package state

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fsm/leaseinfo"
)

// A retry lets a failed wait begin anew, unless the job has stored something that may rest on the failure.
// This file keeps track of that.

// NoteAnswer notes that an attempt gets the answer of a wait. If it goes on with partial results, no retry changes them.
func (x *Txn) NoteAnswer(w *boardpb.JobWait, o *boardpb.WaitFor) {
	next := proto.CloneOf(w)
	next.AnsweredGeneration = o.Generation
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

// GiveUpAt notes that the failure of a wait has ended a job. Whatever the job has stored since that wait began thus came from a
// parallel branch, or from cleaning up, and makes no failure final. It ignores a wait that has not failed in this attempt.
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
		}
	})
}

// reopenFailedWaits lets a retried job wait anew where it has not gone on from a failure. Nothing that the job has
// stored rests on those answers.
func (x *Txn) reopenFailedWaits(key string) {
	x.eachFinishedWait(key, func(w *boardpb.JobWait) {
		if !leaseinfo.KeepsAnswer(w) {
			w = proto.CloneOf(w)
			w.State, w.UntilTMs, w.OverRev, w.AnsweredGeneration = waitInterrupted, 0, 0, 0
			x.putJobWait(w)
		}
	})
}
