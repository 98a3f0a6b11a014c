package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// startAttempt notes in a new grant what the claim's attempt limit needs. l has counted the grant,
// and reopened says that it is the first since the item was reopened or unparked.
func startAttempt(x *state.Txn, l *boardpb.Lease, reopened bool) {
	if !x.AtLevel(state.Level3) {
		return
	}
	c := x.Command()
	l.MaxAttempts = max(c.GetClaimNext().GetMaxAttempts(), c.GetComplete().GetNext().GetMaxAttempts())
	switch {
	case reopened || l.EarlierAttempts >= l.Attempts: // the count starts again when an item is deleted
		l.EarlierAttempts = l.Attempts - 1
	case l.EarlierAttempts == 0: // it may have been reopened at a lower feature level
		l.EarlierAttempts = l.Attempts - boardpb.AttemptByHistory(l.Previous, l.Attempts)
	}
}

// limitAttempts gives the limit of a claim by name to the lease that r grants or renews. A renewal without a
// limit keeps the one that the lease has, because that is how a holder confirms a grant.
func limitAttempts(x *state.Txn, r *boardpb.Result, o *boardpb.Claim) *boardpb.Result {
	if o.MaxAttempts > 0 && r.Outcome == boardpb.Outcome_OUTCOME_OK {
		l := x.CloneLease(x.Lease(r.Key))
		l.MaxAttempts = o.MaxAttempts
		x.PutLease(l)
	}
	return r
}

// attemptSinceReopening is the number of a lease's attempt, or 0 if it is the same as its count of grants.
func attemptSinceReopening(l *boardpb.Lease) uint32 {
	if l.GetEarlierAttempts() == 0 || l.EarlierAttempts >= l.Attempts {
		return 0
	}
	return l.Attempts - l.EarlierAttempts
}

// atClaimLimit tells whether a held lease is the last attempt that its claim allows.
func atClaimLimit(l *boardpb.Lease) bool {
	return l.MaxAttempts > 0 && l.Attempts-min(l.EarlierAttempts, l.Attempts) >= l.MaxAttempts
}

// isUnconfirmed tells that a lease was granted to a waiting claim whose caller has not answered since.
func isUnconfirmed(l *boardpb.Lease) bool {
	return l.LetGo && l.ExpiresTMs-l.AcquiredTMs < l.DurationMs
}

// refunded returns a copy of a held lease whose grant does not count, and so cannot be the last attempt.
func refunded(x *state.Txn, l *boardpb.Lease) *boardpb.Lease {
	l = x.CloneLease(l)
	l.Attempts, l.MaxAttempts = l.Attempts-1, 0
	return l
}
