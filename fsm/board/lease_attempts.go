package board

import (
	"cmp"
	"slices"
	"strings"

	"raftboard/fsm/attempts"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// An attempt is one grant of an item to a worker. This file applies the limits that a claim sets on attempts (how many,
// and how long each may take), and postpones or refunds an attempt, so that it does not count.

// startAttempt copies a claim's limits into the newly granted lease l, and notes from which attempt they count. l.Attempts
// already includes this grant. reopened says that the grant is the first since the item was reopened or unparked.
func startAttempt(x *state.Txn, l *boardpb.Lease, reopened bool) {
	if grantsStoreNoLimits(x) {
		return
	}
	// The claim is either a ClaimNext, or the Next of a Complete. The getters of the other kind return 0.
	c := x.Command()
	l.MaxAttempts = max(c.GetClaimNext().GetMaxAttempts(), c.GetComplete().GetNext().GetMaxAttempts())
	if takesNext := c.GetClaimNext() != nil || c.GetComplete() != nil; takesNext && l.MaxAttempts == 0 {
		// The claim sets no limit, but a worker with --retry-for has a default one.
		l.MaxAttempts = attempts.ClaimLimit(x.Loop(l.Loop), 0)
	}
	l.TimeLimitMs = max(c.GetClaimNext().GetTimeLimitMs(), c.GetComplete().GetNext().GetTimeLimitMs())
	// EarlierAttempts is how many attempts were made before the item was last reopened.
	switch {
	case reopened || l.EarlierAttempts >= l.Attempts: // the latter happens because deleting an item resets Attempts
		l.EarlierAttempts = l.Attempts - 1
	case l.EarlierAttempts == 0: // it may have been reopened at a lower feature level
		l.EarlierAttempts = l.Attempts - boardpb.AttemptByHistory(l.Previous, l.Attempts)
	}
}

// limitAttempts is for a claim of a named key. It gives the claim's limits to the lease that r grants or renews. A holder confirms
// a grant by a renewal that has no limit on attempts, so such a renewal keeps the lease's limit. No renewal extends a time limit.
func limitAttempts(x *state.Txn, r *boardpb.Result, o *boardpb.Claim) *boardpb.Result {
	if limitsAttempt(o) && r.Outcome == boardpb.Outcome_OUTCOME_OK {
		l := x.CloneLease(x.Lease(r.Key))
		l.MaxAttempts = cmp.Or(o.MaxAttempts, l.MaxAttempts) // the claim's limit wins
		l.TimeLimitMs = cmp.Or(l.TimeLimitMs, o.TimeLimitMs) // the lease's limit wins
		x.PutLease(l)
		describeAttempt(x, r, l)
	}
	return r
}

// limitsAttempt tells whether a claim has one of the limits of feature level 3.
func limitsAttempt(o interface {
	GetMaxAttempts() uint32
	GetTimeLimitMs() int64
}) bool {
	return o.GetMaxAttempts() != 0 || o.GetTimeLimitMs() != 0
}

// describeAttempt adds to a grant why its item came back, and how long the attempt may take.
func describeAttempt(x *state.Txn, r *boardpb.Result, l *boardpb.Lease) {
	r.FinishOnly = l.GetFinishOnly()
	r.Retried = l.GetRetried()
	r.Trace = traceOf(l)
	if l.GetTimeLimitMs() > 0 {
		r.TimeLimitInMs = max(1, state.TimeLimitEnd(l)-x.T())
	}
}

// endIfOverdue fails an attempt that has reached its time limit before its lease ran out, and tells whether it did.
func endIfOverdue(x *state.Txn, l *boardpb.Lease) bool {
	if l.GetState() != held || l.TimeLimitMs == 0 {
		return false
	}
	if end := state.TimeLimitEnd(l); !x.Passed(end) || EffectiveExpiry(l, x.Loop(l.Loop)) < end {
		return false
	}
	reason := timeLimitReason(l)
	if isUnconfirmed(l) {
		l = refunded(x, l) // nobody has tried the item
	}
	failLease(x, l, boardpb.EndedBy_ENDED_BY_TIME_LIMIT, &boardpb.Fail{Reason: reason})
	return true
}

func releaseUsesLevel5(o *boardpb.Release) bool {
	concernsWorker := o.GetPauseWorkerMs() != 0 || o.GetKeepsOutput()
	return concernsWorker || o.GetIgnoreClaimLimit() || o.GetReason() != ""
}

func releaseUsesLevel6(o *boardpb.Release) bool { return o.GetNeedsJob() || namesDiskLimit(o) }

func checkPause(ms int64) *boardpb.Result {
	if ms < 0 || ms > state.MaxLeaseMs {
		return bad("pause_worker_ms", "%d ms; 0 to %d", ms, state.MaxLeaseMs)
	}
	return nil
}

// postpone gives an item back for later or for another worker, without using an attempt.
func postpone(x *state.Txn, l *boardpb.Lease, o *boardpb.Release) *boardpb.Result {
	itemMs, workerMs := delaysOf(x, o)
	ms := max(itemMs, workerMs)
	reason := leaseinfo.RetryAfter + span(ms)
	// If the loop (the session) belongs to a worker, that worker rests, and the item need not wait out the pause itself.
	if workerMs > 0 && attempts.Rest(x, x.Loop(l.Loop), workerMs) {
		ms = itemMs
		reason = leaseinfo.WorkerRests + span(workerMs)
	}
	if l.Attempts > 0 {
		l = refunded(x, l)
	}
	// An item lists only a few attempts. Many postponements in a row must not push the failures and the partial work of real
	// attempts out of that list. Where addAttempt chooses by worth, it prevents that. Otherwise drop an earlier postponement
	// here. Prefer one with the same reason, because one with another reason may have the log of the job.
	if !choosesAttempts(x, l) {
		const anyReason = ""
		l = withoutPostponement(x, l, o.Reason)
		l = withoutPostponement(x, l, anyReason) // does nothing if the first call has made room
	}
	next := x.CloneLease(endLease(x, l, free, boardpb.EndedBy_ENDED_BY_RELEASED, Because(reason, o.Reason)))
	if next.State == free {
		next.Reason = ""
		if ms > 0 {
			next.FreeTMs = x.T() + ms
		}
		x.PutLease(next)
	}
	emitEnd(x, boardpb.Kind_KIND_RELEASE, next, next.Previous[0])
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: l.Key, Generation: l.Generation, RetryAfterMs: itemMs}
}

