package lease

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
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
	return b.Do(client.WithIdempotencyKey(ctx, key), &boardpb.Command{Loop: loop, Op: cmd.Op})
}

// pause reports false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// laneKey is a constant: the syntax of a numbered idempotency key.
var laneKey = regexp.MustCompile(`^(lane:[0-9a-f]{24}):([0-9a-f]{12})$`)

// NextKey derives the key for a request's next command, so that a retry walks through the same
// answers. A lane leads to another lane, and so still takes constant room on the board. No key
// leads to no key.
func NextKey(key string) string {
	if key == "" {
		return ""
	}
	if m := laneKey.FindStringSubmatch(key); m != nil {
		return fmt.Sprintf("lane:%.12x:%s", sha256.Sum256([]byte(m[1])), m[2])
	}
	return fmt.Sprintf("next:%.16x", sha256.Sum256([]byte(key)))
}
