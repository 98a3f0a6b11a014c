package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
)

// A claim that waits on the board may be granted long after its program has died. So such a grant is only an offer, which
// lasts a few seconds. The client confirms it with a second claim of the same key, and only then makes a Lease.

// confirmWithin is how long the grant to a waiting claim lasts until the client confirms it. If the
// program has died in its wait, the item is free again after that time, and has used no attempt.
const confirmWithin = 5 * time.Second

// waitOnBoard sends a claim that waits on the board, and confirms what it is granted. ctx bounds the call, and the end of work
// lets go of the leases that it returns.
func (l *Loop) waitOnBoard(ctx, work context.Context, cmd *boardpb.Command, wait time.Duration) (answer, error) {
	waits := waiting(cmd, wait)
	if op := waits.GetClaimNext(); op != nil {
		op.ConfirmMs = confirmMs(op.GetDurationMs())
	} else {
		waits.GetClaim().ConfirmMs = confirmMs(waits.GetClaim().GetDurationMs())
	}
	offering := ctx
	// The offer need not carry the items' values, because the confirmation brings them. But a retry under the caller's own
	// idempotency key may skip the confirmation, so the values are asked for then.
	if stringFrom(ctx, identityKey) == "" {
		offering = withoutValues(ctx, waits)
	}
	const timed = false   // only the answer to the confirmation must tell when the lease ends
	const recalled = true // if no answer comes, a later repeat of the claim gets a remembered one
	ans, err := l.await(offering, waits, timed, func(g grant) bool { return l.mayBeInUse(cmd, g, recalled) })
	if err == nil && ans.result.Outcome == boardpb.Outcome_OUTCOME_OK {
		return l.confirm(ctx, work, waits, ans)
	}
	return ans, err
}

// confirmMs is how long an offer lasts for a lease of durationMs. It stays below that duration, because the board refunds the
// attempt only if a grant ends early.
func confirmMs(durationMs int64) int64 {
	if durationMs <= 0 {
		return confirmWithin.Milliseconds()
	}
	return min((durationMs+1)/2, confirmWithin.Milliseconds())
}

// confirm claims the granted keys again, which gives them their whole duration and lets keepalives renew
// them. Only then are there Leases. If a grant has lapsed, confirm gives back the others and answers with a refusal.
func (l *Loop) confirm(ctx, work context.Context, cmd *boardpb.Command, offer answer) (answer, error) {
	res := offer.result
	ownKey := stringFrom(ctx, identityKey) != "" // the caller has given an idempotency key
	ctx = WithIdempotencyKey(ctx, "")            // that key belongs to the waiting claim, and not to the commands below
	offered := granted(cmd, res)
	// inUse tells whether a grant must not be given back. The answer to the confirming claim marks every offered grant as a renewal,
	// so such a grant is judged by the offer instead.
	inUse := func(g grant) bool {
		if i := slices.IndexFunc(offered, g.same); i >= 0 {
			return l.mayBeInUse(cmd, offered[i], res.Replayed)
		}
		return l.mayBeInUse(cmd, g, false)
	}
	refuse := func(confirmed []grant) (answer, error) {
		select {
		case <-l.giveBackLater(append(confirmed, offered...), inUse):
		case <-ctx.Done():
		}
		return answer{result: &boardpb.Result{Code: boardpb.Code_CODE_LEASE_EXPIRED, Key: offered[0].key, Rev: res.Rev,
			Message: "the grant of " + offered[0].key + " ended before this client could confirm it", Hint: "claim again"}}, nil
	}

	over, err := l.overSince(ctx, res, offered)
	switch {
	case err != nil:
		l.giveBackLater(offered, inUse)
		return answer{}, err
	// A retry under the caller's idempotency key gets the first answer, however old it is. So the caller gets the leases, and those
	// that have ended are marked as lost.
	case len(over) > 0 && ownKey:
		offer.leases = l.adopt(work, cmd, offer)
		for _, i := range over {
			lease := offer.leases[i]
			lease.lose(boardpb.EndedBy_ENDED_BY_UNSPECIFIED, 0, false)
			// The lease's own timer may have begun to end the lease first. The caller must not see the lease before that has
			// finished.
			<-lease.Context().Done()
			if errors.Is(context.Cause(lease.Context()), ErrLost) {
				<-lease.Lost()
			}
		}
		return offer, nil
	case len(over) > 0:
		return refuse(nil)
	}

	again := confirmation(cmd, offered[0].key)
	leave, err := l.gate.enter(ctx, claiming, claimedKeys(again)...)
	if err != nil {
		l.giveBackLater(offered, inUse)
		return answer{}, err
	}
	leave = sync.OnceFunc(leave)
	defer leave()
	const timed = true // this answer must tell when the lease ends
	ans, err := l.await(ctx, again, timed, inUse)
	refused := ans.result.GetCode() != boardpb.Code_CODE_UNSPECIFIED
	// After a refusal or ErrNotDone, the offer is certainly not confirmed, so it is given back here. ErrNotDone comes, for example,
	// when ctx has ended. After any other error, await gives the offer back itself.
	if refused || errors.Is(err, ErrNotDone) {
		l.giveBackLater(offered, inUse)
	}
	if refused || err != nil {
		return ans, err
	}
	confirmed := granted(again, ans.result)
	if !slices.EqualFunc(confirmed, offered, grant.same) {
		// refuse waits for the releases, which cannot pass the gate while this claim is inside.
		leave()
		return refuse(confirmed)
	}
	// To the caller, this is the grant and no renewal.
	ans.result.Rev, ans.result.Replayed, ans.result.Renewed = res.Rev, res.Replayed, res.Renewed
	for i := range confirmed {
		confirmed[i].res.Renewed = offered[i].res.Renewed
	}
	ans.leases = l.adopt(work, again, ans)
	return ans, nil
}

