package cli

import (
	"cmp"
	"context"
	"errors"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/workerlimit"
)

// ReleaseParksVariable is "false" in a command of work whose attempt limit is for failures only.
const ReleaseParksVariable = "RAFTBOARD_RELEASE_PARKS"

// liftWorkerLimit keeps the limit of the worker that started this process from parking an item that cmd releases.
func (rem *Remote) liftWorkerLimit(ctx context.Context, b *client.Board, cmd *boardpb.Command) error {
	if Getenv(ReleaseParksVariable) != "false" || rem.g.Loop != Getenv("RAFTBOARD_LOOP") {
		return nil
	}
	for _, lease := range workerlimit.Released(cmd) {
		if lease.Key != cmp.Or(Getenv("RAFTBOARD_KEY"), lease.Key) { // a batch has no single key
			continue
		}
		got, _, err := b.Get(ctx, lease.Key, client.ReadOptions{})
		if l := got.GetLease(); l.GetMaxAttempts() > 0 && l.Attempts >= l.MaxAttempts {
			_, err = b.AttachLoop(rem.g.Loop).Do(client.WithIdempotencyKey(ctx, ""), workerlimit.Lift(lease, l.DurationMs))
		}
		// The release itself explains other refusals, such as that of a lost lease.
		if errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrReadTimeout) || errors.Is(err, client.ErrLimitRequests) {
			return Refused(err)
		}
	}
	return nil
}
