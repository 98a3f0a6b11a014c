package lease

import (
	"context"
	"errors"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/transport/inprocess"
	wirepb "raftboard/transport/pb"
)

// Grant is a lease that the caller holds, with what it needs for the work.
type Grant struct {
	Handle    Handle
	Result    *boardpb.Result // the board's answer for this key: its value, expiry, needs, and earlier attempts with their partial work
	Input     []byte          // the value that the item was posted with; nil if it was not posted
	InputGone bool            // checkpoints have pushed the input out of the key's history
	Attempt   uint32          // from 1
}

// perKey returns one Result for each key that a claim was granted.
func perKey(res *boardpb.Result) []*boardpb.Result {
	switch {
	case res.GetOutcome() != boardpb.Outcome_OUTCOME_OK:
		return nil
	case len(res.Results) > 0:
		return res.Results
	}
	return []*boardpb.Result{res}
}

func (c *claim) handle(loop string, one *boardpb.Result) Handle {
	return Handle{Incarnation: c.board.Incarnation(), Loop: loop, Key: one.Key, Generation: one.Generation}
}

// accept turns the board's answer into grants.
func (c *claim) accept(ctx context.Context, res *boardpb.Result) (grants []Grant, err error) {
	holder := c.loop
	// A grant that was replayed or waited for may be old, and may belong to another loop (session on the board).
	if res.Replayed || c.WaitMs > 0 {
		if holder, err = c.confirm(ctx, res); err != nil {
			return nil, err
		}
	}
	// A grant that was waited for is provisional until it is confirmed, as above. Keepalives of the loop do not renew it yet.
	// That matters only in the caller's own loop, and not in a private one, which the gateway opens for a caller without a loop.
	if c.confirmMs > 0 && !c.private {
		if err := c.cover(ctx, holder, res); err != nil {
			return nil, err
		}
	}
	for _, one := range perKey(res) {
		if c.OnGrant != nil {
			c.OnGrant(one)
		}
		input, err := c.board.InputOf(inprocess.Patient(ctx), one)
		gone := errors.Is(err, client.ErrCompacted)
		if err != nil && !gone {
			return nil, err
		}
		grants = append(grants, Grant{Handle: c.handle(holder, one), Result: one, Input: input, InputGone: gone, Attempt: client.AttemptOf(one)})
	}
	return grants, ctx.Err()
}

// confirm proves that the leases of res still live, gives them their full duration, and returns the
// loop that holds them.
func (c *claim) confirm(ctx context.Context, res *boardpb.Result) (holder string, err error) {
	if !res.Replayed {
		// Usually our own loop holds the leases. But a retry that waited may be handed a grant that belongs to the
		// loop of the first try. The renewal then fails with ErrNotHolder, and we look the holder up below.
		if err := c.renew(ctx, c.loop, res); !errors.Is(err, client.ErrNotHolder) {
			return c.loop, err
		}
	}
	first := perKey(res)[0]
	found, _, err := c.board.Leases(inprocess.Patient(ctx), &wirepb.LeasesQuery{Pattern: first.Key, Limit: 1}, client.ReadOptions{})
	if err != nil {
		return "", err
	}
	holder = c.loop
	for _, row := range found.GetLeases() {
		if l := row.Lease; l.State == boardpb.LeaseState_LEASE_STATE_HELD && l.Generation == first.Generation {
			holder = l.Loop
		}
	}
	return holder, c.renew(ctx, holder, res)
}

// renew sends a heartbeat for each lease of res, and writes the new expiry into res.
func (c *claim) renew(ctx context.Context, loop string, res *boardpb.Result) error {
	leases := perKey(res)
	answers := make([]*boardpb.Result, len(leases))
	// Send the heartbeats concurrently. Over a slow link, one after another would take longer than confirmWithin.
	if err := concurrent.Each(len(leases), heartbeatsAtOnce, func(i int) (err error) {
		answers[i], err = send(inprocess.Patient(ctx), c.board, loop, "", heartbeat(leases[i].Key, leases[i].Generation, nil))
		return err
	}); err != nil {
		return err
	}
	for i, one := range leases {
		now := answers[i]
		one.ExpiresTMs, one.ExpiresInMs = now.ExpiresTMs, now.ExpiresInMs
		res.TMs, res.WallMs = now.TMs, now.WallMs
		res.Ended = append(res.Ended, now.Ended...)
	}
	return nil
}

// cover claims the keys of a confirmed grant again, because only then do the loop's keepalives renew their leases. One
// transaction could confirm and claim at once, but hooks would take it for a write of the caller.
func (c *claim) cover(ctx context.Context, loop string, res *boardpb.Result) error {
	// If the caller hangs up, we must still learn whether this claim has begun a new lease.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	leases := perKey(res)
	op := &boardpb.Claim{}
	for _, one := range leases {
		op.Keys = append(op.Keys, one.Key)
	}
	now, err := c.send(ctx, loop, "", &boardpb.Command{Op: &boardpb.Command_Claim{Claim: op}})
	if err != nil {
		return err
	}
	res.Ended = append(res.Ended, now.Ended...)
	lost := now.Outcome != boardpb.Outcome_OUTCOME_OK
	var begun []Handle
	for i, one := range perKey(now) {
		// A new generation means that the lease ended just now. Unless the loop had claimed the key again already, our claim
		// has begun another lease. A retry of the request would not find that one, so give it back.
		isNew := one.Generation != leases[i].Generation
		lost = lost || isNew
		if isNew && !one.Renewed {
			begun = append(begun, c.handle(loop, one))
		}
	}
	c.loops.giveBackAll(ctx, c.who, begun)
	if lost {
		return c.renew(ctx, loop, res) // its refusal says what became of the lease
	}
	return nil
}

// giveBack releases a grant that nobody was told of. If that fails, the lease runs out.
func (c *claim) giveBack(ctx context.Context, h Handle) {
	who := c.who
	who.Key = "" // the caller's idempotency key belongs to the claim
	const refundAttempt = true
	_, _ = c.loops.Release(inprocess.Patient(ctx), who, h, refundAttempt)
}
