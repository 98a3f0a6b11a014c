package advice

import (
	"fmt"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

const firstPause, longestPause = time.Second, 5 * time.Minute

// Pause is how long an item waits after this attempt has failed, unless its worker chooses otherwise. The board's own pauses under
// retry_for_ms are no longer.
func Pause(attempt uint32) time.Duration {
	doublings := min(max(attempt, 1)-1, 16)
	return min(firstPause<<doublings, longestPause)
}

// Outlook says what becomes of an item whose attempt the worker has failed with op, as in "it is parked". res is the board's answer.
// With ofBatch, it speaks of all items of a batch that has failed as a whole.
func (w Worker) Outlook(attempt uint32, op *boardpb.Fail, res *boardpb.Result, ofBatch bool) string {
	parked, retried := "it is parked", "it is tried again"
	if ofBatch {
		parked, retried = "they are parked", "each is tried again alone"
	}
	pauseMs := res.GetRetryAfterMs()
	when := "at once"
	if pauseMs > 0 {
		when = "in " + millis(pauseMs).String() + w.ClockTime(pauseMs)
	}
	// If the board chooses the pauses, its answer has none for an item that it has parked.
	boardChooses := w.RetryForMs > 0
	isLast := !boardChooses && w.GetMaxAttempts() > 0 && attempt >= w.GetMaxAttempts()
	boardHasParked := boardChooses && pauseMs == 0
	switch {
	case op.GetPark(), isLast, boardHasParked:
		return parked
	case !boardChooses: // the answer does not say whether the namespace's limit has parked the item
		return "if attempts are left, " + retried + " " + when
	}
	retryNow := hint.New("{retry-delayed $key}", op.GetKey())
	if ofBatch {
		retryNow = hint.New("{retry-all-delayed $pattern}", w.Pattern)
	}
	return retried + " " + when + "; to end the wait, run " + w.Text(retryNow)
}

// Overdue is Outlook for an attempt that has exceeded its time limit. The board ends such an attempt itself, so only a bound of the
// pause is known. It is "" without retry_for_ms, because the item then does not pause.
func (w Worker) Overdue(attempt uint32) string {
	if w.RetryForMs == 0 {
		return ""
	}
	return fmt.Sprintf("it is tried again after at most %v, unless it is now parked", Pause(attempt))
}

// PassedOver returns the notice for a claim that has got no item because the worker's jobs keep failing, or else nil. slot may be nil.
// Its subject is the answer's field. All slots share that, because in an outage every slot pauses.
func (w Worker) PassedOver(slot *uint32, claim *boardpb.Result) *wirepb.Notice {
	const check = "check this machine and the services that its jobs call"
	var wording *boardpb.Wording
	switch claim.GetField() {
	case boardpb.FieldBackingOff:
		wording = hint.New("$why: $check", claim.Message, check)
	case boardpb.FieldRidingOut:
		wording = hint.New("this may be an outage, so failed items wait until a job succeeds or the ride-out ends: $check; "+
			"to end the wait, restart the workers with $option", check, w.Options().RetryFor)
	case boardpb.FieldSlotPaused:
		why := claim.Message
		if slot != nil {
			why = fmt.Sprintf("slot %d: %s", *slot, why)
		}
		wording = hint.New("$why; the dashboard shows all slots that pause", why)
	default:
		return nil
	}
	return w.Notice(claim.Field, WhileItLasts, wording)
}
