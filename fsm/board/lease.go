package board

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/attempts"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// constant: the operations on a lease that exists.
var (
	heartbeatOp = keyOp(operation[*boardpb.Heartbeat]{role: writers, surface: leaseSurface, flags: needsLoop, recall: recallRenewal, apply: Heartbeat,
		usesLevel3: func(o *boardpb.Heartbeat) bool { return state.IsPathLock(o.GetKey()) },
		check: func(o *boardpb.Heartbeat) *boardpb.Result {
			return firstBad(checkHeldKey(o.Key), checkDuration("extend_ms", o.ExtendMs))
		}})
	releaseOp = keyOp(operation[*boardpb.Release]{role: writers, surface: leaseSurface, flags: needsLoop, usesLevel2: (*boardpb.Release).GetRefund, apply: Release,
		usesLevel3: func(o *boardpb.Release) bool { return o.GetRetryAfterMs() != 0 || state.IsPathLock(o.GetKey()) },
		usesLevel5: releaseUsesLevel5, usesLevel6: releaseUsesLevel6,
		check: func(o *boardpb.Release) *boardpb.Result {
			return firstBad(checkHeldKey(o.Key), checkRetryAfter(o.RetryAfterMs), checkPause(o.PauseWorkerMs), checkDiskLimit(o),
				checkText("reason", o.Reason, state.MaxText))
		},
		recall: func(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
			if k.Outcome == boardpb.Outcome_OUTCOME_OK && !namesDiskLimit(x.Command().GetRelease()) {
				r.RetryAfterMs = x.Command().GetRelease().RetryAfterMs
			}
		}})
	completeOp = keyOp(operation[*boardpb.Complete]{role: writers, surface: leaseSurface, flags: needsLoop | says, check: checkComplete, apply: Complete,
		reach: func(o *boardpb.Complete) Reach {
			return Reach{Keys: withCited([]string{o.Key, cmp.Or(o.ResultsKey, o.Key)}, o)}
		},
		usesLevel2: func(o *boardpb.Complete) bool { return o.GetNext() != nil }, recall: recallComplete, usesLevel4: attaches[*boardpb.Complete],
		usesLevel3: func(o *boardpb.Complete) bool { return limitsAttempt(o.GetNext()) }, usesLevel5: attachesProgram[*boardpb.Complete]})
	failOp = keyOp(operation[*boardpb.Fail]{role: writers, surface: leaseSurface, flags: needsLoop | says, usesLevel2: (*boardpb.Fail).GetPark, apply: Fail,
		usesLevel6: failUsesLevel6,
		check: func(o *boardpb.Fail) *boardpb.Result {
			return firstBad(checkRetryAfter(o.RetryAfterMs), checkKey(o.Key), checkText("reason", o.Reason, state.MaxText), checkFailureKind(o.Kind),
				checkOptionalName("failed_wait", o.FailedWait))
		},
		recall: func(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
			if k.Field == fieldRetryFor {
				r.RetryAfterMs = int64(k.Got)
			} else if k.Outcome == boardpb.Outcome_OUTCOME_OK {
				r.RetryAfterMs = x.Command().GetFail().RetryAfterMs
			}
		}})
	reopenOp = keyOp(operation[*boardpb.Reopen]{role: queueAdmins, surface: leaseSurface, apply: Reopen,
		usesLevel2: func(o *boardpb.Reopen) bool { return o != nil && o.IfGeneration != nil }})
	unparkOp = keyOp(operation[*boardpb.Unpark]{surface: leaseSurface, apply: Unpark,
		role:       anyOf(boardpb.Role_ROLE_ORCHESTRATOR, boardpb.Role_ROLE_SUPERVISOR, boardpb.Role_ROLE_OPERATOR),
		usesLevel2: func(o *boardpb.Unpark) bool { return o != nil && (o.IfGeneration != nil || o.Delayed) }})
	forceReleaseOp = keyOp(operation[*boardpb.ForceRelease]{role: operators, surface: leaseSurface, flags: says, apply: ForceRelease,
		usesLevel2: func(o *boardpb.ForceRelease) bool { return o != nil && o.IfGeneration != nil },
		recall:     func(_ *state.Txn, k *boardpb.Kept, r *boardpb.Result) { r.Holder = k.Who },
		check: func(o *boardpb.ForceRelease) *boardpb.Result {
			return firstBad(checkKey(o.Key), checkText("reason", o.Reason, state.MaxText))
		}})
)

