package work

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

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

// heldBackText words the reason for which a rule allows no grant, or is "".
func heldBackText(cause, rule string) string {
	switch cause {
	case "":
		return ""
	case "paused":
		return "the queue " + rule + " is paused"
	}
	return "the queue " + rule + " is at its " + strings.ReplaceAll(cause, "_", " ")
}

// openText says why a command that is to end with the queue does not.
func (a *app) openText(queue *wirepb.QueueAnswer) string {
	pattern := ""
	for _, row := range queue.GetRules() {
		if row.GetRule().GetOpen() {
			pattern = cmp.Or(pattern, row.GetRule().GetPattern())
		}
	}
	return a.console.Hint("waiting: the queue is open, so more items are coming; to end that: {queue-finish $pattern}", cmp.Or(pattern, "PATTERN"))
}
