package work

import (
	"fmt"

	"raftboard/client/worker/steps"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/gateway/lease"
)

// ledgerOf returns the record of the step names that an attempt has used. The steps of a job share it in a directory beside
// $RAFTBOARD_IN. No step runs without it, because it could print the output of another step of its name.
func ledgerOf(held lease.Handle) (steps.Ledger, error) {
	ledger, err := job.OwnStepDir().Ledger(held.Ref())
	if err != nil {
		return nil, &exitcode.Error{Status: exitcode.Other,
			Msg:  fmt.Sprintf("the step did not run, because it cannot note its name beside $RAFTBOARD_IN: %v", err),
			Hint: "in a container, pass RAFTBOARD_IN, and mount the directory above it for writing at the same path"}
	}
	return ledger, nil
}

// attemptOfStep connects a step or a wait to its worker.
func (a *app) attemptOfStep(held lease.Handle) steps.Attempt {
	return steps.Attempt{
		Unsent: func() []*boardpb.Count { return countFileOf(held.Ref()).Read().Unsent() },
		Note:   func(text string) { a.console.Warn("%s", text) },
		Warn: func(text string) {
			a.console.WarnOfLoss("%s", text)
			// Let the worker show the warning too. If that fails, the attempt's log still has it.
			_ = job.OwnStepDir().Warn(held.Key + ": " + text)
		},
	}
}
