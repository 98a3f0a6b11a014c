package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A completion can bring the claim for the worker's next item with it (Complete.Next), which saves a round trip and a
// commit for each item.

// ClaimAfterComplete runs the claim that an accepted completion brings with it, and adds its answer to r. It runs after Serve
// has answered the waiting claims, so that those keep their turn. unserved says that Serve has left some of them for a later
// commit, and this claim then gets no item. A refused claim changes nothing, so the completion stands.
func ClaimAfterComplete(x *state.Txn, o *boardpb.Complete, r *boardpb.Result, unserved bool) {
	p, next := admitNext(x, o.Next)
	if next == nil { // the claim is admitted
		next = grantNext(x, o, p, unserved)
		if next.Code != boardpb.Code_CODE_UNSPECIFIED {
			Refused(x, next)
		}
	}
	next.Rev = x.PendingRev()
	r.Results = x.NewResultList(Explain(next))
}

// admitNext checks the form of the claim, and that the caller's credential covers its pattern. The usual checks of a command
// (Check and MayAct) skip the claim, because a refusal there would refuse the completion too. The Result is a refusal, or nil.
func admitNext(x *state.Txn, o *boardpb.ClaimNext) (state.Pattern, *boardpb.Result) {
	p, why := x.ClaimPattern(o.Pattern)
	switch {
	case why != "":
		return p, badPattern(o.Pattern, why)
	case o.WaitMs != 0 || o.ConfirmMs != 0 || o.After != 0:
		return p, bad("next", "the claim of a completion takes only a pattern and a duration")
	}
	return p, firstBad(checkDuration("duration_ms", o.DurationMs), checkTimeLimit(o.TimeLimitMs),
		Admit(x.Cluster(), x.Command().Actor, Reach{Board: x.BoardName(), Keys: []string{o.Pattern}}))
}

// grantNext grants the next item of a pattern. It does the work of nextNow in a commit that has already changed items. The
// queues and their counts do not show those changes yet, so the answer "timeout" (no item) carries no counts here.
func grantNext(x *state.Txn, o *boardpb.Complete, p state.Pattern, unserved bool) *boardpb.Result {
	spaces, r := claimedSpaces(x, p)
	if r != nil {
		return r
	}
	// An item whose finished work only has to be stored may be granted even though its queue's budget is spent.
	if key := x.FirstPastBudget(p, claimant(x)); key != "" && !unserved {
		return grantToFinish(x, o.Next, key)
	}
	first := ""
	// The completion may have made room under a queue's limit, but waiting claims have the first right to that room. So the
	// search treats the queues that they wait for as full.
	x.AsIfFull(wantedRules(x), func() {
		first = x.FirstClaimableWithStaged(p, spaces, claimant(x)) // includes the items that the completion has unblocked
	})
	if first != "" && !unserved {
		// Check that the item is still in the queue. A waiting claim of several keys may just have taken it.
		if l := x.Lease(first); l.GetQueuePos() > 0 {
			return grantOrPassOver(x, o.Next, l.Key, p, nil)
		}
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: o.Next.Pattern}
}

// keepNext stores the answer to the claim in k, the record from which a retry of the completion is answered. It uses the fields
// that an accepted completion leaves empty.
func keepNext(k *boardpb.Kept, next *boardpb.Result) {
	k.Key, k.Field, k.ExpiresTMs = next.Key, next.Field, next.ExpiresTMs
	k.Got = max(next.Got, uint64(next.DurationMs)) // Got of a refusal, or the duration of a grant
	k.Number = next.Limit
	k.Numbers = append(k.Numbers, uint64(next.Outcome), uint64(next.Code), next.Generation, next.Version)
}

// recallComplete rebuilds the answer to a completion, and to its claim from what keepNext stored.
func recallComplete(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	o := x.Command().GetComplete()
	r.ResultRef = resultRef(x, o, r.Version)
	if o.Next == nil || k.Outcome != boardpb.Outcome_OUTCOME_OK {
		return
	}
	_, next := admitNext(x, o.Next) // a retry with a narrower credential must not see the item
	if next == nil {
		next = &boardpb.Result{Outcome: boardpb.Outcome(k.Numbers[0]), Code: boardpb.Code(k.Numbers[1]),
			Generation: k.Numbers[2], Version: k.Numbers[3],
			Key: k.Key, Field: k.Field, Got: k.Got, Limit: k.Number, ExpiresTMs: k.ExpiresTMs, ExpiresInMs: r.ExpiresInMs}
	}
	if next.Outcome == boardpb.Outcome_OUTCOME_OK {
		recallClaim(x, k, next)
	}
	recallNamespace(x, next)
	next.Rev, next.Replayed = k.Rev, true
	// These fields of r were filled from k, where they belong to the claim. Reset them to what the completion answered.
	r.Key = o.Key
	r.Field = ""
	r.Got, r.Limit, r.ExpiresTMs, r.ExpiresInMs = 0, 0, 0, 0
	if k.Flags&keptOffered != 0 {
		r.Field = boardpb.FieldOffered
	}
	r.Results = []*boardpb.Result{Explain(next)}
}
