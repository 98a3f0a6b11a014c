package client

import (
	"context"
	"errors"
	"time"

	boardpb "raftboard/fsm/pb"
)

// expiredLocally tells whether the lease has run out only by this client's clock, because no renewal was answered.
// After an outage, the board may still accept it.
func (l *Lease) expiredLocally() bool {
	e := l.Ended()
	return e.OwnClock && e.Cause == boardpb.EndedBy_ENDED_BY_EXPIRED
}

// beginJob makes the loop's keepalives go on renewing a lease that runs out by this client's clock. If the board still has it after
// the outage, a job that has not stopped can then hand in its result, and has no successor beside it.
func (l *Lease) beginJob() { l.hasJob.Store(true) }

// endJob undoes beginJob, once the attempt is over.
func (l *Lease) endJob() {
	if l.hasJob.Swap(false) && l.expiredLocally() {
		l.loop.addLetGo(l.For())
	}
}

// renewWhileJobRuns keeps the loop's keepalives as frequent as the lease needs them, once it is no longer among the loop's leases.
func (l *Lease) renewWhileJobRuns() {
	l.loop.mu.Lock()
	defer l.loop.mu.Unlock()
	l.loop.runningOn = append(l.loop.runningOn, l)
}

// freeOutages is how often outages may stop one item's job in one worker without using an attempt. A job can be their cause, for
// example if it fills the link, and would then run again without end.
const freeOutages = 3

// forgivesOutage counts an outage that has stopped the job of an item.
func (w *worker) forgivesOutage(key string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.outages == nil {
		w.outages = map[string]int{}
	}
	w.outages[key]++
	return w.outages[key] <= freeOutages
}

// FinishContext returns a context for handing in finished work, with writes that the board refuses once the lease is over. The
// context ends with ctx, and when the lease is lost. But it does not end if the lease has only run out because no node answered,
// even if ctx is the lease's own context. The client then renews the lease until the board refuses, or until the worker stops while
// the cluster is still down.
func (l *Lease) FinishContext(ctx context.Context) (context.Context, context.CancelFunc) {
	detached, release := context.WithoutCancel(ctx), func() {}
	if deadline, has := ctx.Deadline(); has {
		detached, release = context.WithDeadline(detached, deadline)
	}
	finishing, stop := context.WithCancelCause(detached)
	ending := unwatched(ctx) // the work is finished, so the job does not stop early for what this sees
	unhook := context.AfterFunc(ending, func() {
		// Pass on the end of ctx, unless its cause is that the lease has run out only by this client's clock.
		if cause := context.Cause(ending); !errors.Is(cause, ErrLost) || !l.expiredLocally() {
			stop(cause)
		}
	})
	go func() {
		select {
		case <-finishing.Done():
			return
		case <-l.lostChannel():
		}
		if w := l.loop.worker; w != nil {
			// The renewals below also end if the worker aborts its work.
			unhookAbort := context.AfterFunc(w.working, func() { stop(ErrAborted) })
			defer unhookAbort()
		}
		stop(l.renewExpiredLocally(finishing))
	}()
	return finishing, func() { unhook(); stop(nil); release() }
}

// renewExpiredLocally keeps renewing a lease that has run out only by this client's clock. It returns once the lease must count as lost.
func (l *Lease) renewExpiredLocally(ctx context.Context) error {
	w := l.loop.worker // nil if no worker holds the lease
	for l.expiredLocally() {
		err := l.renewAlone(ctx)
		if loss := lossIn(err); loss != nil {
			return loss
		}
		// The renewal has failed, and the worker has stopped claiming, so it does not wait for the cluster to return.
		stopsInOutage := err != nil && w != nil && w.claiming.Err() != nil
		if stopsInOutage || l.loop.c.rest(ctx, min(l.Duration()/3, time.Second)) != nil {
			break
		}
	}
	return lossError(l.Ended().Cause)
}

// lossIn looks at the error of a renewal, and returns an error of loss if it shows that the lease is gone. It returns nil if the
// renewal was accepted, or if a later renewal may be.
func lossIn(err error) error {
	if _, over := overBy(err); over || err != nil && !survivable(err) {
		return lossError(resultOf(err).GetYourLease().GetCause())
	}
	return nil
}
