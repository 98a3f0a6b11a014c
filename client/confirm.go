package client

import (
	"context"
	"errors"
	"time"

	boardpb "raftboard/fsm/pb"
)

// confirmWithin is how long the grant to a waiting claim lasts until the client confirms it. If the
// program has died in its wait, the item is free again after that time, and has used no attempt.
const confirmWithin = 5 * time.Second

// waitOnBoard stands in the board's line, and confirms what it is granted.
func (l *Loop) waitOnBoard(ctx, work context.Context, cmd *boardpb.Command, wait time.Duration) (answer, error) {
	waits := waiting(cmd, wait)
	if op := waits.GetClaimNext(); op != nil {
		op.ConfirmMs = confirmMs(op.GetDurationMs())
	} else {
		waits.GetClaim().ConfirmMs = confirmMs(waits.GetClaim().GetDurationMs())
	}
	ans, err := l.await(ctx, waits, false)
	switch code := ans.result.GetCode(); {
	case err != nil:
	case code == boardpb.Code_CODE_NOT_ACTIVE, code == boardpb.Code_CODE_REQUEST_ID_REUSED:
		// At feature level 1 every grant lasts its whole duration. A caller's own key may have been used in that way before.
		ans, _, err = l.search(ctx, work, waiting(cmd, wait))
	case ans.result.Outcome == boardpb.Outcome_OUTCOME_OK:
		return l.confirm(WithIdempotencyKey(ctx, ""), work, cmd, ans.result)
	}
	return ans, err
}

// confirmMs stays below the lease's duration, because the board refunds only a grant that ends early.
func confirmMs(durationMs int64) int64 {
	if durationMs <= 0 {
		return confirmWithin.Milliseconds()
	}
	return min((durationMs+1)/2, confirmWithin.Milliseconds())
}

// confirm claims the granted keys again, which gives them their whole duration and lets keepalives renew
// them. Only then are there Leases. If a grant has lapsed, confirm keeps nothing and answers with a refusal.
func (l *Loop) confirm(ctx, work context.Context, cmd *boardpb.Command, res *boardpb.Result) (answer, error) {
	offered := granted(cmd, res)
	first := offered[0]
	if res.Replayed { // the lease may have ended long ago, and a claim would take the key anew
		beat := &boardpb.Heartbeat{Key: first.key, Generation: first.res.Generation}
		ans, err := l.submit(ctx, work, &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: beat}})
		if err == nil && lapsed(ans.result) {
			l.giveBackUnused(offered[1:])
			return ans, nil
		}
	}
	op := &boardpb.Claim{Keys: cmd.GetClaim().GetKeys()}
	if len(op.Keys) == 0 {
		op.Key = first.key
	}
	again := &boardpb.Command{Op: &boardpb.Command_Claim{Claim: op}}
	ans, err := l.await(ctx, again, true)
	if err != nil {
		return ans, err
	}
	kept := granted(again, ans.result)
	same := len(kept) == len(offered)
	for i := range kept {
		same = same && kept[i].res.Generation == offered[i].res.Generation
	}
	if !same {
		l.giveBackUnused(append(kept, offered...))
		if ans.result.Code == boardpb.Code_CODE_UNSPECIFIED {
			ans.result = &boardpb.Result{Code: boardpb.Code_CODE_LEASE_EXPIRED, Key: first.key, Rev: ans.result.Rev,
				Message: "the grant of " + first.key + " ended before this client could confirm it", Hint: "claim again"}
		}
		return ans, nil
	}
	// To the caller, this is the grant and no renewal.
	ans.result.Rev, ans.result.Replayed, ans.result.Renewed = res.Rev, res.Replayed, res.Renewed
	for i := range kept {
		kept[i].res.Renewed = offered[i].res.Renewed
	}
	ans.leases = l.adopt(work, again, ans)
	return ans, nil
}

// lapsed tells a refusal which says that a lease has ended while its loop lives.
func lapsed(res *boardpb.Result) bool {
	_, err := refusal(res)
	_, over := overBy(err)
	return over && !errors.Is(err, ErrLoopEnded)
}

// giveBackUnused gives back the grants that the loop did not hold before and that no caller has got.
func (l *Loop) giveBackUnused(grants []grant) {
	for _, g := range grants {
		if !g.res.Renewed && l.Held(g.key, g.res.Generation) == nil {
			l.giveBack(g.key, g.res.Generation)
		}
	}
}
