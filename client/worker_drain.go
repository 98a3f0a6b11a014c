package client

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// A worker drains when it has been told to stop: it claims nothing more, and lets its running jobs finish.
// WorkOptions.DrainTimeout bounds that time.

// abortable tells whether the options can stop the functions while their leases live.
func (w *worker) abortable() bool { return w.opts.Abort != nil || w.opts.DrainTimeout > 0 }

// limitDrain aborts the work once DrainTimeout has passed since stopping ended. It returns early when ctx ends.
func (w *worker) limitDrain(ctx, stopping context.Context, abort func()) {
	select {
	case <-stopping.Done():
	case <-ctx.Done():
		return
	}
	select {
	case <-time.After(w.opts.DrainTimeout):
		w.drainedOut.Store(true)
		abort()
		w.warn(fmt.Sprintf("the drain timeout of %v has passed, so the running jobs are stopped and their items go back", w.opts.DrainTimeout))
	case <-ctx.Done():
	}
}

// giveBackIfStuck gives back the items of a function that ignores the end of the drain. The process is probably
// about to be killed, which would cost each of them an attempt. Call returned when the function has returned.
func (w *worker) giveBackIfStuck(leases []*Lease) (returned func()) {
	over := make(chan struct{})
	unhook := context.AfterFunc(w.parting, func() {
		defer close(over)
		if !w.drainedOut.Load() {
			return
		}
		attempts := w.endAll(leases, func(i int) Attempt { return w.giveBack(leases[i], ErrAborted) })
		for i, lease := range leases {
			lease.elsewhere.Store(&attempts[i])
		}
	})
	return func() {
		if !unhook() {
			<-over
		}
	}
}

// callOne runs the function of Work.
func (w *worker) callOne(ctx context.Context, lease *Lease) (Done, error) {
	if w.opts.DrainTimeout > 0 {
		defer w.giveBackIfStuck([]*Lease{lease})()
	}
	return w.fn(w.withStrictJob(ctx, lease), lease)
}

// callBatch runs the function of WorkBatch.
func (w *worker) callBatch(ctx context.Context, leases []*Lease) ([]ItemResult, error) {
	if w.opts.DrainTimeout > 0 {
		defer w.giveBackIfStuck(leases)()
	}
	return w.batch.fn(w.withStrictJob(underLeases(ctx, leases...), leases[0]), slices.Clone(leases))
}
