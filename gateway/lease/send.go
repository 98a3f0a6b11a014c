package lease

import (
	"context"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

const (
	// patience is how long a waiting claim keeps asking while the cluster does not answer.
	patience      = 10 * time.Second
	shortestPause = 50 * time.Millisecond
)

// send sends an operation in a loop (a session on the board) with an idempotency key. If key is empty, one is generated.
// Unlike client.Loop, send does not keep track of a lease that it is granted, and never gives one back. An outcome is no error.
func send(ctx context.Context, b *client.Board, loop, key string, cmd *boardpb.Command) (*boardpb.Result, error) {
	return client.SplitOutcome(b.Do(client.WithIdempotencyKey(ctx, key), &boardpb.Command{Loop: loop, Op: cmd.Op, WithReport: cmd.WithReport}))
}
