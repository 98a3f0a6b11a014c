package attempts

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Ending is how the attempt of a held lease ends.
type Ending struct {
	Cause boardpb.EndedBy
	// Failed says that the worker or its machine may be to blame. It is never true for a completion, a release or a cancel.
	Failed bool
	// PausesWorker is true only for a release.
	PausesWorker bool
	// KeepsOutput and RetryAfterMs are what the worker has asked for, so they are set only for a failure or a release.
	KeepsOutput  bool
	RetryAfterMs int64
}

// End records the end of an attempt in its log and in the failure streaks of its worker. A completed attempt that has
// reported nothing gets no log.
func End(x *state.Txn, l *boardpb.Lease, e Ending) {
	completed := e.Cause == boardpb.EndedBy_ENDED_BY_COMPLETED
	nothingToUpdate := completed && !x.HasAttemptRecords() && judgesWholeWorkers(x)
	if nothingToUpdate || state.IsLock(l.Key) {
		return
	}
	loop := x.Loop(l.Loop)
	// An existing log is always updated. A new one is made only if the attempt did not complete, and its worker's process is known.
	if x.AttemptLog(l.Key, l.Generation) != nil || !completed && loop.GetProcess() != nil {
		// If the attempt was refunded, l no longer counts it, so its number must come from the lease before this commit.
		granted := x.LeaseBefore(l.Key)
		if granted.GetGeneration() != l.Generation {
			granted = l
		}
		log := changedLog(x, granted, Listed(l)[0])
		log.Ended, log.PausedWorker = true, e.PausesWorker
		if e.Failed {
			log.RetryTMs = x.T() + e.RetryAfterMs
		}
		if e.KeepsOutput {
			log.KeepsOutputTMs = x.T() + e.RetryAfterMs
		}
		x.PutAttemptLog(log)
	}
	switch {
	case judgesWholeWorkers(x):
		endAtLevel4(x, l, loop, e)
	case RetryForMs(loop) > 0 && isLivingWorker(x, loop):
		endWithRetryFor(x, l, loop, e)
	case completed && isLivingWorker(x, loop):
		recordSuccess(x, l, loop)
	case completed && x.HasAttemptRecords():
		noteOthersDidBetter(x, x.T(), func(s *boardpb.FailureStreak) bool { return couldTake(s, l) })
	// The worker was killed or cut off. That does not count as a failure in its streak.
	case e.Cause == boardpb.EndedBy_ENDED_BY_EXPIRED, e.Cause == boardpb.EndedBy_ENDED_BY_LOOP_CLOSED:
	case e.Failed && isLivingWorker(x, loop):
		recordFailure(x, l, loop)
	}
}

// sinceRetry lists the ended attempts of an item, the newest first. It stops where the count of attempts
// began anew, because whoever retries an item has mended what failed before.
func sinceRetry(l *boardpb.Lease) []*boardpb.Previous {
	// left is how many attempts count against the item's limit, and have yet to be found in l.Previous.
	left := used(l)
	if l.State == boardpb.LeaseState_LEASE_STATE_HELD {
		left -= min(left, 1) // the running attempt is not in that list
	}
	// The list has gaps. DroppedAfter is how many counted attempts are missing between an attempt and the next newer one.
	n := 0
	for ; n < len(l.Previous) && left > l.Previous[n].DroppedAfter; n++ {
		p := l.Previous[n]
		left -= p.DroppedAfter
		if p.EndedBy != boardpb.EndedBy_ENDED_BY_RELEASED && !p.Refunded {
			left--
		}
	}
	return l.Previous[:n]
}

// failuresOf lists the logs of the attempts that workers have failed since the item was last retried, the newest first.
func failuresOf(b Board, l *boardpb.Lease) (failed []*boardpb.AttemptLog) {
	for _, p := range sinceRetry(l) {
		if log := b.AttemptLog(l.Key, p.Generation); log.GetRetryTMs() > 0 && log.Process != nil {
			failed = append(failed, log)
		}
	}
	return failed
}

func patternOf(checked string) state.Pattern {
	p, _ := state.ParsePattern(checked)
	return p
}
