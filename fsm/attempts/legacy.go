package attempts

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// Rules that ended with level 7.

// failsWithoutEnd tells whether a claim without a limit lets an item fail any number of times.
func failsWithoutEnd(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// releasesLoseNumbers tells whether an attempt has no number if its log is first stored after its release.
func releasesLoseNumbers(b Board) bool { return !b.AtLevel(state.Level7) }

// linksLeaveSharedLog tells whether a log does not record the other items whose reports link to it.
func linksLeaveSharedLog(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// countsAheadWriteLog tells whether the counts that come ahead of their whole report write the log of a running attempt.
func countsAheadWriteLog(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// sameCountsAreStoredAgain tells whether totals that have not changed rewrite the item's counts, which adds up its unlisted attempts.
func sameCountsAreStoredAgain(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// slowSlotsTakeAllRetries tells whether a slot that has long been slow takes retries without pauses, even if others are not slow.
func slowSlotsTakeAllRetries(b Board) bool { return !b.AtLevel(state.Level7) }

// Rules that ended with level 6.

// zeroCountsGoUnnoted tells whether a job that reports a count of 0 looks like one that has not reported that count.
func zeroCountsGoUnnoted(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// retryLeavesKeeperWait tells whether the wait for the host that has a job's output counts from the job's end, even after a retry.
func retryLeavesKeeperWait(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// Rules that ended with level 5.

// judgesWholeWorkers tells whether only workers have streaks, and not their slots, and no worker rides out an outage.
func judgesWholeWorkers(b Board) bool { return !b.AtLevel(state.Level5) }

// redrawsCountAsSilence tells whether a job that only redraws a progress bar seems to have printed nothing.
func redrawsCountAsSilence(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// The functions below are the rules of judgesWholeWorkers. There, a failing worker backs off in only three cases: another
// worker of the queue is not failing, agents or scripts complete items, or the worker has asked to back off even when it is alone.
// A streak records a worker's failures since its last success, and a probe is an item that it gets while it backs off.

// pauseBeforeSuccessMs caps the pause of a failing worker while nobody else has completed an item. It is short, because
// the other workers may hang, and the items may be what is bad.
const pauseBeforeSuccessMs = 4000

// isSuspect tells whether a worker has failed enough different items in a row to back off.
func isSuspect(s *boardpb.FailureStreak) bool { return len(s.GetKeys()) >= backOffAfter }

func (c *Crew) backOffAtLevel4(worker *boardpb.Loop) (backsOff bool, pauseMs int64) {
	s := c.Board.FailureStreak(worker)
	now := c.Board.T()
	if !isSuspect(s) {
		return false, 0
	}
	agentSucceeded := s.OthersTMs > 0 && now-s.OthersTMs < longestPauseMs
	lastFailedKey := s.Keys[len(s.Keys)-1]
	isHealthy := func(m member) bool { return !m.unfit }
	if !worker.Process.BacksOffAlone && !agentSucceeded && c.find(lastFailedKey, isHealthy) == nil {
		return false, 0 // nobody does better, so the items are to blame
	}
	longest := int64(pauseBeforeSuccessMs)
	if s.OthersSucceeded || worker.Process.BacksOffAlone {
		longest = longestPauseMs
	}
	// The pause counts from the last failure, and doubles with each probe.
	pause := min(int64(firstPauseMs)<<min(s.Probes, 16), longest)
	return true, max(0, s.TMs+pause-now)
}

func chooseAtLevel4(x *state.Txn, worker *boardpb.Loop, claim Claim) (c Choice) {
	crew := Crew{Board: x}
	if backsOff, pauseMs := crew.backOffAtLevel4(worker); backsOff {
		c.probes = append(c.probes, x.FailureStreak(worker))
		if pauseMs > 0 || crew.runningProbe(c.probes[0]) != nil {
			return Choice{Why: boardpb.FieldBackingOff, PauseMs: cmp.Or(pauseMs, askAgainMs)}
		}
	}
	// Why and PauseMs explain the choice in case no key is found below.
	c.Why, c.PauseMs = boardpb.FieldLeftToOthers, askAgainMs
	c.Key = claim.firstExcept(x, func(key string) bool {
		return crew.leavesToWorker(worker, x.Lease(key), claim.isLast(x, key)).Why != ""
	})
	return c
}

func endAtLevel4(x *state.Txn, l *boardpb.Lease, loop *boardpb.Loop, e Ending) {
	switch isWorker := loop.GetProcess().GetWorkerId() != ""; {
	case e.Cause == boardpb.EndedBy_ENDED_BY_COMPLETED:
		if isWorker {
			forget(x, x.FailureStreak(loop))
		}
		noteSuccessAtLevel4(x, l.Key, isWorker)
	case e.Failed && isWorker:
		extendStreakAtLevel4(x, l, loop)
	}
}

// noteSuccessAtLevel4 tells the failing workers that an item of their queue can be done. It stores the time of the success only
// for agents, scripts and older workers, because the board has no other sign that those serve the queue.
func noteSuccessAtLevel4(x *state.Txn, key string, byWorker bool) {
	x.FailureStreaks(func(s *boardpb.FailureStreak) {
		timeIsOld := !byWorker && (s.OthersTMs == 0 || x.T()-s.OthersTMs >= firstPauseMs)
		isFirstSuccess := isSuspect(s) && !s.OthersSucceeded
		if (timeIsOld || isFirstSuccess) && patternOf(s.Pattern).Match(key) {
			s = proto.CloneOf(s)
			s.OthersSucceeded = isSuspect(s)
			if timeIsOld {
				s.OthersTMs = x.T()
			}
			x.PutFailureStreak(s)
		}
	})
}

func extendStreakAtLevel4(x *state.Txn, l *boardpb.Lease, loop *boardpb.Loop) {
	s := proto.CloneOf(x.FailureStreak(loop))
	if s == nil {
		s = &boardpb.FailureStreak{Worker: state.WorkerOf(loop), Pattern: loop.Process.Pattern}
	}
	// Two kinds of failure say nothing about the worker. The item was granted before the loop's last failure, so it was in the same
	// batch, which one bad item can fail as a whole. Or the item has also failed on another host.
	sameBatch := s.Loop == loop.Id && l.Rev < s.Rev
	badItem := slices.ContainsFunc(failuresOf(x, l), func(f *boardpb.AttemptLog) bool { return f.Process.GetHost() != loop.Process.Host })
	if (sameBatch || badItem) && !isSuspect(s) {
		return
	}
	// Keys has the last backOffAfter different items that have failed, the newest at the end.
	s.Keys = append(slices.DeleteFunc(s.Keys, func(key string) bool { return key == l.Key }), strings.Clone(l.Key))
	s.Keys = s.Keys[max(0, len(s.Keys)-backOffAfter):]
	s.Failures++
	s.Loop = loop.Id
	s.Rev = x.Rev()
	s.TMs = x.T()
	x.PutFailureStreak(s)
}
