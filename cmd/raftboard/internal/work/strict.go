package work

import (
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/gateway/lease"
	"raftboard/internal/worker/steps"
)

const strictUsage = "park the item at once if CMD uses a step's name again, or if its result is not UTF-8"

// strictEnv is set even when empty, because an inherited value would belong to an outer worker.
func strictEnv(strict bool) string {
	if strict {
		return steps.StrictVariable + "=1"
	}
	return steps.StrictVariable + "="
}

// attemptOfStep connects a step to its worker, and to the other steps of its job.
func (a *app) attemptOfStep(held lease.Handle) steps.Attempt {
	dir := job.StepDirOf(cli.Getenv("RAFTBOARD_IN"))
	ledger, err := dir.Ledger(held.Ref())
	if err != nil { // as in a container; the board still tells which names this attempt has stored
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
			_ = dir.Warn(held.Key + ": " + text) // the attempt's log has it anyway
		},
	}
}
