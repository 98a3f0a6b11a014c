package work

import (
	"context"
	"errors"
	"slices"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
)

// waiterTTL is how long a killed process stays in the line for a key, and how long it keeps a grant
// that it never saw.
const waiterTTL = 5 * time.Second

// claimant gets a lease for claim or run, and waits for it if --wait says so.
type claimant struct {
	a     *app
	b     *client.Board
	flags claimFlags
	keys  []string
	ttl   time.Duration // of the loop once it holds the lease; 0 if the user named the loop
	loop  *client.Loop

	handsOver bool // other processes will renew and end the lease
}

// take claims. Whether or not it succeeds, c.loop is then the loop that it used, or nil.
func (c *claimant) take(ctx context.Context) (*boardpb.Result, error) {
	wait := c.flags.wait
	if wait < 0 || wait > client.MaxWait {
		return nil, exitcode.Usagef("--wait 5m", "--wait %v is not between 0 and %v", wait, client.MaxWait)
	}
	deadline := time.Now().Add(wait)
	var first *boardpb.Result
	for told := false; ; told = true {
		if err := c.open(ctx); err != nil {
			return nil, err
		}
		r, err := c.try(ctx)
		if wait > 0 && worthWaiting(r) {
			if !told {
				first = r
				c.a.console.Warn("%s; waiting up to %v", r.GetMessage(), wait)
			}
			r, err = c.wait(ctx, max(time.Until(deadline), time.Millisecond))
		}
		switch refused := client.DeletedMeanwhile(first, r); {
		case wait == 0:
		case refused != nil:
			c.giveBack(ctx, r)
			return cli.Settled(refused, nil)
		case err == nil:
			return r, c.prolongLoop(ctx)
		case ctx.Err() != nil:
		case r.GetNext() > 0, refusedWith(err, boardpb.Code_CODE_LEASE_EXPIRED, boardpb.Code_CODE_STALE_LEASE):
			continue // the queue grew before the wait began, or the grant lapsed before we saw it
		case c.ttl > 0 && (r.GetOutcome() == boardpb.Outcome_OUTCOME_CANCELLED || refusedWith(err, boardpb.Code_CODE_LOOP_ENDED)):
			if time.Now().Before(deadline) { // we were suspended or cut off, and the board took us for dead
				c.close(ctx)
				continue
			}
			return cli.Settled(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Message: "the time to wait ran out while the board did not hear from this process"}, nil)
		}
		return r, err
	}
}

// giveBack releases what a claim was granted, unless the loop held it before.
func (c *claimant) giveBack(ctx context.Context, granted *boardpb.Result) {
	for _, one := range append([]*boardpb.Result{granted}, granted.GetResults()...) {
		if one.GetGeneration() == 0 || one.GetRenewed() {
			continue
		}
		op := &boardpb.Release{Key: one.GetKey(), Generation: one.GetGeneration(), Refund: true}
		if _, err := c.send(ctx, &boardpb.Command{Op: &boardpb.Command_Release{Release: op}}); err != nil {
			c.a.console.Warn("warning: %s was not released, and its lease will run out: %v", one.GetKey(), err)
		}
	}
}

// open opens a loop unless there is one. The client keeps it alive while this process lives.
func (c *claimant) open(ctx context.Context) (err error) {
	if c.loop != nil {
		return nil
	}
	ttl := c.ttl
	if c.flags.wait > 0 {
		ttl = waiterTTL
	}
	c.loop, err = c.b.OpenLoop(ctx, client.LoopOptions{TTL: ttl})
	return cli.Refused(err)
}

// close ends the loop unless the user named it. It works also after an interruption.
func (c *claimant) close(ctx context.Context) {
	if c.ttl == 0 || c.loop == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.LastWords)
	defer cancel()
	if err := c.loop.Close(ctx); err != nil {
		c.a.console.Warn("warning: loop %s was not closed: %v", c.loop.ID(), err)
	}
	c.loop = nil
}

