package work

import (
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/gateway/lease"
	"raftboard/internal/worker/steps"
)

const strictUsage = "park the item at once if CMD uses a step's name again, or if its result is not UTF-8"

// strictEnv returns the variable that passes --strict on to a job. It is set even when empty, because this process may
// itself be a job of an outer worker, and has then inherited that worker's value.
func strictEnv(strict bool) string {
	if strict {
		return steps.StrictVariable + "=1"
	}
	return steps.StrictVariable + "="
}

// attemptOfStep connects a step to its worker, and to the other steps of its job. They share a ledger of the step names that
// the attempt has used, in a directory beside $RAFTBOARD_IN.
func (a *app) attemptOfStep(held lease.Handle) steps.Attempt {
	dir := job.StepDirOf(cli.Getenv("RAFTBOARD_IN"))
	ledger, err := dir.Ledger(held.Ref())
	// A job in a container may be unable to write there. The board still tells which step names this attempt has stored.
	if err != nil {
		a.console.Warn("warning: this step may miss that another one has its name, because it cannot write beside $RAFTBOARD_IN: %v", err)
		ledger = &steps.Memory{}
	}
	return steps.Attempt{
		Ledger: ledger,
		Unsent: func() []*boardpb.Count { return countFileOf(held.Ref()).Read().Unsent() },
		Strict: cli.Getenv(steps.StrictVariable) == "1",
		Note:   func(text string) { a.console.Warn("%s", text) },
		Warn: func(text string) {
			a.console.WarnOfLoss("%s", text)
			// Let the worker show the warning too. If that fails, the attempt's log still has it.
			_ = dir.Warn(held.Key + ": " + text)
		},
	}
}
