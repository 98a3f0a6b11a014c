package jsonform

import (
	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// RetryWaits returns the JSON members that list the failed items that wait for a retry, if there are any. The function word turns a hint
// into text for the caller's interface.
func RetryWaits(waits *wirepb.RetryWaits, word func(*boardpb.Wording) string) (o Object) {
	o.AddSet("retry_waits", Each(waits.GetGroups(), func(w *wirepb.RetryWait) Object {
		row := Obj("pattern", w.Pattern, "items", w.Items, "rides_out", w.RidesOut, "ends_in_ms", w.EndsInMs)
		row.AddSet("pausing", w.Pausing)
		row.AddSet("next_in_ms", w.NextInMs)
		row.AddSet("need_second_slot", w.NeedSecondSlot)
		row.AddSet("failure", w.Failure)
		addReasonLine(&row, "last_error_line", w.LastError)
		return append(row, Obj("last_error_key", w.LastErrorKey, "last_error", w.LastError,
			"message", queuetext.Waiting(w), "hint", word(queuetext.HowToEnd(w)))...)
	}))
	o.AddSet("retries_unlisted", waits.GetUnlisted())
	return o
}

// retries says how much of the time of --retry-for an item has used. It is nil unless the item has failed on a worker with that flag.
func retries(r *boardpb.Retries) Object {
	if r.GetFailures() == 0 {
		return nil
	}
	o := Obj("failures", r.Failures, "paused_ms", r.PausedMs, "retry_for_ms", r.RetryForMs)
	o.AddSet("needs_second_slot", r.NeedsSecondSlot)
	return o
}
