package insight

import (
	"cmp"
	"slices"

	"raftboard/fsm/attempts"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// rideOuts finds the items whose last attempts are held back by a ride-out: the time for which failing workers wait for
// an outage to end. The board stores no such wait, so this asks the rule that decides claims.
type rideOuts struct {
	crew    attempts.Crew
	workers []servingWorker // the healthiest first
}

type servingWorker struct {
	loop     *boardpb.Loop
	pattern  state.Pattern
	failures uint32
}

func newRideOuts(b *state.Board) *rideOuts {
	r := &rideOuts{crew: attempts.Crew{Board: b}}
	b.Workers(func(l *boardpb.Loop) {
		streak := b.FailureStreak(l)
		rests := streak.GetHistory().GetRestEndTMs() > b.T()
		if !rests && !streak.GetHistory().GetDraining() {
			pattern, _ := state.ParsePattern(l.Process.Pattern) // the board has checked it
			r.workers = append(r.workers, servingWorker{l, pattern, streak.GetFailures()})
		}
	})
	slices.SortStableFunc(r.workers, func(a, b servingWorker) int { return cmp.Compare(a.failures, b.failures) })
	return r
}

// leftMs is how much longer the last attempt at an item waits, or 0. It asks only the worker that is most likely to take
// the item, because each answer costs a look at all workers.
func (r *rideOuts) leftMs(l *boardpb.Lease) int64 {
	if l.Status() != boardpb.ItemStatus_ITEM_STATUS_READY {
		return 0
	}
	first := slices.IndexFunc(r.workers, func(w servingWorker) bool { return w.pattern.Match(l.Key) && leaseinfo.IsWorkFor(l, w.loop.Principal) })
	if first < 0 {
		return 0
	}
	// If the worker leaves the item to another worker (wait.For), that one is asked next. It is always a better worker, so the chain
	// ends. A worker with --retry-for has no ride-out.
	for worker := r.workers[first].loop; worker != nil && worker.Process.Policy.GetRetryForMs() == 0; {
		const isLastAttempt = true
		wait := r.crew.WaitOf(worker, l, isLastAttempt)
		if wait.Why == boardpb.FieldRidingOut {
			return wait.Ms
		}
		worker = wait.For
	}
	return 0
}
