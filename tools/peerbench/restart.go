package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"raftboard/internal/concurrent"
)

const fillCallers = 128 // who make the writes that a node has to have again

// restart measures how long a node that was killed takes from its start until it takes part again, with
// what so many writes left. It led before, so the others have elected when it comes back.
func (r *runner) restart(ctx context.Context, p store) (out outcome, err error) {
	work, err := p.work(ctx, underFailures)
	if err != nil {
		return out, err
	}
	var all sync.WaitGroup
	failed := make([]error, fillCallers)
	for i := range fillCallers {
		all.Go(func() {
			for n := i; n < r.o.writes && failed[i] == nil; n += fillCallers {
				failed[i] = work.Do(ctx, i)
			}
		})
	}
	all.Wait()
	if err := errors.Join(failed...); err != nil {
		return out, err
	}
	back, err := p.failLeader(ctx, killed)
	if err != nil {
		return out, err
	}
	if err := concurrent.Sleep(ctx, 5*time.Second); err != nil { // an election, and what the clients do about it
		return out, err
	}
	began := time.Now()
	err = back(ctx)
	out.gap, out.filled = time.Since(began), r.o.writes
	return out, err
}
