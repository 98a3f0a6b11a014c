package board

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"raftboard/fsm/attempts"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

const (
	held   = boardpb.LeaseState_LEASE_STATE_HELD
	free   = boardpb.LeaseState_LEASE_STATE_FREE
	parked = boardpb.LeaseState_LEASE_STATE_PARKED
	done   = boardpb.LeaseState_LEASE_STATE_DONE
)

// EffectiveExpiry is when a held lease ends in board time: its own expiry, or what the
// keepalive of its loop reaches, if that one covered it (SPEC F-13): the grant had been
// acknowledged when the keepalive was sent, and the work has not been let go.
func EffectiveExpiry(l *boardpb.Lease, loop *boardpb.Loop) int64 {
	if !isKeptAlive(l, loop) {
		return l.ExpiresTMs
	}
	return max(l.ExpiresTMs, loop.RenewedTMs+l.DurationMs)
}

// isKeptAlive tells whether the last keepalive of a loop, which may be nil, has renewed a lease.
func isKeptAlive(l *boardpb.Lease, loop *boardpb.Loop) bool {
	if loop == nil || loop.RenewedTMs == 0 || l.LetGo {
		return false
	}
	return l.GrantSeq == 0 || l.GrantSeq < loop.RenewedFloor
}

// caller is whom a command is from, as far as leases care.
type caller struct{ principal, loop string }

func callerOf(x *state.Txn) caller {
	c := x.Command()
	return caller{state.Principal(c.Actor), c.Loop}
}

func (c caller) holds(l *boardpb.Lease) bool {
	return l.State == held && l.Owner == c.principal && l.Loop == c.loop
}

// spaceOf returns the namespace of a key, or the refusal.
func spaceOf(x *state.Txn, key string) (*state.Space, *boardpb.Result) {
	if space := x.Space(key); space != nil {
		return space, nil
	}
	return nil, &boardpb.Result{Code: boardpb.Code_CODE_UNDECLARED_NAMESPACE, Key: key}
}

func wrongMode(space *state.Space, key string) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_MODE, Key: key, Namespace: space.Pattern.String(), Field: ModeName(space.Mode)}
}

func leasedSpace(x *state.Txn, key string) (*state.Space, *boardpb.Result) {
	space, r := spaceOf(x, key)
	if r == nil && space.Mode != boardpb.Mode_MODE_LEASED {
		return nil, wrongMode(space, key)
	}
	return space, r
}

// fence is the one check of a generation (SPEC LS-5, LS-6): the record decides, never an
// entry. What the command names was expired before, if due, so a held lease is a live one.
func fence(x *state.Txn, key string, generation uint64) (*boardpb.Lease, *boardpb.Result) {
	l := x.Lease(key)
	current := x.FirstGeneration(key)
	if l != nil {
		current = l.Generation
	}
	refuse := func(code boardpb.Code) (*boardpb.Lease, *boardpb.Result) {
		r := &boardpb.Result{Code: code, Key: key, YourGeneration: generation, Generation: current}
		if l != nil {
			r.Holder = l.Owner
		}
		describeLostLease(x, r)
		return nil, r
	}
	switch {
	case generation == 0:
		return refuse(boardpb.Code_CODE_NO_LEASE)
	case planted.Bug("M1") && l.GetState() == held: // the generation is not checked
		return l, nil
	case generation > current:
		_, r := refuse(boardpb.Code_CODE_BAD_REQUEST)
		r.Field = fieldGeneration
		return nil, r
	case generation < current || l == nil:
		return refuse(boardpb.Code_CODE_STALE_LEASE)
	case l.State == held && callerOf(x).holds(l):
		return l, nil
	case l.State == held:
		return refuse(boardpb.Code_CODE_NOT_HOLDER)
	case l.State == free && l.EndedBy == boardpb.EndedBy_ENDED_BY_EXPIRED:
		return refuse(boardpb.Code_CODE_LEASE_EXPIRED)
	}
	return refuse(boardpb.Code_CODE_NO_LEASE)
}