// claimNow grants a lease of one key, or answers who has it (SPEC LS-2, LS-3); or of several
// keys, all or none (LS-14).
func claimNow(x *state.Txn, o *boardpb.Claim) *boardpb.Result {
	if r := inTheWay(x, o); r != nil {
		return r
	}
	if len(o.Keys) == 0 {
		return take(x, x.Space(o.Key), o.Key, o)
	}
	out := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
	size := 0
	for _, key := range o.Keys {
		r := take(x, x.Space(key), key, o)
		if r.Outcome != boardpb.Outcome_OUTCOME_OK { // the loop, or the board, is full
			return r
		}
		size = spare(r, size)
		out.Results = append(out.Results, r)
	}
	return out
}

// inTheWay answers why a claim cannot be granted, or nil: what is in the way of its first key that
// cannot be had, and which others there is something in the way of. Of a claim that waits it is
// the first that no waiting helps against.
func inTheWay(x *state.Txn, o *boardpb.Claim) (first *boardpb.Result) {
	var blocked []string
	for _, key := range state.ClaimedKeys(o) {
		_, r := leasedSpace(x, key)
		if r == nil {
			r = obstacle(x, key, o.Takeover)
		}
		if r == nil {
			continue
		}
		blocked = append(blocked, key)
		if first == nil || o.WaitMs > 0 && passes(first) && !passes(r) {
			first = r
		}
	}
	if first == nil {
		if first = heldBack(x, state.ClaimedKeys(o)); first != nil {
			blocked = []string{first.Key}
		}
	}
	if first != nil && len(o.Keys) > 0 {
		first.InTheWay = blocked
	}
	return first
}

// obstacle answers why a key cannot be granted to the caller, or nil.
func obstacle(x *state.Txn, key string, takeover bool) *boardpb.Result {
	l := x.Lease(key)
	me := callerOf(x)
	anybodyAnswers := planted.Bug("M79") && l.GetQuestion() // the bug: a question goes to whoever names its key
	if l.Pending() && !l.MayGoTo(me.principal) && !anybodyAnswers {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: key, Generation: l.Generation, Field: boardpb.FieldAssigned, Holder: l.Assignee}
	}
	if l.Pending() && l.HasAttachments && !x.Command().TakesAttachments && !me.holds(l) {
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: key, Generation: l.Generation, Field: boardpb.FieldAssigned, Holder: newerWorkers}
	}
	switch l.Status() {
	case boardpb.ItemStatus_ITEM_STATUS_CANCELLED:
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: key, Generation: l.Generation, Field: boardpb.FieldCancelled, Reason: l.Reason}
	case boardpb.ItemStatus_ITEM_STATUS_HELD:
		if me.holds(l) || takeover && l.Owner == me.principal {
			return nil
		}
		return heldBy(x, l)
	case boardpb.ItemStatus_ITEM_STATUS_DONE:
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_DONE, Key: key, Holder: l.Owner, Generation: l.Generation, ResultRef: l.ResultRef}
	case boardpb.ItemStatus_ITEM_STATUS_PARKED:
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: key, Generation: l.Generation, Field: fieldParked, Reason: l.Reason,
			Attempts: parkedAfter(x, l)}
	case boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
		r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: key, Generation: l.Generation, Field: fieldBlocked,
			Got: uint64(l.Unmet), Missing: blockers(x, l, namedInText)}
		if l.Lineage.GetHeldUpBy() != "" {
			r.Reason = reasonHeldUp
		}
		return r
	case boardpb.ItemStatus_ITEM_STATUS_READY:
		if x.SeeksFeeder(key) { // a txn has just ended the last item that it comes after
			return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: key, Generation: l.Generation, Field: fieldBlocked}
		}
	case boardpb.ItemStatus_ITEM_STATUS_DELAYED:
		if left := state.DelayEnd(x.Cluster(), l) - x.T(); left > 0 { // a waiting claim may be served before the delay's own deadline has its turn
			return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_NOT_READY, Key: key, Generation: l.Generation,
				RetryAfterMs: left, Reason: l.Reason}
		}
	}
	return nil
}

