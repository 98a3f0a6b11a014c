package attempts

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A streak (boardpb.FailureStreak) records what a worker, or one of its slots, has failed since its last success. Each
// different item is a strike, and backOffAfter strikes make it back off. This file updates the streaks when attempts and
// loops end. Only the streak of a whole worker has a History, which outlasts its successes.
//
// A slot runs one job of a worker at a time, and a loop is a session of that worker. When a slot or a worker backs off, its
// ride-out begins: for some time it holds back the last attempt at each item, so that an outage does not park the items.

const (
	backOffAfter = 5       // different items that a slot or a worker has failed in a row
	noteEveryMs  = 1000    // successes are stored at most this often, so most completions write no record
	newRunMs     = 600_000 // after so long without a failure, the failure of an item's first attempt begins a new ride-out
)

// isFailing tells that a slot or a worker has failed enough items to back off.
func isFailing(s *boardpb.FailureStreak) bool { return s.GetBackOffRev() > 0 }

// separateSlots is how many slots of a worker the board judges one by one. Unlike slotCount, it is 0 for a worker with a single
// slot, which is judged as a whole.
func separateSlots(worker *boardpb.Loop) uint32 {
	if n := worker.GetProcess().GetPolicy().GetSlots(); n > 1 {
		return n
	}
	return 0
}

// streaksOf returns the records of a loop's worker and slot, which may be nil.
func streaksOf(b Board, loop *boardpb.Loop) (worker, slot *boardpb.FailureStreak) {
	if worker = b.FailureStreak(loop); worker.GetHistory().GetHasFailed() && separateSlots(loop) > 0 {
		slot = b.StreakNamed(slotStreakName(loop, loop.Process.GetSlot()))
	}
	return worker, slot
}

// isLivingWorker is false once the worker has left, because nothing would remove a new record of it.
func isLivingWorker(x *state.Txn, loop *boardpb.Loop) bool {
	return loop.GetProcess().GetWorkerId() != "" && (loop.State == boardpb.LoopState_LOOP_STATE_ACTIVE || x.ActiveLoopOf(state.WorkerOf(loop)) != nil)
}

// changedWorker returns the record of a worker for this commit to change.
func changedWorker(x *state.Txn, loop *boardpb.Loop) *boardpb.FailureStreak {
	if s := x.FailureStreak(loop); s.GetHistory() != nil {
		return proto.CloneOf(s)
	}
	return &boardpb.FailureStreak{Worker: state.WorkerOf(loop), Pattern: loop.Process.Pattern, History: &boardpb.WorkerHistory{}}
}

// forget removes a streak, which may be nil. Staging a streak that has only its name removes the record.
func forget(x *state.Txn, s *boardpb.FailureStreak) {
	if s != nil {
		x.PutFailureStreak(&boardpb.FailureStreak{Worker: s.Worker})
	}
}

func recordFailure(x *state.Txn, l *boardpb.Lease, loop *boardpb.Loop) {
	_, slot := streaksOf(x, loop)
	worker := changedWorker(x, loop)
	slot = proto.CloneOf(slot)
	worker.History.HasFailed = true
	// The failure of an item that is known to be bad does not count against a healthy worker.
	if isBlamed(l) && !isFailing(worker) && !isFailing(slot) {
		return
	}
	// A probe is an item that a worker gets while it backs off. The slot that happens to run it is not at fault, and must resume when
	// the worker does.
	probesForWorker := slot != nil && !isFailing(slot) && isProbe(worker, l)
	if separateSlots(loop) > 0 && !probesForWorker {
		slot = cmp.Or(slot, &boardpb.FailureStreak{Worker: slotStreakName(loop, loop.Process.GetSlot()), Pattern: worker.Pattern})
		extend(x, slot, l)
	}
	if isFailing(slot) && !isFailing(worker) { // one dead slot must not stop the others
		return
	}
	extend(x, worker, l)
	// Several probes have failed too, so this is an outage. The failures up to now prove nothing about their items.
	if worker.Probes > 1 && worker.Failures >= separateSlots(loop) {
		worker.History.OutageRev = x.Rev()
	}
}

func isProbe(s *boardpb.FailureStreak, l *boardpb.Lease) bool {
	return s.ProbeKey == l.Key && s.ProbeGeneration == l.Generation
}