// OtherFence is SPEC X-4: a write anywhere, conditional on a live lease of the caller.
func OtherFence(x *state.Txn, ref *boardpb.LeaseRef) *boardpb.Result {
	if ref == nil {
		return nil
	}
	if _, r := leasedSpace(x, ref.Key); r != nil {
		return r
	}
	_, r := fence(x, ref.Key, ref.Generation)
	return r
}

// renew extends a live lease by its own duration, or by the given one, and never shortens it.
func renew(x *state.Txn, l *boardpb.Lease, extend *int64) *boardpb.Lease {
	next := x.CloneLease(l)
	by := l.DurationMs
	if extend != nil {
		by = *extend
	}
	next.ExpiresTMs = max(EffectiveExpiry(l, x.Loop(l.Loop)), x.T()+by)
	next.HeartbeatTMs = x.T()
	x.PutLease(next)
	return next
}

// endLease ends a live lease: the item is free again unless state says otherwise, the
// next claimant finds what this one left, and a holder who did not end it is told.
func endLease(x *state.Txn, l *boardpb.Lease, to boardpb.LeaseState, cause boardpb.EndedBy, reason string) *boardpb.Lease {
	if cause == boardpb.EndedBy_ENDED_BY_LOOP_CLOSED && isUnconfirmed(l) && !closeCountsUnconfirmedGrants(x) {
		l = refunded(x, l) // nobody has tried the item
	}
	hasFailed, failedTooOften := leaseinfo.IsFailure(cause), false
	if lostBetweenJobs(x, l, cause) {
		l = refunded(x, l)
	} else if crash := crashOf(x, l, cause); crash != "" {
		l, reason, hasFailed = withCrash(x, l), crash, true
	}
	if hasFailed && !isRefundedCopy(x, l) {
		l, failedTooOften = attempts.CountFailure(x, l)
	}
	noteEnding(x, l, to, cause)
	next := x.CloneLease(l)
	next.State, next.EndedBy, next.Reason = to, cause, reason
	switch {
	case x.Key(l.Key).Deleted():
		next.Attempts = 0 // the item is gone: what is posted under its key next is new work
	case cause == boardpb.EndedBy_ENDED_BY_CANCELLED:
		next.Cancelled = to == parked // Redo cancels only the attempt
	case to == parked, failedTooOften, to == free && exhausted(x, l, cause):
		next.State, next.Reason = parked, parkReason(x, l, cause, reason)
		x.Counters().Parks++
	}
	next.EndedTMs, next.EndedWallMs, next.Rev = x.T(), x.Wall(), x.Rev()
	next.FinishedOn, next.FinishOnly = finishedOn(x, l, cause), false
	next.FreeTMs, next.LetGo, next.MaxAttempts, next.TimeLimitMs = 0, false, 0, 0
	addAttempt(x, l, next, cause, reason)
	next.PartialRefs, next.PartialOmitted = nil, 0
	if planted.Bug("M31") && x.Key(l.Key).Deleted() { // the bug: with the item goes its number
		next.Generation = 0
	}
	if to != done {
		next.Owner, next.Loop = "", ""
	} else {
		next.Retried = nil
	}
	x.PutLease(next)
	lost := false
	switch cause {
	case boardpb.EndedBy_ENDED_BY_EXPIRED, boardpb.EndedBy_ENDED_BY_TAKEOVER, boardpb.EndedBy_ENDED_BY_FORCED,
		boardpb.EndedBy_ENDED_BY_EXECUTION, boardpb.EndedBy_ENDED_BY_CANCELLED, boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		lost = true
		tell(x, l, cause)
	}
	if state.IsPathLock(l.Key) {
		x.DropLock(l.Key)
	} else if !planted.Bug("M56") || cause != boardpb.EndedBy_ENDED_BY_CANCELLED {
		endLocksFor(x, l, lost)
	}
	return next
}

// isRefundedCopy tells whether l is a copy that refunded has made of the stored lease.
func isRefundedCopy(x *state.Txn, l *boardpb.Lease) bool { return l.Attempts < x.Lease(l.Key).Attempts }

