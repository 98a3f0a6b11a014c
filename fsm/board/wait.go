package board

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// constant: the operations that claim, or end a wait.
var (
	claimOp = newOp(operation[*boardpb.Claim]{role: writers, surface: leaseSurface, flags: needsLoop, keys: state.ClaimedKeys, recall: recallClaim, apply: Claim,
		usesLevel2: func(o *boardpb.Claim) bool { return o.GetConfirmMs() != 0 },
		usesLevel3: func(o *boardpb.Claim) bool { return limitsAttempt(o) },
		reach:      func(o *boardpb.Claim) Reach { return Reach{Keys: state.ClaimedKeys(o)} },
		key: func(o *boardpb.Claim) string {
			if len(o.Keys) > 0 {
				return ""
			}
			return o.Key
		},
		checkWith: func(c *boardpb.Command, o *boardpb.Claim) *boardpb.Result {
			return firstBad(checkKeys(o), checkDuration("duration_ms", o.DurationMs), checkConfirm(o.ConfirmMs, o.WaitMs), checkWait(c, o.WaitMs, state.MaxWaitMs),
				checkTimeLimit(o.TimeLimitMs))
		}})
	claimNextOp = newOp(operation[*boardpb.ClaimNext]{role: writers, surface: leaseSurface, flags: needsLoop, recall: recallClaim, apply: ClaimNext,
		usesLevel2: func(o *boardpb.ClaimNext) bool { return o.GetConfirmMs() != 0 },
		usesLevel3: func(o *boardpb.ClaimNext) bool { return limitsAttempt(o) },
		reach:      func(o *boardpb.ClaimNext) Reach { return reachKeys(o.Pattern) },
		checkWith: func(c *boardpb.Command, o *boardpb.ClaimNext) *boardpb.Result {
			if _, why := state.ParsePattern(o.Pattern); why != "" {
				return badPattern(o.Pattern, why)
			}
			return firstBad(checkDuration("duration_ms", o.DurationMs), checkWait(c, o.WaitMs, state.MaxWaitMs), checkConfirm(o.ConfirmMs, o.WaitMs),
				checkTimeLimit(o.TimeLimitMs))
		}})
	waitCancelOp = newOp(operation[*boardpb.WaitCancel]{role: writers, flags: needsLoop, reach: noKeys[*boardpb.WaitCancel], apply: WaitCancel,
		recall: func(_ *state.Txn, k *boardpb.Kept, r *boardpb.Result) { r.Holder, r.Results = k.Who, keptGrants(k) },
		check: func(o *boardpb.WaitCancel) *boardpb.Result {
			if (o.Seq > 0) == (o.IdempotencyKey != "") {
				return bad("seq", "either the seq or the idempotency key of a claim that waits")
			}
			return nil
		}})
)

// Claim grants leases of keys, or answers what is in the way. With a wait it stays, as a record of
// the board, until that is gone or its time is up (SPEC LS-16).
func Claim(x *state.Txn, o *boardpb.Claim) *boardpb.Result {
	r := claimNow(x, o)
	if o.WaitMs == 0 || !passes(r) {
		return r
	}
	return enqueue(x, &boardpb.Wait{Claim: o}, o.WaitMs, r)
}

// ClaimNext is Claim for the next item of a queue.
func ClaimNext(x *state.Txn, o *boardpb.ClaimNext) *boardpb.Result {
	r := nextNow(x, o)
	if o.WaitMs == 0 || !passes(r) {
		return r
	}
	return enqueue(x, &boardpb.Wait{Next: o}, o.WaitMs, r)
}

// enqueue lets a claim wait; r is what it would have been answered.
func enqueue(x *state.Txn, w *boardpb.Wait, waitMs int64, r *boardpb.Result) *boardpb.Result {
	c := x.Command()
	board, own := x.WaitCount(c.Loop)
	switch {
	case own >= state.MaxWaits:
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_WAITS, Field: "loop", Got: uint64(own), Limit: state.MaxWaits}
	case board >= state.MaxBoardWaits:
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_WAITS, Field: "board", Got: uint64(board), Limit: state.MaxBoardWaits}
	}
	w.Principal, w.ActingFor, w.Credential = c.Actor.GetPrincipal(), c.Actor.GetActingFor(), c.Actor.GetCredential()
	w.Loop, w.Seq, w.IdempotencyKey, w.CallId = c.Loop, c.Seq, c.IdempotencyKey, c.CallId
	w.UntilTMs, w.TMs, w.WallMs = x.T()+waitMs, x.T(), x.Wall()
	w.TakesAttachments = c.TakesAttachments
	x.PutWait(w)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_PENDING, Key: r.Key, Holder: r.Holder,
		ExpiresTMs: r.ExpiresTMs, ExpiresInMs: r.ExpiresInMs}
}

// passes tells whether what is in the way of a claim may go by itself.
func passes(r *boardpb.Result) bool {
	switch r.Outcome {
	case boardpb.Outcome_OUTCOME_HELD:
		return true
	case boardpb.Outcome_OUTCOME_NOT_READY:
		return r.RetryAfterMs > 0 || r.Field == fieldBlocked || isHeldBack(r) // not parked, cancelled or assigned
	case boardpb.Outcome_OUTCOME_TIMEOUT:
		return r.Next == 0 && !r.PassedOver() // the whole queue was seen
	}
	return false
}

