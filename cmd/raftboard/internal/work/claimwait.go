package work

import (
	"context"
	"fmt"
	"time"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// take claims keys or an item for "raftboard claim" and "raftboard run". If the claim has to wait, take tells the user.
func (a *app) take(ctx context.Context, taker *cli.Taker, keys []string, f claimFlags) (*boardpb.Result, error) {
	if err := cli.CheckWait(f.wait); err != nil {
		return nil, err
	}
	// The client would round such a --ttl to 0, and take that for the default. So refuse it here, as a node would.
	if f.ttlSet && f.ttl < time.Millisecond {
		return nil, cli.RefusedByNode(&boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "duration_ms",
			Message: fmt.Sprintf("duration_ms: %d ms; 1 to %d", f.ttl.Milliseconds(), state.MaxLeaseMs)})
	}
	ctx = client.WithOnWait(ctx, func(r *boardpb.Result) { a.console.Warn("%s; %s", r.GetMessage(), cli.Waiting(f.wait)) })
	return taker.Take(ctx, f.wait, func(ctx context.Context, loop *client.Loop, wait time.Duration) (r *boardpb.Result, err error) {
		opts := client.ClaimOptions{Duration: f.ttl, Takeover: f.takeover, After: f.after, Wait: wait, MaxAttempts: f.maxAttempts,
			TimeLimit: f.timeLimit}
		switch {
		case f.next != "":
			_, r, err = loop.ClaimNext(ctx, cli.AsPattern(f.next), opts)
		case len(keys) == 1:
			_, r, err = loop.Claim(ctx, keys[0], opts)
		default:
			_, r, err = loop.ClaimAll(ctx, keys, opts)
		}
		return r, err
	})
}