// exhausted tells whether an item that is given back was granted as often as its namespace or its claim
// allows (SPEC LS-17). An operator's force_release and a takeover give nothing back.
func exhausted(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy) bool {
	switch cause {
	case boardpb.EndedBy_ENDED_BY_EXPIRED, boardpb.EndedBy_ENDED_BY_FAILED,
		boardpb.EndedBy_ENDED_BY_RELEASED, boardpb.EndedBy_ENDED_BY_LOOP_CLOSED, boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		ofNamespace := uint32(0)
		if space := x.Space(l.Key); space != nil {
			ofNamespace = space.MaxAttempts
		}
		return leaseinfo.AttemptsLeft(l, l.MaxAttempts, ofNamespace) == 0
	}
	return false
}

// parkReason says how often an item was tried and how the last attempt ended; what its
// worker said of that comes behind it, so it is shown as what a worker wrote.
func parkReason(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy, said string) string {
	return Because(lastAttempt(x, l, cause), said)
}

// lastAttempt is the part of it that the board itself says.
func lastAttempt(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy) string {
	number := cmp.Or(attemptSinceReopening(l), l.Attempts) // as the job and its log count them
	if parkReasonCountsAllAttempts(x) {
		number = l.Attempts
	}
	return fmt.Sprintf("attempt %d ended: %s", number, endName(cause))
}

// lastLease ends a loop that was kept only by the lease that others, or time, just ended.
// It comes after the event of the lease, which is its cause.
func lastLease(x *state.Txn, loop string) {
	if l := x.Loop(loop); l != nil && l.State == inactive && l.Holds == 0 {
		endLoop(x, l, "silent")
	}
}

// tell leaves a note for the loop that lost a lease (SPEC LS-20).
func tell(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy) {
	old := x.Loop(l.Loop)
	if old == nil {
		return
	}
	loop := state.CloneLoop(old)
	ending := &boardpb.Ended{Key: l.Key, Generation: l.Generation, Cause: cause, TMs: x.T(), WallMs: x.Wall()}
	if !endingsLackRev(x) {
		ending.Rev = x.Rev()
	}
	loop.Untold = append(slices.Clone(loop.Untold), ending)
	most := state.MaxLeases // a loop may lose all its leases at once, and must hear of each
	if loopsHearFewEndings(x) {
		most = state.MaxUntold
	}
	loop.Untold = loop.Untold[max(0, len(loop.Untold)-most):]
	x.PutLoop(loop)
}

// checkPartial refuses a for_claim that names a grant the caller never had.
func checkPartial(x *state.Txn, ref *boardpb.LeaseRef) *boardpb.Result {
	if ref == nil {
		return nil
	}
	if _, r := leasedSpace(x, ref.Key); r != nil {
		return r
	}
	l := x.Lease(ref.Key)
	if isOfRemovedItem(x, ref) {
		_, r := fence(x, ref.Key, ref.Generation)
		return r
	}
	if l == nil || ref.Generation > l.Generation {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Key: ref.Key, Field: fieldGeneration,
			YourGeneration: ref.Generation, Generation: l.GetGeneration()}
	}
	owner := ""
	if l.Generation == ref.Generation && l.State == held {
		owner = l.Owner
	}
	for _, p := range l.Previous {
		if p.Generation == ref.Generation {
			owner = p.Owner
		}
	}
	forced := owner == "" && ref.Generation == l.Generation // a force_release takes one that is nobody's
	if me := callerOf(x).principal; forced || owner != "" && owner != me {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_HOLDER, Key: ref.Key, YourGeneration: ref.Generation,
			Generation: l.Generation, Holder: owner}
	}
	// The attempt was at an earlier item under this key, which may have been erased.
	if !mayHaveMadeAttempt(l, ref.Generation) && !removedItemsTakeLateWork(x) {
		_, r := fence(x, ref.Key, ref.Generation)
		return r
	}
	return nil
}

// refOf names one version of a key.
func refOf(key string, version uint64) string {
	return string(appendRef(make([]byte, 0, 96), key, version))
}

func appendRef(b []byte, key string, version uint64) []byte {
	return strconv.AppendUint(append(append(b, key...), '@'), version, 10)
}