// parkedAfter is the attempt after which an item was parked, or 0.
func parkedAfter(x *state.Txn, l *boardpb.Lease) uint32 {
	if l.GetState() != parked || parksOnlyAtLimit(x) {
		return 0
	}
	return l.Attempts
}

// take grants a key that nothing is in the way of: a live lease of the caller is renewed,
// one of another loop of its principal ends.
func take(x *state.Txn, space *state.Space, key string, o *boardpb.Claim) *boardpb.Result {
	l := x.Lease(key)
	if l.GetState() != held {
		return limitAttempts(x, grant(x, space, key, l, o.DurationMs), o)
	}
	if callerOf(x).holds(l) {
		if o.ConfirmMs > 0 && isUnconfirmed(l) && !secondWaiterConfirmsGrant(x) { // a second waiter of the loop may have died too
			r := granted(x, l)
			r.Renewed = true
			return r
		}
		next := renew(x, l, o.DurationMs)
		// It is worked on again: keepalives cover it once this answer is acknowledged.
		next.LetGo, next.GrantSeq = false, x.Command().Seq
		r := granted(x, next)
		r.Renewed = true
		return limitAttempts(x, r, o)
	}
	l = endLease(x, l, free, boardpb.EndedBy_ENDED_BY_TAKEOVER, "")
	emitEnd(x, boardpb.Kind_KIND_RELEASE, l, l.Previous[0])
	return limitAttempts(x, grant(x, space, key, l, o.DurationMs), o)
}

// spare leaves the value, the needs and the past of a grant out of an answer that would not hold them.
func spare(r *boardpb.Result, size int) int {
	more := len(r.Value)
	for _, p := range r.Previous {
		more += proto.Size(p)
	}
	for _, need := range r.Needs {
		more += proto.Size(need)
	}
	if size+more > state.MaxTxnValues {
		r.Value, r.ValueGone, r.Previous, r.Needs = nil, len(r.Value) > 0, nil, nil
		return size
	}
	return size + more
}

func heldBy(x *state.Txn, l *boardpb.Lease) *boardpb.Result {
	expires := EffectiveExpiry(l, x.Loop(l.Loop))
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_HELD, Key: l.Key, Holder: l.Owner, HolderLoop: l.Loop,
		Generation: l.Generation, ExpiresTMs: expires, ExpiresInMs: max(0, expires-x.T())}
}