// extend adds a failure to a copy of a streak, and stages that.
func extend(x *state.Txn, s *boardpb.FailureStreak, l *boardpb.Lease) {
	// An item that was granted before the loop's last failure was in the same batch. A batch is only one strike, because one bad item
	// can fail it as a whole.
	sameBatch := s.Loop == l.Loop && l.Rev < s.Rev
	if !sameBatch && !slices.Contains(s.Keys, l.Key) {
		s.Strikes++
	}
	if isProbe(s, l) {
		s.Probes++
	}
	beginsNewRun := used(l) == 1 && l.AcquiredTMs-s.TMs >= newRunMs
	if s.Strikes >= backOffAfter && (!isFailing(s) || beginsNewRun) {
		s.BackOffRev, s.BackOffTMs = x.Rev(), x.T()
	}
	// A slot or worker fails alone if this job began after somebody else was seen to be healthy.
	s.FailsAlone = s.FailsAlone || s.OthersTMs > 0 && s.OthersTMs <= l.AcquiredTMs
	s.Keys = append(slices.DeleteFunc(s.Keys, func(key string) bool { return key == l.Key }), strings.Clone(l.Key))
	s.Keys = s.Keys[max(0, len(s.Keys)-backOffAfter):]
	s.Failures++
	s.FirstGrantRev = cmp.Or(s.FirstGrantRev, l.Rev)
	// The remaining fields describe the last failure.
	s.Loop = strings.Clone(l.Loop)
	s.Rev, s.TMs = x.Rev(), x.T()
	s.RanMs = x.T() - l.AcquiredTMs
	x.PutFailureStreak(s)
}

// recordSuccess updates the streaks of a loop's slot and worker when the loop has completed l.
func recordSuccess(x *state.Txn, l *boardpb.Lease, loop *boardpb.Loop) {
	worker, slot := streaksOf(x, loop)
	hasFailures, hasSingleSlot := worker.GetFailures() > 0, separateSlots(loop) == 0

	// The success ends the slot's streak. For a worker with a single slot, the worker's streak stands for that of the slot.
	forget(x, slot)
	ended := slot
	if hasFailures && hasSingleSlot {
		ended = worker
	}
	// The items are to blame only if the streak was short, and began after the worker's last outage.
	wasShort := ended.GetFailures() <= backOffAfter
	beganAfterOutage := ended.GetFirstGrantRev() > worker.GetHistory().GetOutageRev()
	if wasShort && beganAfterOutage {
		retrySoon := loop.Process.Policy.GetRideOutMs() > 0
		blame(x, ended.Keys, l.Key, retrySoon)
	}

	// A job that began before the failures does not show that their cause is gone.
	recovers := hasFailures && (hasSingleSlot || l.Rev > worker.FirstGrantRev)
	lastSuccessTMs := worker.GetHistory().GetLastSuccessTMs()
	storedLately := lastSuccessTMs > 0 && x.T()-lastSuccessTMs < noteEveryMs
	if storedLately && !recovers {
		return
	}
	storeSuccess(x, l, loop, recovers)
	// This success concerns each failing worker that could have taken the item, and that backed off before the item was granted.
	noteOthersDidBetter(x, x.T(), func(other *boardpb.FailureStreak) bool { return l.Rev > other.BackOffRev && couldTake(other, l) })
}

// storeSuccess writes the completion of l into the history of a loop's worker. If the worker recovers, its streak ends and only
// the history stays.
func storeSuccess(x *state.Txn, l *boardpb.Lease, loop *boardpb.Loop, recovers bool) {
	s := changedWorker(x, loop)
	h := s.History
	if recovers {
		if s.Probes > 0 && h.LastSuccessTMs > 0 {
			h.WaitedMs += max(0, l.AcquiredTMs-s.BackOffTMs)
		}
		s = &boardpb.FailureStreak{Worker: s.Worker, Pattern: s.Pattern, History: h}
	}
	if h.LastSuccessTMs == 0 {
		h.FirstSuccessTMs = l.AcquiredTMs
	}
	h.LastSuccessTMs = x.T()
	h.LastBeganTMs = max(h.LastBeganTMs, l.AcquiredTMs)
	x.PutFailureStreak(s)
}