// withoutPostponement makes room in a full list of attempts. It drops the oldest release that has no partial work, and
// whose reason ends with the given text.
func withoutPostponement(x *state.Txn, l *boardpb.Lease, reason string) *boardpb.Lease {
	for i := len(l.Previous) - 1; i >= 0 && len(l.Previous) == state.MaxPrevious; i-- {
		p := l.Previous[i]
		hasPartialWork := len(p.PartialRefs)+len(p.OutdatedRefs) > 0
		if p.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED && !hasPartialWork && strings.HasSuffix(p.Reason, reason) {
			l = x.CloneLease(l)
			l.Previous = slices.Concat(l.Previous[:i], l.Previous[i+1:])
		}
	}
	return l
}

// attemptSinceReopening is the number of a lease's attempt, counted from the item's last reopening. It returns 0 if that
// number is simply l.Attempts.
func attemptSinceReopening(l *boardpb.Lease) uint32 {
	if l.GetEarlierAttempts() == 0 || l.EarlierAttempts >= l.Attempts {
		return 0
	}
	return l.Attempts - l.EarlierAttempts
}

// isUnconfirmed tells that a lease was granted to a waiting claim whose caller has not answered since.
func isUnconfirmed(l *boardpb.Lease) bool {
	return leaseinfo.IsUnconfirmed(l)
}

// refunded returns a copy of a held lease whose grant does not count, and so cannot be the last attempt.
func refunded(x *state.Txn, l *boardpb.Lease) *boardpb.Lease {
	l = x.CloneLease(l)
	l.Attempts--
	l.MaxAttempts = 0
	return l
}
