package lease

import (
	"context"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

const (
	// patience is how long a request that is under way puts up with a cluster that does not serve it.
	patience      = 10 * time.Second
	shortestPause = 50 * time.Millisecond
)

// send sends an operation under a loop and an idempotency key, or a generated key if that is empty.
// Unlike client.Loop, it neither looks after a grant nor gives one back.
func send(ctx context.Context, b *client.Board, loop, key string, cmd *boardpb.Command) (*boardpb.Result, error) {
	return b.Do(client.WithIdempotencyKey(ctx, key), &boardpb.Command{Loop: loop, Op: cmd.Op, WithReport: cmd.WithReport})
}