// command is the claim that a wait is of, as its loop sent it.
func command(x *state.Txn, w *boardpb.Wait) *boardpb.Command {
	c := &boardpb.Command{Board: x.BoardName(), Actor: &boardpb.Actor{Principal: w.Principal, ActingFor: w.ActingFor}, Loop: w.Loop,
		Seq: w.Seq, IdempotencyKey: w.IdempotencyKey, CallId: w.CallId, TakesAttachments: w.TakesAttachments}
	switch {
	case w.Next != nil:
		c.Op = &boardpb.Command_ClaimNext{ClaimNext: w.Next}
	case w.Files != nil:
		c.Op = &boardpb.Command_FileWait{FileWait: w.Files}
	case w.Lock != nil:
		c.Op = &boardpb.Command_LockPaths{LockPaths: w.Lock}
	default:
		c.Op = &boardpb.Command_Claim{Claim: w.Claim}
	}
	return c
}

// conclude ends a wait with an answer, which takes the place of "pending" among those that are
// remembered. It runs as the command of the wait.
func conclude(x *state.Txn, w *boardpb.Wait, r *boardpb.Result) {
	c := x.Command()
	r.Rev, r.TMs, r.WallMs = x.PendingRev(), x.T(), x.Wall()
	if k := remembered(x, c); k != nil {
		var hash [16]byte
		copy(hash[:], k.BodyHash) // which a file may have brought, of any length
		Remember(x, r, hash)
	}
	if r.Ended = x.Loop(c.Loop).GetUntold(); c.Seq == 0 {
		r.Ended = notToldYet(r.Ended)
	}
	x.EndWait(w, Explain(r))
}

// WaitForNews lets the calling loop wait until Conclude, as long as the board allows at most.
func WaitForNews(x *state.Txn, o *boardpb.FileWait) *boardpb.Result {
	return enqueue(x, &boardpb.Wait{Files: o}, min(o.WaitMs, state.FileLimitsOf(x.Settings()).WaitMs), &boardpb.Result{})
}

// Conclude ends a wait with its answer.
func Conclude(x *state.Txn, w *boardpb.Wait, r *boardpb.Result) {
	x.As(command(x, w), func() {
		if refused := refusedSince(x, w); refused != nil {
			conclude(x, w, refused)
			return
		}
		if w.Files != nil {
			Waited(x, r, x.T()-w.TMs)
		}
		conclude(x, w, r)
	})
}

// Waited notes what a member waited for, and for how long (SPEC SM-46, SM-48).
func Waited(x *state.Txn, r *boardpb.Result, ms int64) {
	if m := x.MemberFor(Caller(x)); m != nil {
		m.Waits, m.WaitMs = m.Waits+1, m.WaitMs+ms
		x.PutMember(m)
	}
	EmitFile(x, &boardpb.Event{Kind: boardpb.Kind_KIND_WAITED, Reason: fmt.Sprintf("%s, %d s", r.Field, (ms+500)/1000)})
}

// CountIdle keeps for how long members were idle (SPEC SM-48): each of their loops waits itself, and
// one of them for news. A loop that is blocked on a nested one is at work, whatever that one does.
func CountIdle(x *state.Txn) {
	if !x.NewsAwaited() || !x.ChangesWork() {
		return
	}
	waits, idle := map[string]bool{}, map[string]bool{}
	for _, w := range x.WaitsOf("") {
		waits[w.Loop] = true
		if w.Files != nil {
			idle[state.Principal(command(x, w).Actor)] = true
		}
	}
	atWork := x.AtWork(waits)
	x.Members(func(m *boardpb.Member) {
		if m.Idle == (idle[m.Name] && !atWork(m.Name)) {
			return
		}
		next := state.CloneMember(m)
		if next.Idle = !m.Idle; m.Idle {
			next.IdleMs += x.T() - m.IdleTMs
		}
		next.IdleTMs = x.T()
		x.PutMember(next)
	})
}

// Why a wait for news is over: the field of its Result.
const (
	WokenStopping = "stopping"
	WokenTimeout  = "timeout"
)

// WaitCancel ends a wait of the calling loop, or answers what it came to.
func WaitCancel(x *state.Txn, o *boardpb.WaitCancel) *boardpb.Result {
	c := x.Command()
	claim := &boardpb.Command{Actor: c.Actor, Loop: c.Loop, Seq: o.Seq, IdempotencyKey: o.IdempotencyKey}
	if w := x.WaitByID(state.WaitID(state.Requester(c.Actor), c.Loop, o.Seq, o.IdempotencyKey)); w != nil && w.Loop == c.Loop {
		x.As(command(x, w), func() { conclude(x, w, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CANCELLED}) })
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CANCELLED}
	}
	k := remembered(x, claim)
	if k == nil {
		return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: "wait"}
	}
	return &boardpb.Result{Outcome: k.Outcome, Code: k.Code, Key: k.Key, Generation: k.Generation, Version: k.Version, Holder: k.Who,
		Results: keptGrants(k)}
}

// keptGrants are the generations that a claim of several keys was granted.
func keptGrants(k *boardpb.Kept) (grants []*boardpb.Result) {
	if k.Outcome == boardpb.Outcome_OUTCOME_OK && k.Field == "" { // a wait for news grants nothing, and its numbers are of files
		for _, generation := range k.Numbers {
			grants = append(grants, &boardpb.Result{Outcome: k.Outcome, Generation: generation})
		}
	}
	return grants
}
