package attempts

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Ending is how the attempt of a held lease ends.
type Ending struct {
	Cause        boardpb.EndedBy
	Failed       bool // the worker or its machine may be to blame
	RetryAfterMs int64
}

// End notes the end of an attempt. A completion that has reported nothing leaves no record.
func End(x *state.Txn, l *boardpb.Lease, e Ending) {
	completed := e.Cause == boardpb.EndedBy_ENDED_BY_COMPLETED
	if completed && !x.HasAttemptRecords() || state.IsLock(l.Key) {
		return
	}
	loop := x.Loop(l.Loop)
	if x.AttemptLog(l.Key, l.Generation) != nil || !completed && loop.GetProcess() != nil {
		granted := x.LeaseBefore(l.Key) // a refund has taken the attempt's number from l
		if granted.GetGeneration() != l.Generation {
			granted = l
		}
		log := changedLog(x, granted, Listed(l)[0])
		if log.Ended = true; e.Failed {
			log.RetryTMs = x.T() + e.RetryAfterMs
		}
		x.PutAttemptLog(log)
	}
	switch isWorker := loop.GetProcess().GetWorkerId() != ""; {
	case completed:
		if isWorker {
			endStreak(x, loop)
		}
		noteSuccess(x, l.Key, isWorker)
	case e.Failed && isWorker:
		extendStreak(x, l, loop)
	}
}

// LoopEnded forgets the failures of a worker whose last loop this Txn has ended, or given to another process.
func LoopEnded(x *state.Txn, loop *boardpb.Loop) {
	if x.FailureStreak(loop) != nil && x.ActiveLoopOf(state.WorkerOf(loop)) == nil {
		endStreak(x, loop)
	}
}

func endStreak(x *state.Txn, loop *boardpb.Loop) {
	if s := x.FailureStreak(loop); s != nil {
		x.PutFailureStreak(&boardpb.FailureStreak{Worker: s.Worker})
	}
}

// noteSuccess tells the failing workers that an item of their queue can be done. They keep the time only for agents,
// scripts and older workers, which the board does not know to serve a queue.
func noteSuccess(x *state.Txn, key string, byWorker bool) {
	x.FailureStreaks(func(s *boardpb.FailureStreak) {
		timeIsOld := !byWorker && (s.OthersTMs == 0 || x.T()-s.OthersTMs >= firstPauseMs)
		if (timeIsOld || isSuspect(s) && !s.OthersSucceeded) && patternOf(s.Pattern).Match(key) {
			s = proto.CloneOf(s)
			if s.OthersSucceeded = isSuspect(s); timeIsOld {
				s.OthersTMs = x.T()
			}
			x.PutFailureStreak(s)
		}
	})
}

func extendStreak(x *state.Txn, l *boardpb.Lease, loop *boardpb.Loop) {
	s := proto.CloneOf(x.FailureStreak(loop))
	if s == nil {
		s = &boardpb.FailureStreak{Worker: state.WorkerOf(loop), Pattern: loop.Process.Pattern}
	}
	sameBatch := s.Loop == loop.Id && l.Rev < s.Rev // one bad item can take all others with it
	badItem := slices.ContainsFunc(failuresOf(x, l), func(f *boardpb.AttemptLog) bool { return f.Process.GetHost() != loop.Process.Host })
	if (sameBatch || badItem) && !isSuspect(s) {
		return
	}
	s.Keys = append(slices.DeleteFunc(s.Keys, func(key string) bool { return key == l.Key }), strings.Clone(l.Key))
	s.Keys = s.Keys[max(0, len(s.Keys)-suspectAfter):]
	s.Failures, s.Loop, s.Rev, s.TMs = s.Failures+1, loop.Id, x.Rev(), x.T()
	x.PutFailureStreak(s)
}

// failuresOf lists the records of an item's failed attempts, the newest first. It stops where the count of attempts
// began anew, because whoever retries an item has mended what failed before.
func failuresOf(b Board, l *boardpb.Lease) (failed []*boardpb.AttemptLog) {
	left := used(l)
	if l.State == boardpb.LeaseState_LEASE_STATE_HELD {
		left -= min(left, 1)
	}
	for _, p := range l.Previous {
		if left == 0 {
			break
		}
		if p.EndedBy != boardpb.EndedBy_ENDED_BY_RELEASED {
			left--
		}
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
