package workload

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

const claimantLease = 3 * time.Second

// claimant claims one item at a time, and records each call. The workers of steps, waits, schedules and rework build on it.
type claimant struct {
	env   Env
	name  string
	board *client.Board
	dice  *rand.Rand
	pace  time.Duration
	loop  *client.Loop // the session that holds its leases; nil until claim opens one
}

// attemptHolder has what is needed to send a command in the name of an attempt, even after the attempt has ended.
type attemptHolder struct {
	loop *client.Loop
	ref  *boardpb.LeaseRef
}

// claimants runs n claimants until all have returned, and closes their loops. The context load ends when they
// should begin no new work.
func (e Env) claimants(ctx context.Context, n int, run func(load context.Context, w *claimant)) error {
	return e.clients(ctx, "worker", n, func(load context.Context, i int, name string, b *client.Board) {
		w := &claimant{env: e, name: name, board: b, dice: e.dice(i), pace: e.pace(n)}
		run(load, w)
		closeLoop(context.WithoutCancel(ctx), w.loop)
	})
}

func (w *claimant) pause(ctx context.Context) {
	rest(ctx, time.Duration(1+w.dice.Int64N(int64(w.pace))))
}

func (w *claimant) claim(ctx context.Context, pattern string) (lease *client.Lease) {
	if w.loop == nil {
		loop, err := w.board.OpenLoop(ctx, client.LoopOptions{TTL: loopTTL, Label: w.name})
		if err != nil {
			return nil
		}
		w.loop = loop
	}
	op := history.Op{Client: w.name, Loop: w.loop.ID(), Kind: history.ClaimNext, Args: history.Args{Pattern: pattern}}
	_, err := w.env.call(ctx, op, func(ctx context.Context) (res *boardpb.Result, err error) {
		lease, res, err = w.loop.ClaimNext(ctx, pattern, client.ClaimOptions{Duration: claimantLease, Timeout: shortly(w.dice)})
		return res, err
	})
	if errors.Is(err, client.ErrLoopEnded) {
		w.loop = nil
	}
	return lease
}

// send records one call about a lease, and returns its answer if the outcome is OK.
// It does not repeat a lost call, because the lease then expires by itself.
func (w *claimant) send(ctx context.Context, kind history.Kind, ref *boardpb.LeaseRef, do func(context.Context) (*boardpb.Result, error)) *boardpb.Result {
	ctx, cancel := context.WithTimeout(ctx, shortly(w.dice))
	defer cancel()
	res, err := w.env.call(ctx, history.Op{Client: w.name, Kind: kind, Key: ref.Key, Args: history.Args{Generation: ref.Generation}}, do)
	if err != nil || res.Outcome != boardpb.Outcome_OUTCOME_OK {
		return nil
	}
	return res
}

// sendAs is send for a raw command, which the client does not check against what it knows of the lease.
func (w *claimant) sendAs(ctx context.Context, kind history.Kind, h attemptHolder, cmd *boardpb.Command) *boardpb.Result {
	return w.send(ctx, kind, h.ref, func(ctx context.Context) (*boardpb.Result, error) { return h.loop.Do(ctx, cmd) })
}
