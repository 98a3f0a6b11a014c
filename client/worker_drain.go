package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// A worker drains when it has been told to stop: it claims nothing more, and lets its running jobs finish.
// WorkOptions.DrainTimeout bounds that time.

// abortable tells whether the options let the worker stop a running job although the job still holds its lease.
func (w *worker) abortable() bool { return w.opts.Abort != nil || w.opts.DrainTimeout > 0 }

// limitDrain waits until the context stopping ends, which begins the drain. DrainTimeout later it aborts the work.
// It returns early when ctx ends.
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

// giveBackIfStuck gives the leased items back if their job goes on running after the drain timeout has told it to stop.
// The process is probably about to be killed, which would cost each item an attempt.
// The caller must call the resulting function once the job has returned.
func (w *worker) giveBackIfStuck(leases []*Lease) (returned func()) {
	over := make(chan struct{})
	unhook := context.AfterFunc(w.parting, func() {
		defer close(over)
		if !w.drainedOut.Load() {
			return
		}
		attempts := w.endAll(leases, func(i int) Attempt { return w.giveBack(leases[i], ErrAborted) })
		for i, lease := range leases {
			// Record that the attempt has ended, so that the worker does not end it again if the job returns after all.
			lease.elsewhere.Store(&attempts[i])
		}
	})
	return func() {
		// unhook returns false if the items are already being given back. Wait until that is finished.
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
	if done, found, err := w.keptResult(ctx, lease); found {
		return done, err
	}
	if err := lease.withholdInput(ctx); err != nil {
		return Done{}, err
	}
	defer w.b.c.running.enter(ctx)()
	done, err := w.fn(w.watchStop(withViewer(ctx, lease), lease), lease)
	return done, cmp.Or(err, lease.seenStop())
}

// callBatch runs the function of WorkBatch.
func (w *worker) callBatch(ctx context.Context, leases []*Lease) ([]ItemResult, error) {
	if w.opts.DrainTimeout > 0 {
		defer w.giveBackIfStuck(leases)()
	}
	var kept []ItemResult
	fresh := make([]*Lease, 0, len(leases))
	for _, lease := range leases {
		if done, found, err := w.keptResult(ctx, lease); found {
			kept = append(kept, ItemResult{Lease: lease, Done: done, Err: err})
		} else {
			fresh = append(fresh, lease)
		}
	}
	if len(fresh) == 0 {
		return kept, nil
	}
	defer w.b.c.running.enter(ctx)()
	results, err := w.batch.fn(w.watchStop(withViewer(underLeases(ctx, fresh...), fresh[0]), fresh...), fresh)
	results = slices.Clone(results)
	for i, result := range results {
		// A function that returns an error has said that it stopped early, and lists only the items that it has finished.
		if err == nil && result.Err == nil && result.Lease != nil {
			results[i].Err = result.Lease.seenStop()
		}
	}
	return append(results, kept...), err
}
