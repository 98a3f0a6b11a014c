package client

import (
	"context"
	"time"

	"raftboard/transport/transfer"
)

// A worker that stops must still tell the board how its jobs have ended. The contexts here let such calls outlive
// the worker's own context for a short time.

// outlast returns a context that ends d after its parent, or d from now if the parent has ended.
func outlast(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	unhook := context.AfterFunc(parent, func() {
		select {
		case <-time.After(d):
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() { unhook(); cancel() }
}

// callContext returns the context for a call that must go on while the worker drains. The context ends after timeout, or
// partingTime after the work is aborted. If one call has used up that extra time, the cluster is not answering. Then noGrace is set,
// and later calls get no extra time.
func (w *worker) callContext(timeout time.Duration) (context.Context, context.CancelFunc) {
	if w.noGrace.Load() {
		return w.working, func() {}
	}
	parent, release := outlast(w.working, partingTime)
	ctx, cancel := transfer.WithTimeout(parent, timeout)
	return ctx, func() {
		if parent.Err() != nil {
			w.noGrace.Store(true)
		}
		cancel()
		release()
	}
}

// closingCalls is a context that is shared by the calls which end leases, if they begin at about the same time.
// A separate context for each call would cause a third of the memory allocations per item.
type closingCalls struct {
	ctx    context.Context
	cancel context.CancelFunc // nobody needs to call it, because ctx ends by its deadline or with the worker
	done   func()             // each call runs this when it is over; it sets noGrace as in callContext
	madeAt time.Time
}

// closingSharedFor is how much of closingTime a call can lose by sharing its context.
const closingSharedFor = 100 * time.Millisecond

// closingContext is callContext(closingTime), but shares one context among the calls of about the same time.
func (w *worker) closingContext() (context.Context, context.CancelFunc) {
	if w.noGrace.Load() || w.working.Err() != nil {
		return w.callContext(closingTime)
	}
	c := w.closing.Load()
	if c == nil || time.Since(c.madeAt) > closingSharedFor {
		c = &closingCalls{madeAt: time.Now(), done: func() {
			if w.parting.Err() != nil {
				w.noGrace.Store(true)
			}
		}}
		c.ctx, c.cancel = transfer.WithTimeout(w.parting, closingTime)
		w.closing.Store(c)
	}
	return c.ctx, c.done
}