// confirmation builds the claim that confirms an offer. It repeats the duration and limits of cmd, because the offer may have been
// made to an earlier waiting claim of the same loop, which asked for others.
func confirmation(cmd *boardpb.Command, key string) *boardpb.Command {
	op := &boardpb.Claim{Key: key}
	if next := cmd.GetClaimNext(); next != nil {
		op.DurationMs, op.MaxAttempts, op.TimeLimitMs = next.DurationMs, next.MaxAttempts, next.TimeLimitMs
	} else {
		asked := cmd.GetClaim()
		op.Key, op.Keys = asked.Key, asked.Keys
		op.DurationMs, op.MaxAttempts, op.TimeLimitMs = asked.DurationMs, asked.MaxAttempts, asked.TimeLimitMs
	}
	return &boardpb.Command{Op: &boardpb.Command_Claim{Claim: op}}
}

// overSince returns the indexes of the grants that have ended since a replayed answer was first given. They must not be confirmed,
// because the confirming claim would take their keys anew.
func (l *Loop) overSince(ctx context.Context, res *boardpb.Result, offered []grant) (over []int, err error) {
	if !res.Replayed {
		return nil, nil
	}
	if len(res.Results) > 0 { // a replay for several keys gives an expiry only for the leases that live
		for i, g := range offered {
			if g.res.ExpiresTMs == 0 {
				over = append(over, i)
			}
		}
		return over, nil
	}
	// A heartbeat finds out whether the one grant still stands. It asks for only 1 ms and so extends nothing: the grant still lapses
	// if no confirmation follows.
	beat := &boardpb.Heartbeat{Key: offered[0].key, Generation: res.Generation, ExtendMs: new(int64(1))}
	ans, err := l.submit(ctx, ctx, &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: beat}})
	if err == nil && (lapsed(ans.result) || ans.result.Code == boardpb.Code_CODE_LOOP_ENDED) {
		return []int{0}, nil
	}
	return nil, err
}

// lapsed tells whether a refusal says that a lease has ended, although its loop lives.
func lapsed(res *boardpb.Result) bool {
	_, err := refusal(res)
	_, over := overBy(err)
	return over && !errors.Is(err, ErrLoopEnded)
}

// mayBeInUse tells whether somebody may work under a grant of cmd, so that it must not be given back.
// The parameter recalled means that the board has repeated a remembered answer. For several keys, such an answer does not say which
// of them the loop held before. An attached Loop, which another process opened, cannot know that either. So all of them count as in
// use, and the new grants among them expire unconfirmed.
func (l *Loop) mayBeInUse(cmd *boardpb.Command, g grant, recalled bool) bool {
	if g.res.Renewed || l.Held(g.key, g.res.Generation) != nil {
		return true
	}
	return recalled && l.attached && len(cmd.GetClaim().GetKeys()) > 1
}