// blame marks the items that a slot failed just before it succeeded, because the success shows that the items were at
// fault. The mark is in the lease, since a long run drops logs. With retrySoon the items keep their place in the queue.
// Otherwise they would gather at its end, where their failures would look like an outage.
func blame(x *state.Txn, keys []string, completed string, retrySoon bool) {
	for _, key := range keys {
		l := x.Lease(key)
		if key == completed || !l.Pending() {
			continue
		}
		if hasEndedAttempt := used(l) > 0 && len(l.Previous) > 0; hasEndedAttempt && !isBlamed(l) {
			l = x.CloneLease(l)
			l.Previous = slices.Clone(l.Previous)
			l.Previous[0] = state.ClonePrevious(l.Previous[0])
			l.Previous[0].BlamesItem = true
			if log := proto.CloneOf(x.AttemptLog(key, l.Previous[0].Generation)); retrySoon && log != nil {
				log.KeepsPlace = true
				l.QueuePos = 0
				x.PutAttemptLog(log)
			}
			x.PutLease(l)
		}
	}
}

// isBlamed tells whether blame has found an item at fault since it was last retried.
func isBlamed(l *boardpb.Lease) bool {
	return slices.ContainsFunc(sinceRetry(l), (*boardpb.Previous).GetBlamesItem)
}

// couldTake tells whether the worker of a streak may claim an item.
func couldTake(s *boardpb.FailureStreak, l *boardpb.Lease) bool {
	return patternOf(s.Pattern).Match(l.Key) && (l.Assignee == "" || strings.HasPrefix(s.Worker, l.Assignee+"/"))
}

// noteOthersDidBetter records that somebody else was healthy at atMs, in each failing streak for which concerns returns true.
// The ride-out of those slots and workers, in which they hold back last attempts, starts again from then.
func noteOthersDidBetter(x *state.Txn, atMs int64, concerns func(*boardpb.FailureStreak) bool) {
	x.FailureStreaks(func(s *boardpb.FailureStreak) {
		if !isFailing(s) || atMs < s.BackOffTMs {
			return
		}
		notedLately := s.OthersTMs != 0 && atMs-s.OthersTMs < noteEveryMs
		if !notedLately && concerns(s) {
			s = proto.CloneOf(s)
			s.OthersTMs = atMs
			x.PutFailureStreak(s)
		}
	})
}

// noteStopsClaiming is for a worker that is about to rest, drain or leave. If it is healthy, the failing workers of the
// same items begin their ride-out again, and so wait for its return.
func noteStopsClaiming(x *state.Txn, loop *boardpb.Loop, healthyAtMs int64) {
	if !failsEverywhere(x, loop) {
		noteOthersDidBetter(x, healthyAtMs, func(s *boardpb.FailureStreak) bool {
			return slices.ContainsFunc(s.Keys, func(key string) bool {
				return patternOf(loop.Process.Pattern).Match(key) && leaseinfo.IsWorkFor(x.Lease(key), loop.Principal)
			})
		})
	}
}

// Rest keeps items from the worker of a loop for a time. It returns false if the loop has no worker.
func Rest(x *state.Txn, loop *boardpb.Loop, ms int64) bool {
	if !isLivingWorker(x, loop) {
		return false
	}
	s := changedWorker(x, loop)
	s.History.RestEndTMs = max(s.History.RestEndTMs, x.T()+ms)
	x.PutFailureStreak(s)
	noteStopsClaiming(x, loop, s.History.LastSuccessTMs)
	return true
}

// LoopOpened records that a worker is shutting down, if its new loop says so.
func LoopOpened(x *state.Txn, loop *boardpb.Loop) {
	if loop.Process.GetPolicy().GetDraining() && !x.FailureStreak(loop).GetHistory().GetDraining() {
		s := changedWorker(x, loop)
		s.History.Draining = true
		x.PutFailureStreak(s)
		noteStopsClaiming(x, loop, x.T())
	}
}

// LoopEnded forgets a worker whose last loop this Txn has ended, or given to another process.
func LoopEnded(x *state.Txn, loop *boardpb.Loop) {
	name := state.WorkerOf(loop)
	if name == "" || x.ActiveLoopOf(name) != nil {
		return
	}
	noteStopsClaiming(x, loop, x.T())
	forget(x, x.FailureStreak(loop))
	x.FailureStreaks(func(s *boardpb.FailureStreak) {
		if isOfSlot := s.Strikes > 0 || len(s.Groups) > 0; isOfSlot && strings.HasPrefix(s.Worker, name+"#") {
			forget(x, s)
		}
	})
}
