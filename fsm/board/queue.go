package board

import (
	"cmp"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// nextNow grants the most urgent ready item of a pattern: picking and granting are one operation.
func nextNow(x *state.Txn, o *boardpb.ClaimNext) *boardpb.Result {
	p, _ := x.ClaimPattern(o.Pattern) // checked before
	spaces, r := claimedSpaces(x, p)
	if r != nil {
		return r
	}
	if planted.Bug("M40") { // the bug: the first items of the queue are taken for all of it
		r = scanNext(x, o, p, spaces)
		r.Next = 0
		return r
	}
	if claimsScanInOrder(x) {
		return scanNext(x, o, p, spaces)
	}
	if key := x.FirstPastBudget(p, claimant(x)); key != "" {
		return grantToFinish(x, o, key)
	}
	if key := x.FirstClaimable(p, spaces, claimant(x), o.After); key != "" {
		return grantOrPassOver(x, o, key, p, spaces)
	}
	return nothing(x, p, spaces, 0)
}

// FreeCandidateFor helps a claim_next that would find nothing because more leases and delays are due than
// one entry ends. It ends those of the pattern until the principal can claim one item, and tells whether it can.
func FreeCandidateFor(x *state.Txn, o *boardpb.ClaimNext, principal string) (freed bool) {
	p, why := state.ParsePattern(o.Pattern)
	if why != "" {
		return false
	}
	if spaces, r := leasedSpaces(x.Schema(), p); r != nil || x.FirstClaimable(p, spaces, principal, 0) != "" {
		return false
	}
	x.DueItems(func(d state.Deadline) bool {
		if !p.Match(d.ID) || d.Kind == state.DeadlineDelay && (x.HoldOn(d.ID).Why != "" || !leaseinfo.InAudience(leaseinfo.Audience(x.Lease(d.ID)), principal)) {
			return true
		}
		endIfDue(x, d.ID)
		endDelay(x, d.ID)
		freed = x.Claimable(x.Lease(d.ID), principal)
		return !freed
	})
	return freed
}

// claimedSpaces is leasedSpaces for the pattern of a claim, which mostly came before.
func claimedSpaces(x *state.Txn, p state.Pattern) ([]*state.Space, *boardpb.Result) {
	if spaces := x.ClaimedSpaces(p); len(spaces) > 0 {
		return spaces, nil
	}
	return leasedSpaces(x.Schema(), p)
}

// leasedSpaces are the leased namespaces that a pattern meets, or the refusal.
func leasedSpaces(schema *state.Schema, p state.Pattern) (spaces []*state.Space, r *boardpb.Result) {
	pattern, met := p.String(), schema.Meets(p)
	for _, s := range met {
		if s.Mode == boardpb.Mode_MODE_LEASED {
			spaces = append(spaces, s)
		}
	}
	switch {
	case len(met) == 0:
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_UNDECLARED_NAMESPACE, Key: pattern}
	case len(spaces) == 0:
		return nil, wrongMode(met[0], pattern)
	}
	return spaces, nil
}

func nothing(x *state.Txn, p state.Pattern, spaces []*state.Space, next uint64) *boardpb.Result {
	pattern := p.String()
	counts := &boardpb.NamespaceCounts{Pattern: pattern}
	if timeoutsCountWholeNamespaces(x) || state.CoversAll(p, spaces) {
		for _, space := range spaces {
			addCounts(counts, x.Counts(space))
		}
	} else {
		_, matching := x.FirstMatching(p, 0)
		addCounts(counts, matching)
	}
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Key: pattern, Counts: counts, Next: next, Namespace: readyBelow(x, pattern)}
	describePassedOver(x, r, p, spaces)
	if owed := x.OwedItems(p); owed > 0 {
		counts.Blocked, r.Field = counts.Blocked+owed, cmp.Or(r.Field, fieldOwed)
	}
	return r
}

// readyBelow names the namespace of the keys nested below a pattern of one level, if items are ready in it.
func readyBelow(x *state.Txn, pattern string) string {
	for _, space := range x.Schema().Spaces() {
		if flat, nested := strings.CutSuffix(space.Pattern.String(), "/**"); nested && flat == pattern && strings.HasSuffix(flat, "/*") &&
			!timeoutsOmitNestedItems(x) && x.Counts(space).Ready > 0 {
			return space.Pattern.String()
		}
	}
	return ""
}

func addCounts(sum, c *boardpb.NamespaceCounts) {
	sum.Entries += c.Entries
	sum.Held += c.Held
	sum.Delayed += c.Delayed
	sum.Parked += c.Parked
	sum.Done += c.Done
	sum.Ready += c.Ready
	sum.Blocked += c.Blocked
	sum.Cancelled += c.Cancelled
	sum.Assigned += c.Assigned
}