// grant gives the next generation of a free key to the caller.
func grant(x *state.Txn, space *state.Space, key string, old *boardpb.Lease, duration *int64) *boardpb.Result {
	me := callerOf(x)
	loop := x.Loop(me.loop)
	if loop.GetHolds() >= state.MaxLeases {
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_LEASES, Key: key, Got: uint64(loop.GetHolds()), Limit: state.MaxLeases}
	}
	if old == nil && !makeRoom(x, key, state.LeaseBytes) {
		return fullBoard(x, key, state.LeaseBytes)
	}
	var next *boardpb.Lease
	if old != nil {
		next = x.CloneLease(old)
	} else {
		next = &boardpb.Lease{Key: key, Generation: x.FirstGeneration(key), Posted: x.Key(key).Live()}
	}
	ms := x.LeaseDefault(space)
	if duration != nil {
		ms = *duration
	}
	ev := x.NewEvent()
	ev.Kind, ev.Surface = boardpb.Kind_KIND_CLAIM, boardpb.Surface_SURFACE_LEASE
	_, lock := state.PhaseOf(key)
	if lock {
		ev.Kind, ev.Surface = boardpb.Kind_KIND_PHASE_LOCK, boardpb.Surface_SURFACE_PHASE
	} else if old.GetEndedBy() == boardpb.EndedBy_ENDED_BY_EXPIRED {
		ev.Kind, ev.PriorGeneration = boardpb.Kind_KIND_RECLAIM, old.Generation
		if len(old.Previous) > 0 {
			ev.Holder = old.Previous[0].Owner
		}
		x.Counters().Reclaims++
		x.Use(key, func(u *boardpb.Usage) { u.Reclaims++ })
	}
	reopened := next.EndedBy == boardpb.EndedBy_ENDED_BY_REOPENED
	next.State, next.Owner, next.Loop = held, me.principal, me.loop
	next.Generation = x.NextGeneration(key, next.Generation)
	next.AcquiredTMs, next.AcquiredWallMs, next.HeartbeatTMs = x.T(), x.Wall(), x.T()
	next.DurationMs, next.ExpiresTMs = ms, x.T()+ms
	next.GrantSeq = x.Command().Seq
	next.LetGo, next.FreeTMs, next.EndedBy, next.Reason, next.ResultRef = false, 0, boardpb.EndedBy_ENDED_BY_UNSPECIFIED, "", ""
	next.EndedTMs, next.EndedWallMs, next.FinishOnly = 0, 0, false
	// Whoever waited may have died meanwhile. Keepalives do not cover the grant until it claims the key again.
	if confirm := max(x.Command().GetClaim().GetConfirmMs(), x.Command().GetClaimNext().GetConfirmMs()); confirm > 0 && confirm < ms {
		next.ExpiresTMs, next.LetGo = x.T()+confirm, true
	}
	next.Attempts++
	startAttempt(x, next, reopened)
	next.Rev = x.Rev()
	x.PutLease(next)
	if !lock {
		x.CountGrant(key)
		x.Counters().Claims++
	}
	ev.Key, ev.Generation = next.Key, next.Generation
	x.Emit(ev)
	r := granted(x, next)
	// Only this answer says so. By the time of a renewal or a replay, the attempt may have stored some.
	r.NoSteps = next.Posted && !grantsOmitNoSteps(x) && x.LacksSteps(key)
	return r
}

func granted(x *state.Txn, l *boardpb.Lease) *boardpb.Result {
	expires := EffectiveExpiry(l, x.Loop(l.Loop))
	r := x.NewResult()
	*r = boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: l.Key, Generation: l.Generation, DurationMs: l.DurationMs,
		ExpiresTMs: expires, ExpiresInMs: expires - x.T(), Attempts: l.Attempts, Attempt: attemptSinceReopening(l), Previous: l.Previous}
	describeAttempt(x, r, l)
	if k := x.Key(l.Key); k.Live() {
		describeKey(x, r, k)
		if r.Field == fieldDeleted { // only its checkpoint or its earlier result was erased
			r.Field, r.Author, r.AuthorWallMs = "", "", 0
		}
		describeInputs(x, r, l)
	}
	return r
}

