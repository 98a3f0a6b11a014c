package state

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// A job that waits for an incomplete ("doubtful") result, or goes on without a result, makes one itself. The flag for that is DoubtfulWait, in the JobWait with the
// name "", which holds what concerns the job as a whole.
//
// Below feature level 7, a job keeps its steps and children when a failed wait begins anew, and the flag KeptWork says so.

const maxWorkNameBytes = max(boardpb.MaxStepNameBytes, MaxKeyBytes)

// noteNewestWork remembers the name of a step, or the key of a child, that a job has made after it went on from a failed wait.
func (x *Txn) noteNewestWork(key, name string) {
	if job := x.JobWait(key, ""); job.GetTimesGoneOn() > 0 && handsOnAnyResult(x) {
		job = proto.CloneOf(job)
		job.NewestWork = strings.Clone(name)
		x.putJobWait(job)
	}
}

// noteKeptWork runs when a failed wait is to begin anew, although the job has gone on from it. It flags the job's newest work.
func (x *Txn) noteKeptWork(key string) {
	if job := x.JobWait(key, ""); job.KeptWork != job.NewestWork && handsOnAnyResult(x) {
		job = proto.CloneOf(job)
		job.KeptWork = job.NewestWork
		x.putJobWait(job)
	}
}

// noteDoubtsOf runs when a wait is over. It flags the job if one of the results that it has waited for is doubtful.
func (x *Txn) noteDoubtsOf(w *boardpb.JobWait) {
	if w.Doubtful > 0 {
		x.setDoubtfulWait(w.Key, w.Name)
	}
}

// forgetDoubtsOf runs when a wait is to begin anew. The wait no longer makes the job doubtful, because its items may have better
// results by now. If the job's flag names this wait, the flag moves to another wait with doubtful results, or is cleared.
func (x *Txn) forgetDoubtsOf(w *boardpb.JobWait) {
	if x.JobWait(w.Key, "").DoubtfulWait != w.Name {
		return
	}
	name := ""
	x.eachFinishedWait(w.Key, func(other *boardpb.JobWait) {
		if (other.Doubtful > 0 || x.leavesGap(other)) && other.Name != w.Name {
			name = cmp.Or(name, other.Name)
		}
	})
	x.setDoubtfulWait(w.Key, name)
}

// leavesGap tells whether a job has got an answer that lacks results, so that its own result will be incomplete.
func (x *Txn) leavesGap(w *boardpb.JobWait) bool {
	return isAnswered(w) && leaseinfo.LacksResults(w) && !handsOnAnyResult(x)
}

func (x *Txn) setDoubtfulWait(key, name string) {
	job := proto.CloneOf(x.JobWait(key, ""))
	job.DoubtfulWait = name
	x.putJobWait(job)
}

// markDoubtfulResult copies the flags of a job into its item when the item becomes done, and clears them in an item that is not
// done. It runs when the item's record changes from old to l, before its waits are dropped.
func (x *Txn) markDoubtfulResult(old, l *boardpb.Lease) {
	switch {
	case l == nil:
	case !isDone(l) || !l.Posted:
		l.KeptWork, l.DoubtfulWait = "", ""
	case !isDone(old):
		job := x.JobWait(l.Key, "")
		l.KeptWork, l.DoubtfulWait = job.GetKeptWork(), job.GetDoubtfulWait()
	}
}
