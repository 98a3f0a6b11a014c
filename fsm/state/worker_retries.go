package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// Retries is what an item remembers of its failures, in order to decide when and where it runs next. This file encodes,
// checks and clears that field of a lease.

const retriesTag = 55 // the number of the field in a Lease

// forgetRetries runs for each new state of a lease. It clears Retries when the item is done or its count of attempts is back at
// 0.
func forgetRetries(l *boardpb.Lease) {
	if l.GetRetries() != nil && (l.Attempts == 0 || isDone(l)) {
		l.Retries = nil
	}
}

func (e *encoder) writeRetries(r *boardpb.Retries) {
	if r == nil {
		return
	}
	e.u64(retriesTag)
	e.flag(r.Crashed)
	e.u64(uint64(r.Failures))
	e.i64(r.PausedMs)
	e.i64(r.RetryForMs)
	e.u64(r.WorkerHash)
	e.u64(uint64(r.Slot))
	e.flag(r.NeedsSecondSlot)
	e.i64(r.PauseMs)
	e.flag(r.HandedOver)
	e.added(10, uint64(r.FailuresWithoutLimit))
}

func (r *reader) retries() *boardpb.Retries {
	if !r.has(retriesTag) {
		return nil
	}
	return &boardpb.Retries{Crashed: r.flag(), Failures: r.u32(), PausedMs: r.i64(), RetryForMs: r.i64(),
		WorkerHash: r.u64(), Slot: r.u32(), NeedsSecondSlot: r.flag(), PauseMs: r.i64(), HandedOver: r.flag(),
		FailuresWithoutLimit: uint32(r.added(10))}
}

func isSoundRetries(r *boardpb.Retries) bool {
	return within(r.GetPausedMs()) && within(r.GetPauseMs()) && within(r.GetRetryForMs())
}

// LeasesOfWorker calls each for the leases that a worker holds, and may repeat some.
func (x *Txn) LeasesOfWorker(worker string, each func(*boardpb.Lease)) {
	visit := func(l *boardpb.Lease) {
		if isHeld(l) && WorkerOf(x.Loop(l.Loop)) == worker {
			each(l)
		}
	}
	// A pair is a worker, "\x00", and one of its loops (its sessions on the board).
	x.b.workers.pairs.Ascend(worker+"\x00", func(pair string) bool {
		loop, ours := strings.CutPrefix(pair, worker+"\x00")
		if ours {
			const onlyExpired = false
			for _, key := range x.Holdings(loop, MaxLeases, onlyExpired) {
				visit(x.Lease(key))
			}
		}
		return ours
	})
	for _, staged := range leaseTable.staged(x).list { // this includes the grants of a work batch that shares this Txn
		visit(staged.v)
	}
}
