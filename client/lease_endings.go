package client

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// A keepalive's answer says which leases have ended. But keepalives can be 10 s apart, which is too long for a cancelled job to go
// on. So while a Board holds leases, it also polls for ended leases between the keepalives. Such a read takes no commit.
const (
	endingsEvery = time.Second
	// endingsAfter is the age below which a lease is not asked about, so that short jobs cost no read.
	endingsAfter = endingsEvery / 2
	// endingsPatience bounds one read. It is long enough to give up on one silent node and ask another.
	endingsPatience = firstTry + time.Second
)

// pollEndings starts the goroutine that polls for ended leases, unless it runs already. The goroutine ends when b holds no lease
// that the client renews.
func (b *Board) pollEndings() {
	b.mu.Lock()
	running := b.polling
	b.polling = true
	b.mu.Unlock()
	if running {
		return
	}
	b.c.start(func() {
		for pause := endingsEvery; b.c.rest(b.c.ctx, pause) == nil; {
			loops, goOn := b.loopsToPoll()
			if !goOn {
				return
			}
			began := time.Now()
			b.readEndings(loops)
			pause = endingsEvery - time.Since(began)
		}
	})
}

// loopsToPoll lists the loops that have held a lease for a while. If goOn is false, the poller must end.
func (b *Board) loopsToPoll() (loops []string, goOn bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old, now := map[string]bool{}, time.Now()
	for _, lease := range b.leases {
		// For a manual loop, the client sends only what the caller asks for.
		if lease.loop.manual {
			continue
		}
		goOn = true
		if now.Sub(lease.grantedAt) >= endingsAfter {
			old[lease.loop.id] = true
		}
	}
	b.polling = goOn
	return slices.Collect(maps.Keys(old)), goOn
}

// readEndings ends the leases that the board has taken from some loops.
// It reports no failure, because the keepalives bring the same news later.
func (b *Board) readEndings(loops []string) {
	// A timer cancels ctx, which has no deadline. A deadline would shorten each try, and a slow node would be taken for a dead one.
	ctx, cancel := context.WithCancel(b.c.ctx)
	defer cancel()
	defer time.AfterFunc(endingsPatience, cancel).Stop()
	var reads sync.WaitGroup
	for part := range slices.Chunk(loops, maxEndingsLoops) { // side by side, so that many loops take no longer
		reads.Go(func() {
			ended, _, _ := b.Endings(ctx, part, ReadOptions{})
			b.loseLeases(ended)
		})
	}
	reads.Wait()
}

// maxEndingsLoops is how many loops one read of endings may name.
const maxEndingsLoops = 256

// Endings lists the leases that some of the caller's loops have lost, for example to a cancel. It costs no commit.
// A [Lease] reports its own end, so only a program that keeps track of leases itself needs this.
func (b *Board) Endings(ctx context.Context, loops []string, opts ReadOptions) (ended []*boardpb.Ended, at Read, err error) {
	for part := range slices.Chunk(loops, maxEndingsLoops) {
		var resp *wirepb.ReadResponse
		resp, at, err = b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Endings{Endings: &wirepb.EndingsQuery{Loops: part}}})
		if err != nil {
			return ended, at, err
		}
		ended = append(ended, resp.GetEndings().GetEnded()...)
	}
	return ended, at, nil
}
