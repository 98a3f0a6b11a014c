package inprocess

import (
	"context"
	"sync/atomic"
	"time"
)

// ReadTime adds up how long the node has worked on the reads of one request. Waits for a leader or for news are not part of it,
// so a caller that polls can tell from it what its polling costs the node.
type ReadTime struct{ nanoseconds atomic.Int64 }

type readTimeKey struct{}

// WithReadTime makes the reads under the returned context count towards t.
func WithReadTime(ctx context.Context, t *ReadTime) context.Context {
	return context.WithValue(ctx, readTimeKey{}, t)
}

// CountReadTime adds the time since began to the ReadTime of ctx, if it has one.
func CountReadTime(ctx context.Context, began time.Time) {
	if t, isCounted := ctx.Value(readTimeKey{}).(*ReadTime); isCounted {
		t.nanoseconds.Add(int64(time.Since(began)))
	}
}

// Total is the time so far.
func (t *ReadTime) Total() time.Duration { return time.Duration(t.nanoseconds.Load()) }
