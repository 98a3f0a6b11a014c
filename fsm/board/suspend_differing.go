package board

import (
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file refuses the new children of a run that differs from the earlier runs of its job (see state/suspend_differing.go).
//
// A new child that comes in place of an earlier one looks just like one that a parallel branch posts a moment before another branch
// repeats the earlier one. So the board first only tells the client to ask again. It refuses for good once the run has had ample
// time to get to the earlier post.

const (
	leastPatienceMs = 3_000   // covers a slower machine, and the start of a process
	mostPatienceMs  = 300_000 // the earlier run may have spent hours in a step that this run skips
)

// refuseDifferingRun looks at the new children of a post, after its other children have been noted as repeated.
func refuseDifferingRun(x *state.Txn, job *boardpb.Lease, newChildren []string) *boardpb.Result {
	if len(newChildren) == 0 || rerunsMayDiffer(x) {
		return nil
	}
	rerun := x.RerunOf(job)
	isChecked := map[string]bool{}
	for _, child := range newChildren {
		refusal := &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: job.Key, Field: leaseinfo.FieldDifferingRun}
		if x.WaitWithout(rerun, child) != nil {
			return refusal
		}
		queue := child[:strings.LastIndexByte(child, '/')+1]
		if isChecked[queue] {
			continue
		}
		isChecked[queue] = true
		if overdue := x.OverdueChild(rerun, queue); overdue != nil {
			refusal.Missing = []string{strings.Clone(overdue.Item)}
			if runTimeMs(x, job) < min(leastPatienceMs+2*overdue.ReachedMs, mostPatienceMs) {
				refusal.Field, refusal.Key = leaseinfo.FieldCatchingUp, child
			}
			return refusal
		}
	}
	return nil
}

// runTimeMs is how long the attempt at a held item has run.
func runTimeMs(x *state.Txn, job *boardpb.Lease) int64 {
	if rerunsMayDiffer(x) {
		return 0
	}
	return max(0, x.T()-job.AcquiredTMs)
}
