package typed

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"raftboard/client"
	"raftboard/client/worker/workpath"
	wirepb "raftboard/transport/pb"
)

// This file logs why a call waits for long or finds less than its caller may expect, so that a program does not seem to hang.

const (
	defaultQuietWait = 10 * time.Second
	waitNoteEvery    = time.Minute
	countTimeout     = 3 * time.Second
	largestPage      = 1000
)

// explainWait logs why a call waits, once the wait has lasted for b.quietWait. The function waited says how long it has lasted, and
// the function reason words the cause. explainWait logs at most once a minute, and skips an empty text. It does not use
// WorkOptions.OnError, because a wait is no error, and a program may stop at any error.
func (b *Board) explainWait(ctx context.Context, waited func() time.Duration, reason func(context.Context) string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var explaining sync.WaitGroup
	explaining.Go(func() {
		for pause := b.quietWait; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			if quietLeft := b.quietWait - waited(); quietLeft > 0 {
				pause = quietLeft
				continue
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

// activity tells how long a worker has been without a job.
type activity struct {
	mu        sync.Mutex
	running   int
	hadJob    bool
	idleSince time.Time
}

func (a *activity) addJobs(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running += n
	a.hadJob, a.idleSince = true, time.Now()
}

func (a *activity) idleFor() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running > 0 {
		return 0
	}
	return time.Since(a.idleSince)
}

// describeHeldItem says for which held item a worker waits. It picks the lease that ends first, whose holder is the likeliest to have died.
func (b *Board) describeHeldItem(ctx context.Context, pattern string) string {
	held, _, err := b.board.Leases(ctx, &wirepb.LeasesQuery{Pattern: pattern, Limit: largestPage}, client.ReadOptions{})
	if err != nil || len(held.Leases) == 0 { // the worker itself reports an outage
		return ""
	}
	first := slices.MinFunc(held.Leases, func(x, y *wirepb.LeaseRow) int { return cmp.Compare(x.ExpiresInMs, y.ExpiresInMs) })
	return fmt.Sprintf("waiting for %s, which %s holds; if that worker has died, the item is free in %v; "+
		"a shorter WorkOptions.Duration shortens this wait next time", first.Lease.Key, first.Lease.Owner, wholeSeconds(first.ExpiresInMs))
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

// countUnfinished counts the items that are neither done nor cancelled. Only warnings use the count, so it is 0 if the board refuses
// the pattern or does not answer in time.
func (b *Board) countUnfinished(ctx context.Context, pattern string) int {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	queue, _, _ := b.board.Queue(ctx, pattern, client.ReadOptions{})
	counts := queue.GetCounts()
	return int(counts.GetReady() + counts.GetHeld() + counts.GetDelayed() + counts.GetBlocked() + counts.GetParked())
}

// noteNearMiss is for a worker that has run no job. It warns if unfinished items lie below the keys that the pattern matches.
func (b *Board) noteNearMiss(ctx context.Context, pattern string) {
	if strings.HasSuffix(pattern, "**") {
		return
	}
	if n := b.countUnfinished(ctx, pattern+"/**"); n > 0 {
		slog.Warn(fmt.Sprintf("raftboard: the worker ran no job; the pattern %s is one level and leaves out nested items, which %s matches",
			pattern, strings.TrimSuffix(pattern, "/*")+"/**"), "items", n)
	}
}
