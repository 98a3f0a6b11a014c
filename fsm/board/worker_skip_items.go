package board

import (
	"cmp"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/attempts"
)

// askAgainMs is the pause of a worker that passes over ready items. It does not wait in line, because no change of
// an item would tell the board that the time is up or that the better worker has left.
const askAgainMs = 500

// grantOrPassOver answers a claim_next for which key is the first ready item. A worker gets it unless it backs off,
// or leaves the item to others. It then gets a later item of the spaces, if those are given. A commit
// that has changed items gives none, because the queues do not show its changes.
func grantOrPassOver(x *state.Txn, o *boardpb.ClaimNext, key string, p state.Pattern, spaces []*state.Space) *boardpb.Result {
	if !x.HasAttemptRecords() || x.Loop(x.Command().Loop).GetProcess().GetWorkerId() == "" {
		return grant(x, x.Space(key), key, x.Lease(key), o.DurationMs)
	}
	worker, crew := x.Loop(x.Command().Loop), attempts.Crew{Board: x}
	backsOff, pauseMs := crew.BackOff(worker)
	if backsOff && (pauseMs > 0 || crew.Probing(worker)) {
		return passedOver(o, boardpb.FieldBackingOff, cmp.Or(pauseMs, askAgainMs))
	}
	leaves := func(key string) bool {
		better, _ := crew.LeavesTo(worker, key, o.MaxAttempts, x.Space(key).MaxAttempts)
		return better != nil
	}
	if leaves(key) {
		key = x.FirstClaimableExcept(p, spaces, claimant(x), o.After, leaves)
	}
	if key == "" {
		return passedOver(o, boardpb.FieldLeftToOthers, askAgainMs)
	}
	r := grant(x, x.Space(key), key, x.Lease(key), o.DurationMs)
	if backsOff && r.Outcome == boardpb.Outcome_OUTCOME_OK {
		attempts.NoteProbe(x, worker, r)
	}
	return r
}

// passedOver puts the pause into Got, which a remembered answer keeps.
func passedOver(o *boardpb.ClaimNext, why string, pauseMs int64) *boardpb.Result {
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: o.Pattern, Field: why, Got: uint64(pauseMs)}
}

func isPassedOver(r *boardpb.Result) bool {
	return r.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT && (r.Field == boardpb.FieldBackingOff || r.Field == boardpb.FieldLeftToOthers)
}

func explainPassedOver(r *boardpb.Result) {
	r.RetryAfterMs = int64(r.Got)
	r.Message, r.Hint = "the ready items of "+r.Key+" wait for a worker that has not failed them", "claim again in "+span(r.RetryAfterMs)
	if r.Field == boardpb.FieldBackingOff {
		r.Message = "this worker has failed several items in a row, so it gets one at a time, with pauses, until it completes one"
	}
}
