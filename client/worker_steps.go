package client

import (
	"cmp"
	"time"

	"raftboard/client/worker/steps"
	"raftboard/internal/concurrent"
)

// endSteps returns the error that ends an attempt whose function has returned err. A fault of one of the job's steps
// takes the place of err. If the attempt has failed, endSteps first lets the running steps finish.
func (w *worker) endSteps(lease *Lease, err error) error {
	failed := err != nil || lease.stepFault() != nil
	// Only a worker's own leases wait. Any other lease comes from a call of Finish, whose caller has a deadline of its own.
	if failed && lease.loop.worker == w {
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
