package attempts

import (
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file judges workers and their slots by their streaks of failures: who backs off, for how long, and whether a
// healthier one could take an item. A slot runs one job of a worker at a time. A worker is named by one of its loops, which are
// its sessions on the board. A ride-out is the time for which a failing worker holds back the last attempts of items, in the
// hope that an outage ends. doc.go states the policy.

const (
	firstPauseMs     = 1000
	longestPauseMs   = 60_000
	defaultRideOutMs = 1_800_000 // at most

	// workPerWait is how many times longer a worker with --until-empty must have worked than it waits for outages.
	workPerWait = 10
)

// Crew is the workers of a board. It lists them on first use and caches the list, so it is valid only for one decision or
// one read.
type Crew struct {
	Board Board
	// members is nil until list has found a worker. It never has one that is shutting down.
	members []member
}

type member struct {
	loop    *boardpb.Loop // any active loop of the worker; its Process is never nil
	pattern state.Pattern
	// record is the streak of the whole worker, and nil if the board has none. It is the stored record, and must not be changed.
	record *boardpb.FailureStreak
	// unfit says that nobody should wait for the worker: it rests, or fails as a whole or on each slot.
	unfit bool
}

// list returns the workers, without those that are shutting down.
func (c *Crew) list() []member {
	if c.members == nil {
		c.Board.Workers(func(l *boardpb.Loop) {
			streak := c.Board.FailureStreak(l)
			if streak.GetHistory().GetDraining() {
				return
			}
			m := member{loop: l, pattern: patternOf(l.Process.Pattern), record: streak}
			m.unfit = failsEverywhere(c.Board, l) || restsMs(c.Board, streak) > 0
			c.members = append(c.members, m)
		})
	}
	return c.members
}

// restsMs is what is left of a pause that a job has asked its worker to take.
func restsMs(b Board, s *boardpb.FailureStreak) int64 {
	return max(0, s.GetHistory().GetRestEndTMs()-b.T())
}

// failsEverywhere tells whether a worker is failing as a whole, or on each of its slots.
func failsEverywhere(b Board, worker *boardpb.Loop) bool {
	if judgesWholeWorkers(b) {
		return isSuspect(b.FailureStreak(worker))
	}
	if RetryForMs(worker) > 0 { // a worker with --retry-for has streaks only for its slots
		var h Health
		h.addSlowSlots(b, worker)
		return h.BacksOff
	}
	return isFailing(b.FailureStreak(worker)) || separateSlots(worker) > 0 && !hasSlotBelow(b, worker, backOffAfter)
}

// hasSlotBelow tells whether any slot of a worker has failed fewer than that many items in a row.
func hasSlotBelow(b Board, worker *boardpb.Loop, strikes uint32) bool {
	for slot := range separateSlots(worker) {
		if b.StreakNamed(slotStreakName(worker, slot)).GetStrikes() < strikes {
			return true
		}
	}
	return false
}

// find returns a worker that may take an item and for which fits returns true, or nil.
func (c *Crew) find(key string, fits func(member) bool) *boardpb.Loop {
	item := c.Board.Lease(key)
	for _, m := range c.list() {
		mayHaveIt := leaseinfo.IsWorkFor(item, m.loop.Principal) && leaseinfo.FitsDisk(item, m.record)
		if mayHaveIt && fits(m) && m.pattern.Match(key) {
			return m.loop
		}
	}
	return nil
}

// Serves tells whether any worker takes an item.
func (c *Crew) Serves(key string) bool { return c.find(key, func(member) bool { return true }) != nil }

// HasFailures tells whether a worker of an item has failed since its last success.
func (c *Crew) HasFailures(key string) bool {
	return c.find(key, func(m member) bool { return m.record.GetFailures() > 0 }) != nil
}

// Condition counts the workers that serve a pattern, those of them that rest, and those of the others that fail on all slots.
func (c *Crew) Condition(items state.Pattern) (serving, failing, resting int) {
	for _, m := range c.list() {
		if !m.pattern.Overlaps(items) {
			continue
		}
		serving++
		if restsMs(c.Board, m.record) > 0 {
			resting++
		} else if m.unfit {
			failing++
		}
	}
	return serving, failing, resting
}

// rideOutMs is the length of a worker's ride-out after many different items have failed, which looks like an outage.
func (c *Crew) rideOutMs(worker *boardpb.Loop) int64 {
	if setsRideOut(worker) {
		return worker.Process.Policy.GetRideOutMs()
	}
	return min(c.earnedWaitMs(worker), defaultRideOutMs)
}

// rideOutForFewFailuresMs is the length of a worker's ride-out after only a few items have failed. Bad items are then likelier than
// an outage, so the worker waits only if its user has set a ride-out.
func (c *Crew) rideOutForFewFailuresMs(worker *boardpb.Loop) int64 {
	policy := worker.Process.Policy
	setMs := policy.GetRideOutMs() // 0 if the user has set none
	if policy.GetUntilEmpty() {
		// A run often ends with a few bad items, and they must not keep the worker from exiting for long.
		return min(c.earnedWaitMs(worker), setMs)
	}
	return setMs
}

// earnedWaitMs is how long a worker's past successes justify waiting for an outage to end. The longer it has worked, the likelier
// it is that its failures come from an outage, and not from a wrong set-up. The result may be negative, which means no wait.
func (c *Crew) earnedWaitMs(worker *boardpb.Loop) int64 {
	history := c.Board.FailureStreak(worker).GetHistory()
	waitedMs := history.GetWaitedMs() // in earlier outages
	workedMs := history.GetLastSuccessTMs() - history.GetFirstSuccessTMs() - waitedMs

	// A script may be waiting for a worker with --until-empty to exit, and a worker that sends no policy may be such a one. So all
	// its waits together get only a small share of the time that it has worked.
	policy := worker.Process.Policy
	if mayBeAwaited := policy == nil || policy.UntilEmpty; mayBeAwaited {
		return workedMs/workPerWait - waitedMs
	}
	return workedMs
}

// setsRideOut tells whether a worker's user has chosen the length of its ride-out, which may be 0.
func setsRideOut(worker *boardpb.Loop) bool {
	return worker.Process.Policy != nil && worker.Process.Policy.RideOutMs != nil
}

// rideOutLeftMs is what is left of the ride-out of a failing slot or worker, whose streak is s.
func (c *Crew) rideOutLeftMs(worker *boardpb.Loop, s *boardpb.FailureStreak) int64 {
	lengthMs := c.rideOutMs(worker)
	// The successes of others show that the items can be done, so the worker need not have earned its wait.
	if othersDidBetter := s.OthersTMs > 0; othersDidBetter && !setsRideOut(worker) {
		lengthMs = defaultRideOutMs
	}
	beganTMs := s.BackOffTMs
	// A slot that begins to fail after its whole worker did gets no ride-out of its own.
	if whole := c.Board.FailureStreak(worker); isFailing(whole) {
		beganTMs = min(beganTMs, whole.BackOffTMs)
	}
	// Each sign that others do better starts the ride-out anew.
	beganTMs = max(beganTMs, s.OthersTMs)
	return max(0, beganTMs+lengthMs-c.Board.T())
}

// spares tells whether a slot or worker, whose streak is s, should leave an item alone so as not to use up its attempts. A failing
// one should while the item may still succeed: because the outage may end, or because a healthier slot or worker can take the item.
func (c *Crew) spares(worker *boardpb.Loop, s *boardpb.FailureStreak, key string) bool {
	if !isFailing(s) {
		return false
	}
	if c.rideOutLeftMs(worker, s) > 0 {
		return true
	}
	// The ride-out is over, so only a healthier slot or worker is worth waiting for.
	waitedMs := c.Board.T() - max(s.BackOffTMs, s.OthersTMs)
	if isHurried(worker, c.Board.Lease(key)) && waitedMs >= retryWaitMs {
		return false
	}
	if isOfSlot := s.History == nil; isOfSlot && hasSlotBelow(c.Board, worker, backOffAfter) {
		return true // another slot of the same worker is healthy
	}
	isHealthy := func(m member) bool { return !m.unfit }
	return c.find(key, isHealthy) != nil
}

// isHurried tells whether an item waits only briefly for a better slot. That is so with a ride-out of 0, and for an item
// that a job has posted, because that job may be waiting for the item in the better slot.
func isHurried(worker *boardpb.Loop, l *boardpb.Lease) bool {
	return l.GetLineage().GetParentPoster() != "" || setsRideOut(worker) && worker.Process.Policy.GetRideOutMs() == 0
}

// backsOff tells whether a slot or worker, whose streak is s, gets only probes while key is the next item. A failing one does as long
// as it spares that item, or always if its user has asked it to back off even when nobody does better.
func (c *Crew) backsOff(worker *boardpb.Loop, s *boardpb.FailureStreak, key string) bool {
	return isFailing(s) && worker.Process.BacksOffAlone || c.spares(worker, s, key)
}

// outageWaitMs is how much longer a worker that does not back off yet should leave a failed item alone, because there may be an
// outage. The item need not wait if that is 0 or less. last says that the item's next attempt is its last.
//
// Without this wait, an outage in a fleet of small workers or in a trickle of items would use up all attempts before any one worker
// had failed enough items to back off.
func (c *Crew) outageWaitMs(worker *boardpb.Loop, l *boardpb.Lease, last bool) int64 {
	own := c.Board.FailureStreak(worker)
	if isFailing(own) {
		return 0 // it backs off, so spares decides
	}
	hasFailed := own.GetFailures() > 0
	if !last && !hasFailed {
		return 0 // the worker seems healthy, and the item can afford a failure
	}
	failedItems, healthyTMs := c.signsOfOutage(l.Key, hasFailed)
	first := firstFailure(l, healthyTMs)
	if first == nil {
		return 0 // no job has failed the item since the last successful one began
	}

	var waitMs int64
	switch manyFailed := failedItems >= backOffAfter; {
	case manyFailed && last:
		waitMs = c.rideOutMs(worker)
	// An attempt that the item can spare tests whether the outage is over. The items' places in the queue spread those tests from
	// 1 s to 17 minutes, so that one of them comes soon after the end.
	case manyFailed:
		waitMs = min(c.rideOutMs(worker), firstPauseMs<<(l.QueuePos%11))
	// The item itself may be bad. So only its last attempt waits, and only if it has never failed while other jobs succeeded.
	case last && first == firstFailure(l, 0):
		waitMs = c.rideOutForFewFailuresMs(worker)
	default:
		return 0
	}
	return first.EndedTMs + waitMs - c.Board.T()
}

// signsOfOutage looks at all workers whose patterns match a key. failedItems counts the different items in their streaks, and
// healthyTMs is when the latest of their successful jobs began. askerHasFailed says that the worker which asks has failures too.
func (c *Crew) signsOfOutage(key string, askerHasFailed bool) (failedItems int, healthyTMs int64) {
	failed := map[string]bool{}
	for _, m := range c.list() {
		history := m.record.GetHistory()
		if history == nil || !m.pattern.Match(key) {
			continue
		}
		healthyTMs = max(healthyTMs, history.LastBeganTMs)
		// The failures of a broken worker prove no outage. A worker seems broken if it fails while others succeed, or if it has never
		// succeeded and the one that asks has no trouble.
		hasSucceeded := history.LastSuccessTMs > 0
		if seemsBroken := m.record.FailsAlone || !hasSucceeded && !askerHasFailed; seemsBroken {
			continue
		}
		for _, item := range m.record.Keys {
			failed[item] = true
		}
	}
	return len(failed), healthyTMs
}

// firstFailure returns the oldest attempt whose job failed after afterTMs, or nil. It ignores an attempt that seems to have ended later
// than the newest one, l.Previous[0]. Such a time comes from a restored board whose clock was ahead.
func firstFailure(l *boardpb.Lease, afterTMs int64) (first *boardpb.Previous) {
	for _, p := range sinceRetry(l) {
		inPeriod := p.EndedTMs > afterTMs && p.EndedTMs <= l.Previous[0].EndedTMs
		jobFailed := p.EndedBy == boardpb.EndedBy_ENDED_BY_FAILED || p.EndedBy == boardpb.EndedBy_ENDED_BY_TIME_LIMIT
		if inPeriod && jobFailed {
			first = p
		}
	}
	return first
}

// runningProbe returns the latest probe of a slot or worker, if that job still runs. A probe is an item that it gets while it backs off.
func (c *Crew) runningProbe(s *boardpb.FailureStreak) *boardpb.Lease {
	if l := c.Board.Lease(s.ProbeKey); l.GetState() == boardpb.LeaseState_LEASE_STATE_HELD && l.Generation == s.ProbeGeneration {
		return l
	}
	return nil
}

// pauseMs is the time until the next probe of a slot or worker, whose streak is s. The pause counts from the last failure, and
// doubles with each failed probe up to longestMs.
func (c *Crew) pauseMs(s *boardpb.FailureStreak, longestMs int64) int64 {
	dueTMs := s.TMs
	// A probe that runs twice as long as the last failure took is likely to succeed, so the next one need not wait for its end.
	if probe := c.runningProbe(s); probe != nil {
		dueTMs = probe.AcquiredTMs + max(2*s.RanMs, askAgainMs)
	}
	if s.Probes > 0 {
		doublings := min(s.Probes-1, 16) // so that the shift cannot overflow
		dueTMs += min(int64(firstPauseMs)<<doublings, longestMs)
	}
	return max(0, dueTMs-c.Board.T())
}

// Health says how a worker fares, for those who watch it.
type Health struct {
	// Streak is the record that PauseMs comes from, and may be nil. It is the worker's if that backs off or no slot does, and otherwise
	// that of the first failing slot. With retry_for_ms, the slow slot whose pause ends first always stands for its worker.
	Streak *boardpb.FailureStreak
	// BacksOff is about the worker as a whole. If it is true, FailingSlots is empty.
	BacksOff bool
	Draining bool
	// FailingSlots is in ascending order.
	FailingSlots []uint32
	// FailingGroups has the prefixes of the keys for which those slots back off, sorted and each once. It is empty unless the worker
	// has retry_for_ms and its items are under a fair rule.
	FailingGroups []string
	// These say how much is left of the pause before the next probe, of the ride-out, and of the rest that a job has asked for. None is
	// negative. RidesOutMs is 0 unless BacksOff is true, and always with retry_for_ms.
	PauseMs, RidesOutMs, RestsMs int64
}

// HealthOf reports on the worker to which a loop belongs.
func (c *Crew) HealthOf(worker *boardpb.Loop) Health {
	s := c.Board.FailureStreak(worker)
	h := Health{Streak: s, Draining: s.GetHistory().GetDraining(), RestsMs: restsMs(c.Board, s)}
	if judgesWholeWorkers(c.Board) {
		h.BacksOff, h.PauseMs = c.backOffAtLevel4(worker)
		return h
	}
	if RetryForMs(worker) > 0 {
		h.addSlowSlots(c.Board, worker)
		return h
	}
	backsOff := func(s *boardpb.FailureStreak) bool {
		return len(s.GetKeys()) > 0 && c.backsOff(worker, s, s.Keys[len(s.Keys)-1])
	}
	h.BacksOff = backsOff(s)
	if h.BacksOff {
		h.PauseMs, h.RidesOutMs = c.pauseMs(s, longestPauseMs), c.rideOutLeftMs(worker, s)
		return h
	}
	for slot := range separateSlots(worker) {
		if s := c.Board.StreakNamed(slotStreakName(worker, slot)); backsOff(s) {
			h.FailingSlots = append(h.FailingSlots, slot)
			if len(h.FailingSlots) == 1 {
				h.Streak, h.PauseMs = s, c.pauseMs(s, longestPauseMs)
			}
		}
	}
	return h
}

// WorksOn tells whether a worker takes any item of a pattern.
func WorksOn(worker *boardpb.Loop, items state.Pattern) bool {
	return patternOf(worker.Process.Pattern).Overlaps(items)
}
