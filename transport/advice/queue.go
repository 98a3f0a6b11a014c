package advice

import (
	"cmp"
	"fmt"
	"strings"

	wirepb "raftboard/transport/pb"
)

// These sentences say why a queue has not ended. Others who wait for a queue use them too. They lack a full stop and a next step.

// patternsNamed is how many patterns a sentence names.
const patternsNamed = 3

// Owed counts the items of a queue that triggers have yet to post. A trigger that is catching up counts as only one.
func Owed(queue *wirepb.QueueAnswer) string {
	if queue.GetOwed() == 0 {
		return ""
	}
	return fmt.Sprintf("triggers have yet to post at least %d of the blocked items, and need room on the board for that", queue.Owed)
}

// Feeders counts the items whose completion will add to a queue.
func Feeders(queue *wirepb.QueueAnswer) string {
	var parts []string
	add := func(n uint64, kind string) {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", kind))
		}
	}
	f := queue.GetFeeders()
	add(f.GetAwaited(), "unfinished")
	add(f.GetLater(), "posted after the wait began")
	add(f.GetPaused(), "paused")
	add(f.GetParked(), "parked")
	add(f.GetStuck(), "stuck")
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("triggers will post more when %s are done (%s)", sources(f), strings.Join(parts, ", "))
}

func sources(f *wirepb.Feeders) string {
	switch {
	case len(f.Patterns) == 0:
		return "items that you cannot read"
	case len(f.Patterns) > patternsNamed:
		return "items of " + strings.Join(f.Patterns[:patternsNamed], ", ") + " and other patterns"
	}
	return "items of " + strings.Join(f.Patterns, ", ")
}

// Stranded says how many items wait for a worker with another disk, and why.
func Stranded(s *wirepb.Stranded) string {
	waiting := fmt.Sprintf("%d items wait", s.Items)
	if s.Items == 1 {
		waiting = "1 item waits"
	}
	return fmt.Sprintf("%s for another worker, because the files of %s need %s", waiting, cmp.Or(s.Key, "a prerequisite"), s.Needs)
}

// HeldBack says whose last attempts wait out a ride-out, which is a time in which all jobs fail, and for how long.
func HeldBack(w *wirepb.RetryWait) string {
	subject := "the last attempt at " + w.Pattern + " waits"
	if w.Items > 1 {
		subject = fmt.Sprintf("the last attempts at %d items of %s wait", w.Items, w.Pattern)
	}
	return subject + " until a job succeeds or the ride-out ends in " + Seconds(w.EndsInMs)
}

// UnfinishedPost returns the row that stands for a post which keeps the queue open, or nil. The board has worded its reason.
func UnfinishedPost(queue *wirepb.QueueAnswer) *wirepb.RuleRow {
	for _, row := range queue.GetRules() {
		if row.GetRule().GetOpen() && row.Rule.Author == "" {
			return row
		}
	}
	return nil
}
