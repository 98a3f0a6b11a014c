package client

import (
	"cmp"
	"time"

	"raftboard/internal/system/concurrent"
	"raftboard/internal/worker/steps"
)

// endSteps returns the error that ends an attempt whose function has returned err.
func (w *worker) endSteps(lease *Lease, err error) error {
	failed := err != nil || lease.stepFault() != nil
	if failed && lease.loop.worker == w { // the caller of Finish has its own deadline
		w.awaitSteps(lease)
	}
	return cmp.Or(lease.stepFault(), err)
}

// awaitSteps lets the running steps of a failed job finish, so that the next attempt need not pay for them again.
func (w *worker) awaitSteps(lease *Lease) {
	idle := lease.stepLedger().Stop()
	if concurrent.Closed(idle) {
		return
	}
	ctx, stop := lease.FinishContext(w.working)
	defer stop()
	select {
	case <-idle:
	case <-ctx.Done():
	case <-time.After(steps.Grace):
		lease.warn(steps.OutOfGrace())
	}
}
