package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A queue rule can hold back the items of a pattern: by a pause, a running limit, a rate limit or a budget. This file
// tells claims about such a hold, and serves the waiting ones when a rule "eases", which means that it allows grants
// again.

// heldBack refuses a claim by name that a queue rule does not allow now, or returns nil. Rules do not apply to a key that the
// caller already holds, because that claim only renews the lease, nor to a question that the command answers at once.
func heldBack(x *state.Txn, keys []string) *boardpb.Result {
	if x.RuleCount() == 0 {
		return nil
	}
	key, hold := x.HoldOnAll(slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		l := x.Lease(key)
		return l != nil && (callerOf(x).holds(l) || isAnswered(x, l))
	}))
	if hold.Why == "" {
		return nil
	}
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: key, Generation: x.Lease(key).GetGeneration()}
	describeHold(x, r, hold)
	return r
}

func describeHold(x *state.Txn, r *boardpb.Result, hold state.Hold) {
	r.Field, r.Rule = hold.Why, hold.Rule.GetPattern()
	if hold.Until > 0 {
		r.RetryAfterMs = max(1, hold.Until-x.T())
	}
}

func isHeldBack(r *boardpb.Result) bool {
	switch r.Field {
	case boardpb.FieldPaused, boardpb.FieldRunningLimit, boardpb.FieldRateLimit, boardpb.FieldBudget, boardpb.FieldBudgetReserved:
		return true
	}
	return false
}

// describePassedOver completes the answer to a claim that got no item. It adds why the claim could not have any of the ready
// items, and whether more items may come.
func describePassedOver(x *state.Txn, r *boardpb.Result, p state.Pattern, spaces []*state.Space) {
	if x.RuleCount() == 0 && r.Counts.Assigned == 0 && !x.HasAttachments() {
		return
	}
	r.Open = x.IsOpen(p)
	if r.Counts.Ready == 0 {
		return
	}
	describeHold(x, r, patternHold(x, p, spaces))
	if r.Field != "" {
		return
	}
	// An item with attachments is left to newer workers if the caller does not support attachments. That is the case here if
	// the caller's next item would be another one with that support.
	const takesAttachments = true
	lacksSupport := x.HasAttachments() && !x.Command().TakesAttachments
	if lacksSupport && x.FirstClaimable(p, spaces, x.Claimant(Caller(x), takesAttachments), 0) != x.FirstClaimable(p, spaces, Caller(x), 0) {
		r.Field, r.Holder = boardpb.FieldAssigned, newerWorkers
	} else if r.Counts.Assigned > 0 {
		r.Field = boardpb.FieldAssigned
	}
}

// patternHold names a rule that keeps the caller from the ready items of a pattern. If that is the rule of one group among several, the
// answer names no time to come back, because another group may start sooner.
func patternHold(x *state.Txn, p state.Pattern, spaces []*state.Space) state.Hold {
	hold := x.PatternHold(p, spaces, claimant(x))
	if hold.Rule.GetGroup() != "" {
		if all, _ := state.ParsePattern(hold.Rule.EachOf); all.SoleGroup(p) == "" {
			hold.Until = 0
		}
	}
	return hold
}

// recallPassedOver does the work of describePassedOver for a retried claim that got no item. The board does not store that part
// of an answer, so the retry gets what the rules say now.
func recallPassedOver(x *state.Txn, r *boardpb.Result) {
	p, why := state.ParsePattern(r.Key)
	if why != "" || x.RuleCount() == 0 {
		return
	}
	r.Open = x.Command().GetClaimNext() != nil && x.IsOpen(p)
	if spaces, _ := leasedSpaces(x.Schema(), p); isHeldBack(r) {
		if hold := patternHold(x, p, spaces); hold.Why == r.Field {
			r.Rule = hold.Rule.Pattern
			if hold.Budget != nil || hold.Rule.Group != "" {
				describeHold(x, r, hold)
			}
		}
	}
}

// ServeWait gives a waiting claim the answer that a new claim would get, unless a new claim would have to wait too. It tells
// whether the wait has ended. The Txn must not have changed any item, because the queues do not show uncommitted changes.
func ServeWait(x *state.Txn, w *boardpb.Wait) (over bool) {
	key := ""
	switch {
	case w.Files != nil, w.Lock != nil: // these do not wait for an item
		return false
	case w.Next != nil:
		if key = nextFor(x, w); key == "" {
			return false
		}
	}
	attempt(x, w, key)
	return x.Wait(w.Number) == nil
}

// defersServing tells whether waiting claims must be served after this commit instead of in it. That is so if the commit adds a
// rule, which applies only from the next commit on. It is also so if a rule eases: items that the commit has not changed then
// become claimable, and they may be more urgent than the changed ones.
func defersServing(x *state.Txn) bool { return x.AddsRule() || len(wantedRules(x)) > 0 }

// wantedRules returns the patterns of the rules that this Txn eases. It returns nil unless a waiting claim can be granted now.
func wantedRules(x *state.Txn) []state.Pattern {
	eased := x.EasedRules()
	if len(eased) == 0 {
		return nil
	}
	wanted := false
	for w := x.NextWait(0); w != nil; w = x.NextWait(w.Number) {
		switch {
		case x.Wait(w.Number) == nil: // this Txn has ended it
		case w.Next != nil:
			wanted = nextFor(x, w) != ""
		case w.Claim != nil:
			x.As(command(x, w), func() { wanted = inTheWay(x, w.Claim) == nil })
		}
		if wanted {
			return eased
		}
	}
	return nil
}

// nextFor is the item that a waiting claim of a pattern may have now, or "".
func nextFor(x *state.Txn, w *boardpb.Wait) string {
	p, _ := state.ParsePattern(w.Next.Pattern) // checked when it was claimed
	spaces, _ := leasedSpaces(x.Schema(), p)
	return x.FirstClaimable(p, spaces, waitingClaimant(x, w), 0)
}
