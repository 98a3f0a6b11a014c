package queuetext

import (
	"fmt"
	"strings"

	wirepb "raftboard/transport/pb"
)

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

// ToCome says why a queue will get items that its counts lack: it is open, or triggers will post to it. Feeders that were posted
// after a wait began are no reason by themselves, because a steady flow of work always has some.
func ToCome(queue *wirepb.QueueAnswer) string {
	f := queue.GetFeeders()
	switch {
	case queue.GetOpen():
		return "the queue is open, so more items are coming"
	case f.GetAwaited()+f.GetPaused()+f.GetParked()+f.GetStuck() > 0:
		return Feeders(queue)
	}
	return ""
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
