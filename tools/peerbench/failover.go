package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"raftboard/cmd/raftboard/bench"
	"raftboard/internal/concurrent"
)

const (
	gapCallers = 16                     // who write while the leader dies
	tryTime    = 500 * time.Millisecond // then a caller gives a write up and sends another
	tryStagger = 25 * time.Millisecond  // less for each further caller: retries in step would round the gap up
	steadyTime = time.Second            // of writes before the leader fails, and after they go on
	gapWithin  = 40 * time.Second
	// A leader that is back sooner has only paused, and raftboard would give the next round's leader more time.
	lostFor = 2 * time.Second
)

// gaps knows the longest time between two acknowledged writes, whoever made them.
type gaps struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

func (g *gaps) acknowledged() {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !g.last.IsZero() {
		g.longest = max(g.longest, now.Sub(g.last))
	}
	g.last = now
}

// begin forgets the gaps so far, and not when the last write was.
func (g *gaps) begin() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.longest = 0
}

// since tells whether a write was acknowledged after a time, and the longest gap from begin on.
func (g *gaps) since(at time.Time) (acknowledged bool, longest time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.last.After(at), g.longest
}

// measureFailover strikes the leader under writes and measures for how long none was acknowledged.
func measureFailover(ctx context.Context, p store, how fault) (out outcome, err error) {
	work, err := p.work(ctx, underFailures)
	if err != nil {
		return out, err
	}
	g := &gaps{}
	writing, stop := context.WithCancel(ctx)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for i := range gapCallers {
		writers.Go(func() { g.write(writing, work, i) }) // ends with stop
	}
	if err := concurrent.Sleep(ctx, steadyTime); err != nil {
		return out, err
	}
	g.begin()
	back, err := p.failLeader(ctx, how)
	if err != nil {
		return out, err
	}
	struck := time.Now()
	for again := false; !again; again, _ = g.since(struck.Add(steadyTime)) {
		if time.Since(struck) > gapWithin {
			return out, errors.Join(errors.New("no write was acknowledged after the leader failed"), back(ctx))
		}
		if err := concurrent.Sleep(ctx, lookEvery); err != nil {
			return out, err
		}
	}
	stop()
	_, out.gap = g.since(struck)
	return out, errors.Join(concurrent.Sleep(ctx, lostFor-time.Since(struck)), back(ctx))
}

// write goes on whatever happens, as callers do that want their write done.
func (g *gaps) write(ctx context.Context, work bench.Work, caller int) {
	for ctx.Err() == nil {
		try, cancel := context.WithTimeout(ctx, tryTime-time.Duration(caller)*tryStagger)
		err := work.Do(try, caller)
		cancel()
		if err == nil {
			g.acknowledged()
		} else if concurrent.Sleep(ctx, time.Millisecond) != nil {
			return
		}
	}
}
