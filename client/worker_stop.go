package client

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	boardpb "raftboard/fsm/pb"
)

// A job that is told to stop may return what it has so far, without an error. After an outage or an abort the board still has the
// lease, and would store that part as the result. So the worker notes whether the job has seen the stop. Only a job that has not
// seen it is known to have done all its work.

// errStoppedEarly takes the place of what a job or a step returns after it has seen that an outage has ended its context.
var errStoppedEarly = fmt.Errorf("%w: no node renewed it in time, so the job was told to stop, and what it returned may be incomplete", ErrLost)

// A bell is a channel that is closed once, and tells afterwards whether anybody has received from it.
type bell struct {
	channel chan struct{}
	mu      sync.Mutex
	hasRung bool
}

func newBell() *bell { return &bell{channel: make(chan struct{}, 1)} }

// ring leaves one value in the channel, which the first receiver takes away.
func (b *bell) ring() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.hasRung {
		b.hasRung = true
		b.channel <- struct{}{}
		close(b.channel)
	}
}

func (b *bell) wasHeard() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.hasRung && len(b.channel) == 0
}

// stopWatch notes whether one call of a worker's function has seen a stop. The items of a batch share one, because a function may
// give up all of them when it sees that one has ended.
type stopWatch struct {
	leases []*Lease
	gotErr atomic.Bool // Err of one of the job's contexts has returned an error

	mu    sync.Mutex
	bells []*bell // of the job's contexts
}

// watchStop returns the context for a call of the worker's function.
func (w *worker) watchStop(ctx context.Context, leases ...*Lease) context.Context {
	if w.opts.FailsWhenStopped {
		return ctx
	}
	watch := &stopWatch{leases: leases}
	for _, lease := range leases {
		lease.stopWatch.Store(watch)
	}
	return &watchedContext{Context: ctx, watch: watch}
}

func (s *stopWatch) hasSeenStop() bool {
	if s.gotErr.Load() || slices.ContainsFunc(s.leases, (*Lease).lossWasHeard) {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.bells, (*bell).wasHeard)
}

// seenStop returns the error that takes the place of what the lease's job, or one of its steps, returns now. It is nil if that may
// be stored, and also if the board is going to refuse it anyway.
func (l *Lease) seenStop() error {
	watch := l.stopWatch.Load()
	switch {
	case watch == nil || !watch.hasSeenStop():
		return nil
	case l.Ended().Cause == boardpb.EndedBy_ENDED_BY_TIME_LIMIT: // the board may need another second to notice
		return ErrTimeLimit
	case slices.ContainsFunc(watch.leases, (*Lease).expiredLocally):
		return errStoppedEarly
	case l.loop.worker.working.Err() != nil:
		return ErrAborted
	}
	return nil
}

// watchedContext tells its stopWatch when somebody learns that it has ended. A context that is derived from it learns that
// only for as long as it lives, so a call that the stop interrupts counts too, and one that was over before does not.
type watchedContext struct {
	context.Context
	watch *stopWatch
	once  sync.Once
	bell  *bell
}

type watchedKey struct{}

func (c *watchedContext) Value(key any) any {
	if key == (watchedKey{}) {
		return c
	}
	return c.Context.Value(key)
}

func (c *watchedContext) Done() <-chan struct{} {
	c.once.Do(func() {
		c.bell = newBell()
		context.AfterFunc(c.Context, c.bell.ring)
		c.watch.mu.Lock()
		defer c.watch.mu.Unlock()
		c.watch.bells = append(c.watch.bells, c.bell)
	})
	if c.Context.Err() != nil { // AfterFunc rings a moment later
		c.bell.ring()
	}
	return c.bell.channel
}

// AfterFunc spares each derived context a goroutine. The package context calls Err in f, which notes the stop.
func (c *watchedContext) AfterFunc(f func()) (stop func() bool) {
	return context.AfterFunc(c.Context, f)
}

func (c *watchedContext) Err() error {
	err := c.Context.Err()
	if err != nil {
		c.watch.gotErr.Store(true)
		c.Done() // once Err has returned an error, Done must be closed
	}
	return err
}

// unwatched returns a context that ends when ctx does, for a caller that does not pass the stop on to the job.
func unwatched(ctx context.Context) context.Context {
	if watched, has := ctx.Value(watchedKey{}).(*watchedContext); has && watched.Done() == ctx.Done() {
		return watched.Context
	}
	return ctx
}
