package attempts

import (
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

const (
	firstRetryPauseMs   = 1000
	longestRetryPauseMs = 5 * 60_000

	// retryForAttempts is the limit on attempts for a worker with retry_for_ms whose claim sets none. Without one,
	// no item would ever have used its attempts.
	retryForAttempts = 3
)

// RetryForMs is the time for which the worker of a loop retries an item, or 0 if it does not retry for a time.
func RetryForMs(loop *boardpb.Loop) int64 { return loop.GetProcess().GetPolicy().GetRetryForMs() }

// RetriesAfterFailure decides what follows when the job of a held lease fails: a pause of at least askedMs, or parking. The next try
// may go to another slot. A slot runs one job of a worker at a time, and claims through a loop, its session.
func RetriesAfterFailure(b Board, l *boardpb.Lease, askedMs int64) (r *boardpb.Retries, park bool) {
	loop := b.Loop(l.Loop)
	r = newRetries(loop, l)
	hasAttemptsLeft := leaseinfo.UsedAttempts(l) < l.MaxAttempts
	leftMs := r.RetryForMs - r.PausedMs
	pauseMs := doublingPauseMs(r.Failures)
	r.Failures++

	switch {
	case leftMs > 0 && handsOver(b, l, pauseMs):
		r.HandedOver = true
		pauseMs = firstRetryPauseMs
	case leftMs > 0:
		pauseMs = min(pauseMs, leftMs)
	// The time for retries is used up, but the item has attempts left, so it gets the usual pause.
	case hasAttemptsLeft:
	// Time and attempts are used up. The item is parked if it has had its extra try on a second slot, or if there is no second slot.
	case l.Retries.GetNeedsSecondSlot() || !newFleet(b, loop).hasSecondSlot(l):
		return r, true
	default: // this slot may be broken, so another slot gets one more try
		r.NeedsSecondSlot = true
		pauseMs = firstRetryPauseMs
	}
	r.PauseMs = max(pauseMs, askedMs)
	r.PausedMs += r.PauseMs
	return r, false
}

// handsOver tells whether a second slot should try an item at once, before a long pause. That happens once, if the item has
// failed on a slot that has never succeeded and so may be dead. Without the handover, such a slot could make the item sleep
// through two long pauses, which may be all the time between two outages.
func handsOver(b Board, l *boardpb.Lease, pauseMs int64) bool {
	if isLong := 2*pauseMs > longestRetryPauseMs; !isLong || l.Retries.GetHandedOver() {
		return false
	}
	loop := b.Loop(l.Loop)
	return !isProven(b, loop) && newFleet(b, loop).hasSecondSlot(l)
}

// RetriesAfterCrashOrCheck returns the record of an item whose worker crashed or whose result failed a check. Waiting mends
// neither, so the item gets no extra tries, and only the limit on attempts applies.
func RetriesAfterCrashOrCheck(b Board, l *boardpb.Lease, askedMs int64) *boardpb.Retries {
	r := newRetries(b.Loop(l.Loop), l)
	r.PauseMs = max(firstRetryPauseMs, askedMs)
	return r
}

// RetriesAfterCutPause returns the record of an item whose delay somebody ends or replaces. The rest of its pause is taken
// out of PausedMs. Otherwise a few retries by hand during an outage would use up the item's time for retries, and park it.
func RetriesAfterCutPause(l *boardpb.Lease, nowMs int64) *boardpb.Retries {
	if l.Retries == nil || l.Retries.NeedsSecondSlot {
		return l.Retries
	}
	r := proto.CloneOf(l.Retries)
	if isPause := leaseinfo.IsFailure(l.EndedBy) && l.FreeTMs == l.EndedTMs+r.PauseMs; isPause {
		r.PausedMs -= min(r.PausedMs, max(0, l.FreeTMs-nowMs))
	}
	return r
}

// newRetries begins the record of an item that has just failed on the slot of a loop.
func newRetries(loop *boardpb.Loop, l *boardpb.Lease) *boardpb.Retries {
	old := l.Retries
	return &boardpb.Retries{
		Crashed: old.GetCrashed(), Failures: old.GetFailures(), PausedMs: old.GetPausedMs(), FailuresWithoutLimit: old.GetFailuresWithoutLimit(),
		RetryForMs: RetryForMs(loop), WorkerHash: workerHash(loop), Slot: loop.Process.GetSlot(),
	}
}

// doublingPauseMs is the pause that follows so many earlier ones.
func doublingPauseMs(earlier uint32) int64 {
	return min(int64(firstRetryPauseMs)<<min(earlier, 16), longestRetryPauseMs)
}
