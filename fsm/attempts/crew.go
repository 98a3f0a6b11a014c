package attempts

import (
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file judges workers and their slots by their streaks of failures: who backs off, for how long, and whether a
// healthier one could take an item. A slot runs one job of a worker at a time. A worker is named by one of its loops, which are
// its sessions on the board. A ride-out is the time for which a failing worker holds back the last attempts of items, in the
// hope that an outage ends. docs/internals/ride-out.md states the policy.

const (
	firstPauseMs     = 1000
	longestPauseMs   = 60_000
	defaultRideOutMs = 1_800_000 // at most
)

// Crew is the workers of a board. It lists them on first use and caches the list, so it is valid only for one decision or
// one read.
type Crew struct {
	Board   Board
	members []member
}

type member struct {
	loop    *boardpb.Loop
	pattern state.Pattern
	record  *boardpb.FailureStreak
	unfit   bool // nobody should wait for it: it fails or rests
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
	return isFailing(b.FailureStreak(worker)) || slotsOf(worker) > 0 && !hasSlotBelow(b, worker, backOffAfter)
}

// hasSlotBelow tells whether any slot of a worker has failed fewer than that many items in a row.
func hasSlotBelow(b Board, worker *boardpb.Loop, strikes uint32) bool {
	for slot := range slotsOf(worker) {
		if b.StreakNamed(SlotName(worker, slot)).GetStrikes() < strikes {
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

// rideOutMs is how long a worker waits while everybody fails. manyFailed says that many different items have failed. If only a few
// have, bad items are likelier than an outage. In that case the worker waits only if its user has set a ride-out, and with
// --until-empty only briefly.
func (c *Crew) rideOutMs(worker *boardpb.Loop, manyFailed bool) int64 {
	policy, h := worker.Process.Policy, c.Board.FailureStreak(worker).GetHistory()
	// A worker earns patience by working: the time from its first success to its last, without the outages.
	earned := h.GetLastSuccessTMs() - h.GetFirstSuccessTMs() - h.GetWaitedMs()
	// A script may be waiting for a worker with --until-empty to exit, so that worker earns far less. Older workers send no policy,
	// and are treated the same.
	if policy == nil || policy.UntilEmpty {
		earned = earned/10 - h.GetWaitedMs()
	}
	switch {
	case manyFailed && !setsRideOut(worker):
		return min(earned, defaultRideOutMs)
	case !manyFailed && policy.GetUntilEmpty():
		return min(earned, policy.GetRideOutMs())
	}
	return policy.GetRideOutMs()
}

func setsRideOut(worker *boardpb.Loop) bool {
	return worker.Process.Policy != nil && worker.Process.Policy.RideOutMs != nil
}

// rideOutLeftMs is what is left of the ride-out of a failing slot or worker, whose streak is s. If it has seen others do
// better, it gets the whole default time even if it has never succeeded itself.
func (c *Crew) rideOutLeftMs(worker *boardpb.Loop, s *boardpb.FailureStreak) int64 {
	const manyFailed = true
	ms := c.rideOutMs(worker, manyFailed)
	if s.OthersTMs > 0 && !setsRideOut(worker) {
		ms = defaultRideOutMs
	}
	began := s.BackOffTMs
	if whole := c.Board.FailureStreak(worker); isFailing(whole) { // its slots get no second ride-out
		began = min(began, whole.BackOffTMs)
	}
	// Each sign that others do better (OthersTMs) starts the ride-out anew.
	endTMs := max(began, s.OthersTMs) + ms
	return max(0, endTMs-c.Board.T())
}

// spares tells whether a failing slot or worker, whose streak is s, should save the attempts of an item. It should while
// the item may still succeed: because the outage may end, or because a healthier slot or worker can take the item.
func (c *Crew) spares(worker *boardpb.Loop, s *boardpb.FailureStreak, key string) bool {
	switch {
	case !isFailing(s):
		return false
	case c.rideOutLeftMs(worker, s) > 0:
		return true
	case isHurried(worker, c.Board.Lease(key)) && c.Board.T() >= max(s.BackOffTMs, s.OthersTMs)+retryWaitMs:
		return false
	}
	if isOfSlot := s.History == nil; isOfSlot && hasSlotBelow(c.Board, worker, backOffAfter) {
		return true
	}
	return c.find(key, func(m member) bool { return !m.unfit }) != nil
}

// isHurried tells whether an item waits only briefly for a better slot. That is so with a ride-out of 0, and for an item
// that a job has posted, because that job may be waiting for the item in the better slot.
func isHurried(worker *boardpb.Loop, l *boardpb.Lease) bool {
	return l.GetLineage().GetParentPoster() != "" || setsRideOut(worker) && worker.Process.Policy.GetRideOutMs() == 0
}

func (c *Crew) backsOff(worker *boardpb.Loop, s *boardpb.FailureStreak, key string) bool {
	return isFailing(s) && worker.Process.BacksOffAlone || c.spares(worker, s, key)
}

// outageWaitMs is how much longer a worker should leave an item alone because there may be an outage. It applies to a worker that
// does not back off yet, and to an item that has failed since the last success of any worker. last says that the item's next attempt
// is its last. Without this wait, an outage in a fleet of small workers or in a trickle of items would use up all attempts before any
// one worker had failed five items.
func (c *Crew) outageWaitMs(worker *boardpb.Loop, l *boardpb.Lease, last bool) int64 {
	mine := c.Board.FailureStreak(worker)
	if isFailing(mine) || !last && mine.GetFailures() == 0 {
		return 0
	}
	failed, succeededTMs := map[string]bool{}, int64(0)
	for _, m := range c.list() {
		if h := m.record.GetHistory(); h != nil && m.pattern.Match(l.Key) {
			succeededTMs = max(succeededTMs, h.LastBeganTMs)
			// The failures of a worker that is probably broken prove no outage. That is a worker that fails while others succeed, or one
			// that has never succeeded while the asking worker has no failures.
			if !m.record.FailsAlone && (h.LastSuccessTMs > 0 || mine.GetFailures() > 0) {
				for _, key := range m.record.Keys {
					failed[key] = true
				}
			}
		}
	}
	first := firstFailure(l, succeededTMs)
	if first == nil {
		return 0
	}
	manyFailed := len(failed) >= backOffAfter
	if !manyFailed {
		// The item itself may be bad. So only its last attempt waits, and only if all its failures came after the last success.
		waits := last && first == firstFailure(l, 0)
		if !waits {
			return 0
		}
	}
	ms := c.rideOutMs(worker, manyFailed)
	if !last { // the spare attempts are spread from 1 s to 17 minutes, so that one of them finds the outage's end
		ms = min(ms, firstPauseMs<<(l.QueuePos%11))
	}
	return first.EndedTMs + ms - c.Board.T()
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

// pauseMs is the time until the next probe. A probe that runs twice as long as the last failure took is likely to
// succeed, so the next one need not wait for its end.
func (c *Crew) pauseMs(s *boardpb.FailureStreak, longestMs int64) int64 {
	from := s.TMs
	if l := c.runningProbe(s); l != nil {
		from = l.AcquiredTMs + max(2*s.RanMs, askAgainMs)
	}
	if s.Probes > 0 {
		from += min(int64(firstPauseMs)<<min(s.Probes-1, 16), longestMs)
	}
	return max(0, from-c.Board.T())
}

// Health says how a worker fares, for those who watch it.
type Health struct {
	Streak                       *boardpb.FailureStreak // of the worker if that backs off or no slot does, else of the first such slot
	BacksOff, Draining           bool
	FailingSlots                 []uint32 // unless the whole worker backs off
	FailingGroups                []string // with retry_for_ms under a fair rule: the prefixes of the keys for which those slots back off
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
	for slot := range slotsOf(worker) {
		if s := c.Board.StreakNamed(SlotName(worker, slot)); backsOff(s) {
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
