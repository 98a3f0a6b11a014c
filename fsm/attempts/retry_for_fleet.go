package attempts

import (
	"hash/fnv"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A slot runs one job of a worker at a time, and claims through a loop, its session. A failed item should be tried next somewhere else,
// in case its worker or slot is broken. This file ranks the slots of all workers for a retry, and decides whether the slot that asks
// must leave the item to a better one.

// betterSlotWaitMs is how long a retry waits for a better slot. That is enough for an idle one to ask.
const betterSlotWaitMs = 2000

// fleet compares the slot of one loop with all others. It caches the workers, so it is valid only for one decision or one
// read.
type fleet struct {
	board Board
	loop  *boardpb.Loop // of the slot that asks
	// workers is nil until findSlot has found one. It has only those for which takesRetries is true, which may include loop's own.
	workers []fleetWorker
}

type fleetWorker struct {
	loop    *boardpb.Loop
	hash    uint64        // always workerHash(loop), so it compares with Retries.WorkerHash
	pattern state.Pattern // set only in fleet.workers, because rank does not need it
}

// newFleet returns the fleet for the slot that claims through a loop.
func newFleet(b Board, loop *boardpb.Loop) *fleet { return &fleet{board: b, loop: loop} }

// workerHash identifies the worker of a loop. A failed item stores this hash, because each of its versions would otherwise
// hold the worker's whole name.
func workerHash(loop *boardpb.Loop) uint64 {
	h := fnv.New64a()
	h.Write([]byte(state.WorkerOf(loop)))
	return h.Sum64()
}

// takesRetries tells whether a retry may be left to a worker. It is false for a worker that is shutting down. It is also false for
// a failing worker without retry_for_ms, which leaves items to the other workers itself: each side would wait for the other.
func (f *fleet) takesRetries(worker *boardpb.Loop) bool {
	record := f.board.FailureStreak(worker)
	mayLeaveToOthers := RetryForMs(worker) == 0 && record.GetFailures() > 0
	return !mayLeaveToOthers && !record.GetHistory().GetDraining()
}

// findSlot looks for a slot that may take an item and for which fits returns true. It returns that slot's worker, or nil.
func (f *fleet) findSlot(l *boardpb.Lease, fits func(w fleetWorker, slot uint32) bool) *boardpb.Loop {
	if f.workers == nil {
		f.board.Workers(func(loop *boardpb.Loop) {
			if f.takesRetries(loop) {
				f.workers = append(f.workers, fleetWorker{loop, workerHash(loop), patternOf(loop.Process.Pattern)})
			}
		})
	}
	for _, w := range f.workers {
		if !w.pattern.Match(l.Key) || !leaseinfo.IsWorkFor(l, w.loop.Principal) || !leaseinfo.FitsDisk(l, f.board.FailureStreak(w.loop)) {
			continue
		}
		for slot := range slotCount(w.loop) {
			if fits(w, slot) {
				return w.loop
			}
		}
	}
	return nil
}

func (f *fleet) hasSecondSlot(l *boardpb.Lease) bool {
	own := workerHash(f.loop)
	return f.findSlot(l, func(w fleetWorker, _ uint32) bool { return w.hash != own || slotCount(w.loop) > 1 }) != nil
}

// The ranks of a slot for a retry, from the best to the worst.
const (
	otherWorker = iota
	otherSlot
	sameSlot
	slowSlot
	sameSlotWhenAnotherIsDue
)

func (f *fleet) rank(l *boardpb.Lease, w fleetWorker, slot uint32) int {
	isSameWorker := w.hash == l.Retries.WorkerHash
	isSameSlot := isSameWorker && (slot == l.Retries.Slot || slotCount(w.loop) == 1)
	switch {
	case isSameSlot && (l.Retries.NeedsSecondSlot || l.Retries.HandedOver):
		return sameSlotWhenAnotherIsDue
	case retrySlotOf(f.board, w.loop, slot).isSlowFor(l.Key):
		return slowSlot
	case isSameSlot:
		return sameSlot
	case isSameWorker:
		return otherSlot
	}
	return otherWorker
}

// leavesTo returns the worker of a better slot for which a ready item waits, or nil if the slot that asks may take it.
// last says that the item's next attempt may park it.
func (f *fleet) leavesTo(l *boardpb.Lease, last bool) *boardpb.Loop {
	if l.Retries.GetWorkerHash() == 0 || !f.isWorthWaiting(l, last) {
		return nil
	}
	own := f.rank(l, fleetWorker{loop: f.loop, hash: workerHash(f.loop)}, f.loop.Process.GetSlot())
	if own == otherWorker {
		return nil
	}
	return f.findBetterSlot(l, own)
}

// findBetterSlot returns the worker of a slot whose rank for the retry of an item is better than a given one, or nil.
func (f *fleet) findBetterSlot(l *boardpb.Lease, than int) *boardpb.Loop {
	return f.findSlot(l, func(w fleetWorker, slot uint32) bool { return f.rank(l, w, slot) < than })
}

// expectsFastSlot tells whether a slot that is not slow may soon retry an item. A broken slot is always free, so it would otherwise fail
// the retries into long pauses while the others are busy. The hope has a limit, because their jobs may be waiting for the item.
func (f *fleet) expectsFastSlot(l *boardpb.Lease) bool {
	return f.hasWaitedLess(l, longestRetryPauseMs) && f.findBetterSlot(l, slowSlot) != nil
}

// hasWaitedLess tells whether less than a time has passed since the end of the pause after an item's failure. It is false if somebody
// has ended the pause early, because the item is then to wait for nothing.
func (f *fleet) hasWaitedLess(l *boardpb.Lease, thanMs int64) bool {
	waitedMs := f.board.T() - l.EndedTMs - l.Retries.PauseMs
	return 0 <= waitedMs && waitedMs < thanMs
}

// isWorthWaiting tells whether an item may still wait for a better slot.
func (f *fleet) isWorthWaiting(l *boardpb.Lease, last bool) bool {
	switch {
	// HandedOver means that the item has failed on a slot that has never succeeded. So it waits longer for a second slot.
	case !last && l.Retries.HandedOver:
		return f.hasWaitedLess(l, longestRetryPauseMs)
	case !last:
		return f.hasWaitedLess(l, betterSlotWaitMs)
	// This is the last attempt at an item that a job has posted. That job may occupy the better slot while it waits for the item,
	// so the item's wait needs a limit.
	case l.GetLineage().GetParentPoster() != "":
		return f.hasWaitedLess(l, l.Retries.RetryForMs)
	}
	return true // A last attempt waits without limit, because a broken slot is always free, while the others may be busy for hours.
}
