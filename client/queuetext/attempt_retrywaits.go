package queuetext

import (
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	"raftboard/transport/advice"
	wirepb "raftboard/transport/pb"
)

// Waiting says which failed items wait, and until when. A ride-out is a time during which all jobs fail, and the last attempt at
// each item is held back, so that an outage does not park the items.
func Waiting(w *wirepb.RetryWait) string {
	if w.RidesOut {
		return advice.HeldBack(w)
	}
	text := w.Pattern + " has failed and is being retried"
	if w.Items > 1 {
		text = fmt.Sprintf("%d items of %s have failed and are being retried", w.Items, w.Pattern)
	}
	if w.Pausing > 0 {
		text += "; the next pause ends in " + span(max(w.NextInMs, 1000))
	}
	if w.EndsInMs > 0 {
		text += "; retries go on for at least " + span(max(w.EndsInMs, 1000))
	}
	if w.NeedSecondSlot > 0 {
		text += "; a last try waits until another worker or slot is free"
	}
	return text
}

// LastFailure names the newest failure among the items that wait. Its reason is a job's own text.
func LastFailure(w *wirepb.RetryWait) string {
	return "the last to fail was " + w.LastErrorKey + labelled(": ", brief(w.LastError))
}

// HowToEnd says how to end a wait. Its command selects the items by their failure, so that items
// which were posted with a delay keep that delay.
func HowToEnd(w *wirepb.RetryWait) *boardpb.Wording {
	switch {
	case w.RidesOut:
		return hint.New("to end the wait, restart the workers; --retry-for sets how long they keep trying")
	case w.Pausing > 0:
		return hint.New("to try again now: {retry-pausing $pattern $failure}", w.Pattern, w.Failure)
	}
	return hint.New("a free worker takes the next try; to see what holds that up: {why $key}", w.LastErrorKey)
}

// PausingSlots tells somebody who has ended the pauses of items that workers may still not run
// them. A slot runs one job of a worker at a time, and pauses by itself after a series of failures.
// The text is "" if no slot pauses.
func PausingSlots(workers *wirepb.WorkersAnswer) string {
	var pausesMs []int64
	for _, row := range workers.GetWorkers() {
		for _, p := range row.Processes {
			isSlow := p.BackingOff || len(p.FailingSlots) > 0
			if isSlow && p.Process.GetPolicy().GetRetryForMs() > 0 {
				pausesMs = append(pausesMs, p.ProbeInMs)
			}
		}
	}
	if len(pausesMs) == 0 {
		return ""
	}
	text := "a worker has slots that pause after a series of failures"
	if len(pausesMs) > 1 {
		text = fmt.Sprintf("%d workers have slots that pause after a series of failures", len(pausesMs))
	}
	if nextMs := slices.Min(pausesMs); nextMs > 0 {
		text += "; the next pause ends in " + span(max(nextMs, 1000))
	}
	return text + "; a retry does not end these pauses, but restarting the worker does"
}
