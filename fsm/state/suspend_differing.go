package state

import (
	"slices"
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// A job runs from the top after each wait. If its code or its inputs have changed meanwhile, it posts other children than before,
// and paid work would be done twice. This file tells such a run by its first new child, before that child is on the board.
//
// A new child is normal once a run has passed all earlier waits. Before that, it is either a changed one, or the first post of a
// parallel branch that the earlier runs did not get to.

// Rerun says how far a run has come through the waits of its job's earlier runs.
type Rerun struct {
	job       *boardpb.Lease     // it is held, and its Generation names the run
	passedRev uint64             // at which the newest wait began whose answer the run has got, or 0
	ahead     []*boardpb.JobWait // the waits whose Rev is above passedRev; the run has got none of their answers
	next      *boardpb.JobWait   // the oldest wait whose answer the run has not got, or nil; it need not be in ahead
}

// RerunOf looks at the run that holds an item.
func (x *Txn) RerunOf(job *boardpb.Lease) Rerun {
	r := Rerun{job: job}
	jobWaitTable.on(x.b).index.Ascend(job.Key+"\x00", func(_ string, record *Record[*boardpb.JobWait]) bool {
		if record.newest().Key != job.Key {
			return false
		}
		x.s.budget.Spend(limits.ReadWork)
		switch w := x.JobWait(job.Key, record.newest().Name); {
		case w.GetName() == "": // it is being dropped, or is the record of the job as a whole
		case w.AnsweredGeneration == job.Generation:
			r.passedRev = max(r.passedRev, w.Rev)
		default:
			r.ahead = append(r.ahead, w)
			if r.next == nil || w.Rev < r.next.Rev {
				r.next = w
			}
		}
		return true
	})
	r.ahead = slices.DeleteFunc(r.ahead, func(w *boardpb.JobWait) bool { return w.Rev <= r.passedRev })
	return r
}

// WaitWithout returns a finished wait that the run has yet to reach, and whose pattern would have covered a new child. That wait
// would refuse the run (see HasNewChildFor), so there is no doubt that the run differs.
func (x *Txn) WaitWithout(r Rerun, child string) *boardpb.JobWait {
	matches := func(pattern string) bool {
		x.s.budget.Spend(limits.KeyWork)
		p, _ := ParsePattern(pattern)
		return p.Match(child)
	}
	for _, w := range r.ahead {
		if w.State == waitOver && slices.ContainsFunc(w.Patterns, matches) && x.Awaited(w.Key, w.Name, child) == nil {
			return w
		}
	}
	return nil
}

// OverdueChild returns the mark of a child in a queue that the run should post again before its next wait, and has not. If there
// are several, it is the one that took longest to reach. The queue is what keys have up to their last slash, and includes that.
func (x *Txn) OverdueChild(r Rerun, queue string) (slowest *boardpb.Awaited) {
	// A run that has left out a wait has parallel branches or a checkpoint, so the order of its posts says nothing.
	if r.next == nil || r.next.Rev <= r.passedRev {
		return nil
	}
	steps := stepGenerations{}
	x.eachAwaited(r.job.Key, "", queue, "", func(stored *boardpb.Awaited) bool {
		x.s.budget.Spend(limits.KeyWork)
		isBeforeNextWait := stored.Rev > r.passedRev && stored.Rev <= r.next.Rev
		if !isBeforeNextWait || strings.Contains(stored.Item[len(queue):], "/") {
			return true
		}
		mark := x.Awaited(r.job.Key, "", stored.Item) // this command may have repeated it
		if mark == nil {
			return true
		}
		// A child that even the run which began the wait has left out is left over from a failed attempt.
		isOverdue := lastPostedBy(mark) >= r.next.Generation && lastPostedBy(mark) < r.job.Generation
		isSlowest := slowest == nil || mark.ReachedMs > slowest.ReachedMs
		if isOverdue && isSlowest && !steps.skips(x, mark) {
			slowest = mark
		}
		return true
	})
	return slowest
}
