package board

import (
	"raftboard/fsm/attempts"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// grantOrPassOver answers a claim_next, for which key is the first ready item. A worker gets that item unless it is backing off
// after failures, or must leave the item to others. It may then get a later item from the namespaces in spaces. If the commit
// has already changed items, spaces must be nil, because the queues do not show those changes yet.
func grantOrPassOver(x *state.Txn, o *boardpb.ClaimNext, key string, p state.Pattern, spaces []*state.Space) *boardpb.Result {
	first := x.Lease(key)
	hasHistory := x.HasAttemptRecords() || first.GetRetries() != nil
	// Without a history of attempts, or for a caller that is no worker, there is nothing to choose.
	if !hasHistory || x.Loop(x.Command().Loop).GetProcess().GetWorkerId() == "" {
		return grant(x, x.Space(key), key, first, o.DurationMs)
	}
	c := attempts.Choose(x, attempts.Claim{Op: o, First: key, Pattern: p, Spaces: spaces, Claimant: claimant(x)})
	// The worker gets no item. The field Got carries its pause, because Got is among the fields that the board stores to answer a
	// repeated command. explainPassedOver copies it to RetryAfterMs.
	if c.Key == "" {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: o.Pattern, Field: c.Why, Got: uint64(c.PauseMs)}
	}
	r := grant(x, x.Space(c.Key), c.Key, x.Lease(c.Key), o.DurationMs)
	if r.Outcome == boardpb.Outcome_OUTCOME_OK {
		c.Granted(x, r.Generation)
	}
	return r
}

// explainPassedOver adds the message and the hint to an answer that gives a worker no item. A slot runs one job of a worker at a time.
func explainPassedOver(r *boardpb.Result) {
	r.RetryAfterMs = int64(r.Got)
	r.Message, r.Hint = "the ready items of "+r.Key+" wait for a worker that has not failed them", "claim again in "+span(r.RetryAfterMs)
	switch r.Field {
	case boardpb.FieldBackingOff:
		r.Message = "this worker has failed several items in a row, so it gets one at a time, with pauses, until it completes one"
	case boardpb.FieldLeftToOtherSlots:
		r.Message = "the last job of this slot has failed, so the ready items of " + r.Key + " wait for another slot"
	case boardpb.FieldSlotPaused:
		roundedUpMs := (r.RetryAfterMs + 999) / 1000 * 1000
		r.Message = "several new items have failed in a row, so this slot takes the next of them in " + span(roundedUpMs) +
			"; its pauses end when one succeeds or you restart the worker"
	case boardpb.FieldRidingOut:
		r.Message = "this may be an outage, so failed items wait until a job succeeds or the ride-out ends; the dashboard says when that is; " +
			"to end the wait, restart the workers with retry-for"
	}
}