// send sends a claim. The keepalives of other processes cover a grant only if it came under an
// idempotency key, so a lease that is to outlive this process needs one.
func (c *claimant) send(ctx context.Context, cmd *boardpb.Command) (*boardpb.Result, error) {
	loop := c.loop
	if c.handsOver {
		loop = c.b.AttachLoop(loop.ID())
	}
	return cli.Settled(loop.Do(ctx, cmd))
}

// try claims without waiting. Below feature level 2, one command searches only a part of the queue.
func (c *claimant) try(ctx context.Context) (*boardpb.Result, error) {
	for {
		r, err := c.send(ctx, c.flags.command(0, 0, c.keys...))
		if r.GetOutcome() != boardpb.Outcome_OUTCOME_TIMEOUT || r.GetNext() == 0 {
			return r, err
		}
		c.flags.after = r.GetNext()
	}
}

func worthWaiting(r *boardpb.Result) bool {
	switch r.GetOutcome() {
	case boardpb.Outcome_OUTCOME_HELD, boardpb.Outcome_OUTCOME_TIMEOUT:
		return true
	case boardpb.Outcome_OUTCOME_NOT_READY:
		return r.GetRetryAfterMs() > 0 || r.GetField() == "blocked"
	}
	return false
}

// wait stands in line for a grant that lapses unless this process lives to confirm it.
func (c *claimant) wait(ctx context.Context, wait time.Duration) (*boardpb.Result, error) {
	stand := func(confirm time.Duration) (*boardpb.Result, error) {
		key, release := c.a.remote.Conn.ReserveKey()
		defer release()
		r, err := c.send(client.WithIdempotencyKey(ctx, key), c.flags.command(wait, confirm, c.keys...))
		if ctx.Err() != nil {
			c.a.remote.WaitNoMore(ctx, c.loop, key, c.keys)
		}
		return r, err
	}
	r, err := stand(waiterTTL)
	if refusedWith(err, boardpb.Code_CODE_NOT_ACTIVE) { // below feature level 2, every grant lasts its full time
		return stand(0)
	}
	if err != nil {
		return r, err
	}
	return c.confirm(ctx, r)
}

// confirm claims the granted keys again, which gives their leases the full duration.
func (c *claimant) confirm(ctx context.Context, granted *boardpb.Result) (*boardpb.Result, error) {
	first, keys := granted, []string{granted.GetKey()}
	if len(c.keys) > 1 {
		first, keys = granted.GetResults()[0], c.keys
	}
	// The heartbeat is fenced, so a lapsed grant is noticed before a new claim could take its place.
	beat := &boardpb.Heartbeat{Key: keys[0], Generation: first.GetGeneration()}
	if r, err := c.send(ctx, &boardpb.Command{Op: &boardpb.Command_Heartbeat{Heartbeat: beat}}); err != nil {
		return r, err
	}
	r, err := c.send(ctx, (&claimFlags{ttl: c.flags.ttl, ttlSet: c.flags.ttlSet}).command(0, 0, keys...))
	if err == nil { // to the user, this is the grant and no renewal
		r.Renewed, r.Rev = granted.GetRenewed(), granted.GetRev()
		for i, one := range r.GetResults() {
			one.Renewed = granted.GetResults()[i].GetRenewed()
		}
	}
	return r, err
}

// prolongLoop gives a waiter's short loop the ttl that a holder needs. Below feature level 2 the ttl
// stays short, and the loop lives for as long as it holds the lease.
func (c *claimant) prolongLoop(ctx context.Context) error {
	if c.ttl == 0 {
		return nil
	}
	op := &boardpb.LoopKeepalive{Loops: []*boardpb.LoopRenewal{{Loop: c.loop.ID(), TtlMs: c.ttl.Milliseconds()}}}
	_, err := c.loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: op}})
	if errors.Is(err, client.ErrNotActive) {
		return nil
	}
	return cli.Refused(err)
}

func refusedWith(err error, codes ...boardpb.Code) bool {
	var e *exitcode.Refused
	return errors.As(err, &e) && slices.Contains(codes, e.Result.GetCode())
}