// emitEnd reports how a grant ended, and whose it was; an item that is parked with it is
// the orchestrator's to look at.
func emitEnd(x *state.Txn, kind boardpb.Kind, l *boardpb.Lease, p *boardpb.Previous) {
	surface := boardpb.Surface_SURFACE_LEASE
	if _, lock := state.PhaseOf(l.Key); lock {
		surface = boardpb.Surface_SURFACE_PHASE
		if kind == boardpb.Kind_KIND_RELEASE {
			kind = boardpb.Kind_KIND_PHASE_UNLOCK
		}
	} else if state.IsPathLock(l.Key) { // so that nobody who follows the queue takes it for an attempt
		kind, surface = boardpb.Kind_KIND_UNLOCK, boardpb.Surface_SURFACE_LOOP
	}
	x.Emit(&boardpb.Event{Kind: kind, Surface: surface, Key: l.Key, Generation: p.Generation,
		Holder: p.Owner, Cause: p.EndedBy})
	if l.State == parked {
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_PARK, Surface: boardpb.Surface_SURFACE_LEASE, Key: l.Key, Generation: p.Generation,
			Holder: p.Owner, Cause: p.EndedBy, Reason: lastAttempt(x, l, p.EndedBy), To: orchestratorRole})
	}
	if p.EndedBy == boardpb.EndedBy_ENDED_BY_EXPIRED || p.EndedBy == boardpb.EndedBy_ENDED_BY_TAKEOVER || p.EndedBy == boardpb.EndedBy_ENDED_BY_TIME_LIMIT {
		lastLease(x, p.Loop)
	}
}

// Heartbeat extends the caller's live lease. It takes no rev and no event (SPEC F-32).
func Heartbeat(x *state.Txn, o *boardpb.Heartbeat) *boardpb.Result {
	l, r := heldByCaller(x, o.Key, o.Generation)
	if r != nil {
		return r
	}
	next := renew(x, l, o.ExtendMs)
	r = granted(x, next)
	r.Value, r.Author, r.AuthorWallMs, r.Previous, r.Needs, r.Retried = nil, "", 0, nil, nil, nil // the caller has them
	r.HasAttachments, r.NeedsMarks, r.InputNotes = false, false, nil
	return r
}

// Release gives a key back; its generation stays.
func Release(x *state.Txn, o *boardpb.Release) *boardpb.Result {
	l, r := heldByCaller(x, o.Key, o.Generation)
	if r != nil {
		return r
	}
	if state.IsPathLock(o.Key) {
		return releaseLock(x, l, o.Refund)
	}
	if namesDiskLimit(o) {
		return leaveToOtherDisks(x, l, o)
	}
	if o.RetryAfterMs > 0 || o.PauseWorkerMs > 0 {
		return postpone(x, l, o)
	}
	if o.Refund && l.Attempts > 0 {
		l = refunded(x, l)
	} else if o.IgnoreClaimLimit {
		l = x.CloneLease(l)
		l.MaxAttempts = 0
	}
	l = endLease(x, l, free, boardpb.EndedBy_ENDED_BY_RELEASED, o.Reason)
	emitEnd(x, boardpb.Kind_KIND_RELEASE, l, l.Previous[0])
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation}
}

// Complete ends an item: its result and its state change in one commit (SPEC LS-8, LS-18).
func Complete(x *state.Txn, o *boardpb.Complete) *boardpb.Result {
	if _, r := leasedSpace(x, o.Key); r != nil {
		return r
	}
	if o.ResultsKey != "" {
		if r := resultsAllowed(x, o.ResultsKey); r != nil {
			return r
		}
	}
	l, r := fence(x, o.Key, o.Generation)
	if r != nil {
		return r
	}
	if v := x.ItemReview(o.Key); v.GetGeneration() == o.Generation {
		return offer(x, o, v)
	} else if v != nil {
		x.PutItemReview(&boardpb.ItemReview{Key: v.Key, Notes: v.Notes, Failed: v.Failed})
	}
	var out *boardpb.Result
	if resultOf(o) == nil {
		out = x.NewResult()
	} else if out = storeResult(x, o, false); out.Outcome != boardpb.Outcome_OUTCOME_OK {
		return out
	} else {
		l = x.Lease(o.Key)
	}
	*out = boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation, Version: out.Version, ResultRef: resultRef(x, o, out.Version)}
	to := done
	if x.Key(o.Key).Deleted() {
		to = free // its holder deleted the item: posting it again is new work
	}
	endLease(x, x.NoteCompletion(l, out.ResultRef), to, boardpb.EndedBy_ENDED_BY_COMPLETED, "").ResultRef = out.ResultRef // the staged copy
	x.Counters().Completes++
	x.Use(o.Key, func(u *boardpb.Usage) { state.Worked(u, x.T()-l.AcquiredTMs) })
	ev := x.NewEvent()
	*ev = boardpb.Event{Kind: boardpb.Kind_KIND_COMPLETE, Surface: boardpb.Surface_SURFACE_LEASE, Key: o.Key,
		Generation: o.Generation, Version: x.Key(o.Key).NewestVersion(), Cause: boardpb.EndedBy_ENDED_BY_COMPLETED, Holder: l.Owner}
	x.Emit(ev)
	return out
}

