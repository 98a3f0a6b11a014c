package work

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// This file has what the commands that claim items share about time limits and retries: the flag --time-limit, and the
// lines that tell of both in a claim's output.

func declareTimeLimit(flags *pflag.FlagSet, limit *time.Duration) {
	flags.DurationVar(limit, "time-limit", 0, "fail an attempt that takes longer than this, even if it is renewed (default: no limit)")
}

func checkTimeLimit(flags *pflag.FlagSet, limit time.Duration) error {
	if flags.Changed("time-limit") && limit <= 0 {
		return exitcode.Usagef("--time-limit 10m, or leave it out for no limit", "--time-limit %v must be above zero", limit)
	}
	return nil
}

// retriedText says who sent an item back and why, or is "".
func retriedText(r *boardpb.Retried) string {
	switch {
	case r == nil:
		return ""
	case r.GetNote() == "":
		return "retried by " + r.GetBy()
	}
	return "retried by " + r.GetBy() + ": " + r.GetNote()
}

// steeredText adds lines to a grant for its time limit, and for what a retry passes on.
func steeredText(grant *boardpb.Result) (text string) {
	if ms := grant.GetTimeLimitInMs(); ms > 0 {
		text += "\ntime limit: the attempt fails in " + render.Duration(ms)
	}
	if r := grant.GetRetried(); r != nil {
		text += "\n" + render.Safe(retriedText(r))
		if r.GetResultRef() != "" {
			text += fmt.Sprintf("\n  earlier result: %s, by %s", r.GetResultRef(), r.GetWorker())
		}
		if r.GetInputRef() != "" {
			text += "\n  made from another input: " + r.GetInputRef()
		}
	}
	return text
}
