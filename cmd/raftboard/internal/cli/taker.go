package cli

import (
	"context"
	"errors"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
)

// WaiterTTL is the TTL of a loop that waits for a key or a path, and so how long a killed process keeps its place among
// the waiters.
const WaiterTTL = 5 * time.Second

// Taker asks for a lease or a lock on behalf of a command. It opens, prolongs and closes the loop, which is the session
// on the board that will hold the grant. The client does the waiting.
type Taker struct {
	Remote *Remote
	Board  *client.Board
	TTL    time.Duration // of the loop once it holds the lease; 0 if the user named the loop
	Loop   *client.Loop

	HandsOver bool // later commands will renew and end the lease, so this process's client must not

	short bool // Loop was opened before TTL was known
}

// farAway is the round-trip time from which it pays to send an extra command in order to save a round trip.
const farAway = 20 * time.Millisecond

// SizeLoop sets TTL to suit the lease's duration, which the function lease reads from the board. If the nodes are far away and the
// command will not wait, SizeLoop saves a round trip: it opens a loop with a short TTL during that read. Take then prolongs the loop
// while it sends its request.
func (t *Taker) SizeLoop(ctx context.Context, wait time.Duration, lease func() time.Duration) (err error) {
	t.short = wait == 0 && t.Remote.roundTrip() >= farAway
	if t.short {
		lease = concurrent.Start(lease) // the read begins in the background, and lease now waits for its result
		t.TTL = ShortestLoop
		err = t.open(ctx, 0)
	}
	t.TTL = LoopTTL(lease())
	return err
}

// Request asks for a grant in a loop, and waits in line for at most wait.
type Request func(ctx context.Context, loop *client.Loop, wait time.Duration) (*boardpb.Result, error)

// CheckWait refuses a --wait that the board would not take.
func CheckWait(wait time.Duration) error {
	tooLong := wait > client.MaxWait && wait != Forever
	if wait < 0 || tooLong {
		return exitcode.Usagef("--wait 5m, or --wait forever", "--wait %v is not between 0 and %v", wait, client.MaxWait)
	}
	return nil
}

// Take makes the request. Whether or not it succeeds, t.Loop is then the loop that it used, or nil.
func (t *Taker) Take(ctx context.Context, wait time.Duration, request Request) (*boardpb.Result, error) {
	if wait == Forever {
		return t.takeEventually(ctx, request)
	}
	for deadline := time.Now().Add(wait); ; {
		if err := t.open(ctx, wait); err != nil {
			return nil, err
		}
		r, err := t.ask(ctx, wait, request)
		ownWait := wait > 0 && t.TTL > 0 // it has waited in a loop that the Taker opened
		loopEnded := r.GetOutcome() == boardpb.Outcome_OUTCOME_CANCELLED || errors.Is(err, client.ErrLoopEnded)
		mustWaitAgain := ownWait && ctx.Err() == nil && loopEnded
		if !mustWaitAgain {
			if r, err = Settled(r, err); err == nil && ownWait {
				err = t.prolongLoop(ctx)
			}
			return r, err
		}
		// This process was suspended or cut off, so the board ended its loop. Wait in a new loop for the time that is left.
		if wait = time.Until(deadline); wait <= 0 {
			return Settled(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Message: "the time to wait ran out while the board did not hear from this process"}, nil)
		}
		t.Close(ctx)
	}
}

func (t *Taker) ask(ctx context.Context, wait time.Duration, request Request) (*boardpb.Result, error) {
	if t.short && t.TTL > ShortestLoop {
		// The empty key keeps this command from using the request's idempotency key.
		prolonged := concurrent.Start(func() error { return t.prolongLoop(client.WithIdempotencyKey(ctx, "")) })
		defer func() {
			if err := prolonged(); err != nil && ctx.Err() == nil {
				t.Remote.console.Warn("warning: loop %s may end as soon as it holds no lease: %v", t.Loop.ID(), err)
			}
		}()
	}
	loop := t.Loop
	// Later commands will keep the loop alive. Their keepalives cover a grant only if it was requested under an idempotency key, as the
	// requests of an attached loop are.
	if t.HandsOver {
		loop = t.Board.AttachLoop(loop.ID())
		defer t.withdraw(ctx, loop)
	}
	return request(ctx, loop, wait)
}

// withdraw lets the client take back an interrupted request before this process exits.
func (t *Taker) withdraw(ctx context.Context, loop *client.Loop) {
	if ctx.Err() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), LastWords)
	defer cancel()
	if loop.Flush(ctx) != nil {
		t.Remote.console.Warn("warning: the claim may still wait for its turn: no node answered within %v", LastWords)
	}
}

// open opens a loop unless there is one. The client keeps it alive while this process lives.
func (t *Taker) open(ctx context.Context, wait time.Duration) (err error) {
	if t.Loop != nil {
		return nil
	}
	ttl := t.TTL
	if wait > 0 {
		ttl = WaiterTTL
	}
	process := client.ThisProcess()
	if t.HandsOver { // another process does the work
		process.Pid = 0
	}
	t.Loop, err = t.Board.OpenLoop(ctx, client.LoopOptions{TTL: ttl, Process: process})
	return Refused(err)
}

// Close ends the loop unless the user named it. It works also after an interruption.
func (t *Taker) Close(ctx context.Context) {
	if t.TTL == 0 || t.Loop == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), LastWords)
	defer cancel()
	if err := t.Loop.Close(ctx); err != nil {
		t.Remote.console.Warn("warning: loop %s was not closed: %v", t.Loop.ID(), err)
	}
	t.Loop = nil
}

// prolongLoop gives a waiter's short loop the ttl that a holder needs.
func (t *Taker) prolongLoop(ctx context.Context) error {
	op := &boardpb.LoopKeepalive{Loops: []*boardpb.LoopRenewal{{Loop: t.Loop.ID(), TtlMs: t.TTL.Milliseconds()}}}
	_, err := t.Loop.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LoopKeepalive{LoopKeepalive: op}})
	return Refused(err)
}
