package work

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
)

// The commands that claim items share this file. It has the flag --time-limit, and the lines of a claim's output that
// mention a time limit or an earlier "raftboard retry".

func declareTimeLimit(flags *pflag.FlagSet, limit *time.Duration) {
	flags.DurationVar(limit, "time-limit", 0, "fail an attempt that takes longer than this, even if it is renewed (default: no limit)")
}

func checkTimeLimit(flags *pflag.FlagSet, limit time.Duration) error {
	if flags.Changed("time-limit") && limit <= 0 {
		return exitcode.Usagef("--time-limit 10m, or leave it out for no limit", "--time-limit %v must be above zero", limit)
	}
	return nil
}

// retriedText says who put an item back into the queue and why, or is "".
func retriedText(r *boardpb.Retried) string {
	switch {
	case r == nil:
		return ""
	case r.GetNote() == "":
		return "retried by " + r.GetBy()
	}
	return "retried by " + r.GetBy() + ": " + r.GetNote()
}

// steeredText returns the lines that the output of a granted claim gains: its time limit, and, if somebody has retried the
// item, that person's note and the earlier result.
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
