package typed

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/worker/workpath"
	wirepb "raftboard/transport/pb"
)

// This file logs why a call waits for long, so that a program does not seem to hang.

const (
	defaultQuietWait = 10 * time.Second
	waitNoteEvery    = time.Minute
	largestPage      = 1000
)

// explainWait logs why a call waits, once the wait has lasted for b.quietWait. The function reason words the cause. explainWait logs
// at most once a minute, and skips an empty text.
func (b *Board) explainWait(ctx context.Context, reason func(context.Context) string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var explaining sync.WaitGroup
	explaining.Go(func() {
		for pause := b.quietWait; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			pause = b.quietWait
			if text := reason(ctx); text != "" {
				slog.Warn("raftboard: " + text)
				pause = waitNoteEvery
			}
		}
	})
	return func() {
		cancel()
		explaining.Wait()
	}
}

// locksNear reads the locks on, above and below a name.
func (b *Board) locksNear(ctx context.Context, name, exceptLoop string) (*wirepb.LocksAnswer, error) {
	query := &wirepb.LocksQuery{Paths: workpath.WithTargets([]string{name}), ExceptLoop: exceptLoop, Limit: largestPage}
	found, _, err := b.board.Locks(ctx, query, client.ReadOptions{})
	return found, err
}

func (b *Board) describeLockHolder(ctx context.Context, name, ownLoop string) string {
	found, err := b.locksNear(ctx, name, ownLoop)
	switch {
	case err != nil: // the wait itself reports an outage
	case len(found.Locks) > 0:
		held := found.Locks[0]
		return fmt.Sprintf("waiting for the lock %q, because %s holds %q; if that program has died, it is free in %v",
			name, held.Holder, held.Path, wholeSeconds(held.ExpiresInMs))
	case len(found.Waiting) > 0 && found.Waiting[0].Loop != ownLoop:
		return fmt.Sprintf("waiting for the lock %q behind %s, who waits for %q", name, found.Waiting[0].Holder, found.Waiting[0].Path)
	}
	return ""
}

func wholeSeconds(ms int64) time.Duration {
	return max(time.Second, (time.Duration(ms) * time.Millisecond).Round(time.Second))
}
