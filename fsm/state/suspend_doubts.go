package state

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// A failed wait that begins anew deletes no step. The board cannot tell a report that lacks a result from the paid work of
// a parallel branch, so it keeps both, and marks the job's result. A job that waits for a marked result gets a mark too.

// noteStepAfterFailure runs after noteProgress.
func (x *Txn) noteStepAfterFailure(key string, step *boardpb.StepValue) {
	if job := x.JobWait(key, ""); job.GetTimesGoneOn() > 0 && len(step.Value) > 0 {
		job = proto.CloneOf(job)
		job.NewestStep = strings.Clone(step.Name)
		x.putJobWait(job)
	}
}

func (x *Txn) noteKeptStep(key string) {
	if job := x.JobWait(key, ""); job.KeptStep != job.NewestStep {
		job = proto.CloneOf(job)
		job.KeptStep = job.NewestStep
		x.putJobWait(job)
	}
}

// noteResultOf runs when a wait records the result of an item.
func (x *Txn) noteResultOf(item *boardpb.Lease, w *boardpb.JobWait) {
	if cmp.Or(item.RepeatedStep, item.KeptStep, item.DoubtfulWait) == "" {
		return
	}
	if job := x.JobWait(w.Key, ""); job.DoubtfulWait == "" {
		job = proto.CloneOf(job)
		job.DoubtfulWait = w.Name
		x.putJobWait(job)
	}
}

// markDoubtfulResult runs when the record of an item changes from old to l, before its waits are dropped.
func (x *Txn) markDoubtfulResult(old, l *boardpb.Lease) {
	switch {
	case l == nil:
	case !isDone(l) || !l.Posted:
		l.KeptStep, l.DoubtfulWait = "", ""
	case !isDone(old):
		job := x.JobWait(l.Key, "")
		l.KeptStep, l.DoubtfulWait = job.GetKeptStep(), job.GetDoubtfulWait()
	}
}
