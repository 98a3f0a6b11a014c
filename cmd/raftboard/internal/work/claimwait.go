package work

import (
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// waiterTTL is how long a killed process stays in the line for a key.
const waiterTTL = 5 * time.Second

// claimant looks after the loop in which claim or run asks for a lease. The client does the waiting.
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
	f := c.flags
	switch {
	case f.wait < 0 || f.wait > client.MaxWait:
		return nil, exitcode.Usagef("--wait 5m", "--wait %v is not between 0 and %v", f.wait, client.MaxWait)
	case f.ttlSet && f.ttl < time.Millisecond: // the client would take 0 for the default
		return nil, cli.RefusedByNode(&boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "duration_ms",
			Message: fmt.Sprintf("duration_ms: %d ms; 1 to %d", f.ttl.Milliseconds(), state.MaxLeaseMs)})
	}
	ctx = client.WithOnWait(ctx, func(r *boardpb.Result) { c.a.console.Warn("%s; waiting up to %v", r.GetMessage(), f.wait) })
	deadline := time.Now().Add(f.wait)
	for wait := f.wait; ; {
		if err := c.open(ctx); err != nil {
			return nil, err
		}
		r, err := c.claim(ctx, wait)
		ownWait := wait > 0 && c.ttl > 0
		if !ownWait || ctx.Err() != nil || r.GetOutcome() != boardpb.Outcome_OUTCOME_CANCELLED && !errors.Is(err, client.ErrLoopEnded) {
			if r, err = cli.Settled(r, err); err == nil && ownWait {
				err = c.prolongLoop(ctx)
			}
			return r, err
		}
		// This process was suspended or cut off, and the board took it for dead.
		if wait = time.Until(deadline); wait <= 0 {
			return cli.Settled(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Message: "the time to wait ran out while the board did not hear from this process"}, nil)
		}
		c.close(ctx)
	}
}

func (c *claimant) claim(ctx context.Context, wait time.Duration) (r *boardpb.Result, err error) {
	f, loop := c.flags, c.loop
	if c.handsOver { // the keepalives of other processes cover a grant only if it came under an idempotency key
		loop = c.b.AttachLoop(loop.ID())
		defer c.withdraw(ctx, loop)
	}
	opts := client.ClaimOptions{Duration: f.ttl, Takeover: f.takeover, After: f.after, Wait: wait, MaxAttempts: f.maxAttempts,
		TimeLimit: f.timeLimit}
	switch {
	case f.next != "":
		_, r, err = loop.ClaimNext(ctx, cli.AsPattern(f.next), opts)
	case len(c.keys) == 1:
		_, r, err = loop.Claim(ctx, c.keys[0], opts)
	default:
		_, r, err = loop.ClaimAll(ctx, c.keys, opts)
	}
	return r, err
}

// withdraw lets the client take back an interrupted claim before this process exits.
func (c *claimant) withdraw(ctx context.Context, loop *client.Loop) {
	if ctx.Err() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.LastWords)
	defer cancel()
	if loop.Flush(ctx) != nil {
		c.a.console.Warn("warning: the claim may still wait for its turn: no node answered within %v", cli.LastWords)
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

// prolongLoop gives a waiter's short loop the ttl that a holder needs. Below feature level 2 the ttl
// stays short, and the loop lives for as long as it holds the lease.
func (c *claimant) prolongLoop(ctx context.Context) error {
	op := &boardpb.LoopKeepalive{Loops: []*boardpb.LoopRenewal{{Loop: c.loop.ID(), TtlMs: c.ttl.Milliseconds()}}}
	_, err := c.loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: op}})
	if errors.Is(err, client.ErrNotActive) {
		return nil
	}
	return cli.Refused(err)
}
