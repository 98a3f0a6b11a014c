package client

import "context"

// Context returns the context for the work under this lease. It is derived from the context with which the claim was made. Its cause
// is ErrLost when the lease is lost, ErrWorkEnded when the work is over, and ErrSuspended when a wait has suspended the job. Test
// the cause with errors.Is, because ErrItemCancelled and ErrTimeLimit are kinds of ErrLost.
// If the item is cancelled or released by force, the client notices within 2 s, unless the loop is manual or attached.
func (l *Lease) Context() context.Context {
	ctx, watch := l.ownContext(), l.stopWatch.Load()
	if watch == nil {
		return ctx
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.watched == nil {
		l.watched = &watchedContext{Context: ctx, watch: watch}
	}
	return l.watched
}

// ownContext is Context for the client itself, whose look at it does not mean that the job has seen a stop.
func (l *Lease) ownContext() context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	// The first call makes the context, and later calls return the same one.
	case l.ctx != nil:
	// The lease ended before the claim's context did, so the lease's cause must win.
	case l.cause != nil:
		l.ctx, l.cancel = context.WithCancelCause(context.WithoutCancel(l.work))
		l.cancel(l.cause)
	default:
		l.ctx, l.cancel = context.WithCancelCause(underLeases(l.withItemTrace(l.work), l))
	}
	return l.ctx
}

// endContext cancels the lease's context, also if nobody has asked for it yet.
func (l *Lease) endContext(cause error) {
	l.mu.Lock()
	cancel := l.cancel
	if cancel == nil && l.work.Err() == nil {
		l.cause = cause
	}
	l.mu.Unlock()
	if cancel != nil {
		cancel(cause)
	}
}

// Lost is closed when the lease is lost; Ended then says how.
func (l *Lease) Lost() <-chan struct{} { return l.bellOfLoss().channel }

func (l *Lease) bellOfLoss() *bell {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lossBell == nil {
		l.lossBell = newBell()
	}
	return l.lossBell
}

func (l *Lease) lossWasHeard() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lossBell != nil && l.lossBell.wasHeard()
}

func (l *Lease) lostChannel() chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lost == nil {
		l.lost = make(chan struct{})
	}
	return l.lost
}

// workWatch stops renewing a loop's leases when the context with which they were claimed ends. Leases with the same
// context share one workWatch, so a worker that claims item after item registers with that context only once.
type workWatch struct {
	leases int // guarded by Loop.mu
	stop   func() bool
}

// follow adds a lease to the workWatch of its context. It is called with l.mu held.
func (l *Loop) follow(lease *Lease) {
	done := lease.work.Done()
	if done == nil {
		return
	}
	f := l.watches[done]
	if f == nil {
		f = l.newWorkWatch(lease.work)
	}
	f.leases++
	lease.watch = f
}

func (l *Loop) newWorkWatch(work context.Context) *workWatch {
	f := &workWatch{}
	l.watches[work.Done()] = f
	f.stop = context.AfterFunc(work, func() {
		l.mu.Lock()
		l.forget(work, f) // a later lease with this context gets a new workWatch, which fires at once
		held := l.held()
		l.mu.Unlock()
		for _, lease := range held {
			if lease.watch == f {
				lease.LetGo()
			}
		}
	})
	return f
}

// unfollow undoes follow, and stops a workWatch that has no lease left. It is called with l.mu held.
func (l *Loop) unfollow(lease *Lease) {
	f := lease.watch
	if f == nil {
		return
	}
	f.leases--
	if f.leases == 0 {
		f.stop()
		l.forget(lease.work, f)
	}
}

func (l *Loop) forget(work context.Context, f *workWatch) {
	if l.watches[work.Done()] == f {
		delete(l.watches, work.Done())
	}
}