// resultRef names where the result of an item went; version 0 is no result.
func resultRef(x *state.Txn, o *boardpb.Complete, version uint64) string {
	if version == 0 {
		return ""
	}
	return x.ShortText(appendRef(make([]byte, 0, 96), cmp.Or(o.ResultsKey, o.Key), version))
}

// resultsAllowed: a result goes to an owned key of the caller.
func resultsAllowed(x *state.Txn, key string) *boardpb.Result {
	space, r := spaceOf(x, key)
	if r != nil {
		return r
	}
	if space.Mode != boardpb.Mode_MODE_OWNED {
		return wrongMode(space, key)
	}
	return ownerOnly(space, key, x.Command().Actor)
}

func storeResult(x *state.Txn, o *boardpb.Complete, checkOnly bool) *boardpb.Result {
	w := write{key: o.Key, generation: o.Generation, value: resultOf(o), files: o.Attachments, overwrite: true, always: true, cites: o.Cites, checkOnly: checkOnly}
	if x.Lease(o.Key).GetLineage().GetEvent() != boardpb.TriggerEvent_TRIGGER_EVENT_INVALIDATED { // a repair does not rest on what it repairs
		w.cause = x.OriginOf(o.Key).Cause
	}
	if o.ResultsKey != "" {
		w.key, w.generation, w.forClaim = o.ResultsKey, 0, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation}
	}
	return put(x, w)
}

// Fail gives an item back with a reason; it may be claimed again after a while.
func Fail(x *state.Txn, o *boardpb.Fail) *boardpb.Result {
	if _, r := leasedSpace(x, o.Key); r != nil {
		return r
	}
	l, r := fence(x, o.Key, o.Generation)
	if r != nil {
		return r
	}
	if o.FailedWait != "" {
		x.GiveUpAt(l, o.FailedWait)
	}
	retriesForATime := attempts.RetryForMs(x.Loop(l.Loop)) > 0
	r = &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation}
	r.RetryAfterMs = failLease(x, l, boardpb.EndedBy_ENDED_BY_FAILED, o)
	if retriesForATime { // a remembered answer keeps these two
		r.Field, r.Got = fieldRetryFor, uint64(r.RetryAfterMs)
	}
	return r
}

// ForceRelease fences a holder out: the generation rises and the key is free (SPEC LS-9).
func ForceRelease(x *state.Txn, o *boardpb.ForceRelease) *boardpb.Result {
	l, r := itemToRequeue(x, o.Key, boardpb.ItemStatus_ITEM_STATUS_HELD, o.IfGeneration)
	if r != nil {
		return r
	}
	next := x.CloneLease(endLease(x, l, free, boardpb.EndedBy_ENDED_BY_FORCED, o.Reason))
	next.Generation = x.NextGeneration(o.Key, next.Generation)
	x.PutLease(next)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_FORCE_RELEASE, Surface: boardpb.Surface_SURFACE_LEASE, Key: o.Key,
		Generation: next.Generation, PriorGeneration: l.Generation, Holder: l.Owner, Cause: boardpb.EndedBy_ENDED_BY_FORCED, Reason: o.Reason})
	lastLease(x, l.Loop)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: next.Generation, Holder: l.Owner}
}

func wrongState(l *boardpb.Lease) *boardpb.Result {
	if l.Cancelled {
		return WrongStatus(l)
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: StateName(l.State), Generation: l.Generation}
}
