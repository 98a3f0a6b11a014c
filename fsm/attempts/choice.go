package attempts

import (
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file picks the item for a worker's claim. That is usually the first ready one. But an item that has failed may wait for a
// healthier worker or slot, and a worker that keeps failing backs off: it gets only probes. The file uses these words:
//   - A slot runs one job of a worker at a time. It claims through a loop, which is its session on the board.
//   - A streak records the failures of a slot or a worker since its last success. Only a worker's streak has a History.
//   - A probe is a single item that tests whether a worker or slot works again. The pauses between probes grow.
//   - A ride-out is a time in which failing workers hold back the last attempts of items, in the hope that an outage ends.
//   - To spare an item is to leave it alone, so that a failing worker or slot does not use up its attempts.

const (
	// askAgainMs is the pause of a worker that passes over ready items. It polls instead of joining the waiting claims,
	// because no change of an item would tell the board that the time is up or that the better worker has left.
	askAgainMs = 500
	// arrivalPauseMs caps the pause before a probe with an item that has arrived since the last failure, because that
	// item may be of another kind.
	arrivalPauseMs = 2000

	// A failed item waits up to retryWaitMs for a better worker. Its last attempt waits longer, because the other workers may be
	// busy with long jobs while a broken machine is always free.
	retryWaitMs       = 30_000
	lastAttemptWaitMs = 3_600_000
)

// Claim is a claim_next of a worker. First is the key of the first ready item. If Spaces is nil, the claim cannot search
// the queues, and so can get no other item.
type Claim struct {
	Op       *boardpb.ClaimNext
	First    string
	Pattern  state.Pattern
	Spaces   []*state.Space
	Claimant string
}

func (claim Claim) firstExcept(x *state.Txn, skip func(key string) bool) string {
	if !skip(claim.First) {
		return claim.First
	}
	return x.FirstClaimableExcept(claim.Pattern, claim.Spaces, claim.Claimant, claim.Op.After, skip)
}

// isTried tells whether an item has used an attempt since it was posted or reopened.
func isTried(l *boardpb.Lease) bool {
	return used(l) > 0 && l.EndedBy != boardpb.EndedBy_ENDED_BY_REOPENED
}

// isLast tells whether an item has been tried, and its next attempt is the last that the limits allow.
func (claim Claim) isLast(x *state.Txn, key string) bool {
	l := x.Lease(key)
	reaches := func(limit uint32) bool { return limit > 0 && used(l)+1 >= limit }
	reachesOwnLimit := reaches(claim.Op.MaxAttempts) || reaches(x.Space(key).MaxAttempts)
	return isTried(l) && (reachesOwnLimit || claim.nextFailureParks(x, l))
}

// Choice is the item for a claim. If Key is empty, Why says why there is none, and PauseMs when to ask again.
type Choice struct {
	Key string
	// Why and PauseMs may be set beside a Key, and then mean nothing.
	Why     string
	PauseMs int64
	// probes has the stored streaks of the worker and the slot, in that order, as far as they back off. The chosen item is a probe
	// for each of them.
	probes []*boardpb.FailureStreak
}

// Granted notes the grant of the chosen item in the streaks for which it is a probe.
func (c Choice) Granted(x *state.Txn, generation uint64) {
	for _, s := range c.probes {
		s = proto.CloneOf(s)
		s.ProbeKey, s.ProbeGeneration = c.Key, generation
		if judgesWholeWorkers(x) {
			s.Probes++
		}
		x.PutFailureStreak(s)
	}
}

// Choose decides the claim of the command's loop.
func Choose(x *state.Txn, claim Claim) Choice {
	loop := x.Loop(x.Command().Loop)
	if judgesWholeWorkers(x) {
		return chooseAtLevel4(x, loop, claim)
	}
	worker, slot := streaksOf(x, loop)
	if ms := restsMs(x, worker); ms > 0 {
		return Choice{Why: boardpb.FieldLeftToOthers, PauseMs: ms}
	}
	// The common case ends early: nobody backs off, and the first item has had no attempt.
	mayBackOff := isFailing(worker) || isFailing(slot)
	if RetryForMs(loop) > 0 {
		mayBackOff = retrySlotOf(x, loop, loop.Process.GetSlot()).holdsBack(newFleet(x, loop), claim.First)
	}
	if !mayBackOff && len(x.Lease(claim.First).Previous) == 0 {
		return Choice{Key: claim.First}
	}
	c := &chooser{Crew: Crew{Board: x}, Choice: Choice{Why: boardpb.FieldLeftToOthers, PauseMs: askAgainMs}, x: x, loop: loop, claim: claim}
	if RetryForMs(loop) > 0 {
		c.chooseWithRetryFor()
		return c.Choice
	}
	// The worker's streak holds back only a slot that has failed too, or a worker's only slot. A slot whose last job has succeeded goes
	// on: among many slots, five bad items in a row are common.
	slotHasFailed := slot != nil
	isOnlySlot := separateSlots(loop) == 0
	if (slotHasFailed || isOnlySlot) && c.backsOff(loop, worker, claim.First) {
		c.probes = append(c.probes, worker)
	}
	if c.backsOff(loop, slot, claim.First) {
		c.probes = append(c.probes, slot)
	}
	if len(c.probes) > 0 {
		c.chooseProbe()
	} else {
		c.chooseFirst(c.skips)
	}
	return c.Choice
}

// chooser makes the Choice for one claim.
type chooser struct {
	Crew
	Choice
	x     *state.Txn
	loop  *boardpb.Loop
	claim Claim

	// crashed is nil until runningAfterCrash has looked, and never afterwards.
	crashed []*boardpb.Lease
}

// skips tells whether the claim must pass over a ready item, and notes the reason for the answer.
func (c *chooser) skips(key string) bool {
	if c.keepsApart(c.x.Lease(key)) {
		return true
	}
	why := c.WaitOf(c.loop, c.x.Lease(key), c.claim.isLast(c.x, key)).Why
	if why == "" {
		return false
	}
	// The answer gives one reason for all skipped items, and FieldLeftToOtherSlots wins over the other reasons. The answer names a
	// ride-out only if the worker has set one itself.
	isDefaultRideOut := why == boardpb.FieldRidingOut && !setsRideOut(c.loop)
	if c.Why != boardpb.FieldLeftToOtherSlots && !isDefaultRideOut {
		c.Why = why
	}
	return true
}

// chooseFirst takes the first item for which the function skips returns false. It prefers an item whose jobs do not keep asking their
// workers to pause. If the front of the queue has none, it samples the rest, because the skipped items may be waiting for another to
// succeed.
func (c *chooser) chooseFirst(skips func(key string) bool) {
	avoids := func(key string) bool { return skips(key) || c.keepsPausing(c.x.Lease(key)) }
	c.Key = c.claim.firstExcept(c.x, avoids)
	if c.Key != "" || c.claim.Spaces == nil {
		return
	}
	c.x.SampleClaimable(c.claim.Pattern, c.claim.Spaces, c.claim.Claimant, c.claim.Op.After, func(key string) {
		if c.Key == "" && !avoids(key) {
			c.Key = key
		}
	})
	if c.Key == "" {
		c.Key = c.claim.firstExcept(c.x, skips)
	}
}

// keepsPausing tells whether the latest jobs of an item, at least two, have all asked their workers to pause. The item
// itself may be the cause, as a request above the provider's limit is, so other items go first. They do so for ten times
// the span from the oldest of those jobs to the newest.
func (c *chooser) keepsPausing(l *boardpb.Lease) bool {
	n := 0
	for n < len(l.Previous) && c.x.AttemptLog(l.Key, l.Previous[n].Generation).GetPausedWorker() {
		n++
	}
	if n < 2 || c.isFromAnotherClock(l) {
		return false
	}
	newestTMs, oldestTMs := l.Previous[0].EndedTMs, l.Previous[n-1].EndedTMs
	return c.x.T()-newestTMs < 10*(newestTMs-oldestTMs)
}

// chooseProbe picks the item for a worker or slot that backs off, unless that must still pause. It takes the item that
// has most attempts left and is least like the failed ones, and among equals the last in the queue.
func (c *chooser) chooseProbe() {
	s := c.probes[len(c.probes)-1] // the slot's streak if the slot backs off, and otherwise the worker's
	// An item that has arrived since the last failure is worth an early try, unless the worker backs off by itself
	// or fails while others succeed.
	arrived := func(l *boardpb.Lease) bool {
		isNew := !isTried(l) && l.Rev > s.Rev
		return isNew && !s.FailsAlone && !c.loop.Process.BacksOffAlone
	}
	var best *boardpb.Lease
	// Lower ranks are better. [0] is 0 for an item that has just arrived, 2 for one that keeps pausing its workers, and otherwise 1. [1]
	// is the number of attempts used. [2] is the likeness to the keys that have failed.
	var bestRank [3]int
	consider := func(key string) {
		l, rank := c.x.Lease(key), [3]int{1, 0, likeness(key, s.Keys)}
		if c.keepsPausing(l) {
			rank[0] = 2
		} else if isTried(l) {
			rank[1] = int(used(l))
		} else if arrived(l) {
			rank[0] = 0
		}
		if best != nil && slices.Compare(rank[:], bestRank[:]) > 0 {
			return
		}
		// A broken slot gets no tried items, or it would bring every item of a long run to its last attempt.
		if s.FailsAlone && isTried(l) && c.spares(c.loop, s, key) {
			return
		}
		if !c.skips(key) {
			best, bestRank = l, rank
		}
	}
	consider(c.claim.First)
	c.x.SampleClaimable(c.claim.Pattern, c.claim.Spaces, c.claim.Claimant, c.claim.Op.After, consider)
	longestMs := int64(longestPauseMs)
	if best != nil && arrived(best) {
		longestMs = arrivalPauseMs
	}
	// Each streak gives its reason. The first one that must still pause leaves the claim without an item.
	for _, s := range c.probes {
		if isOfSlot := s.History == nil; isOfSlot {
			c.Why = boardpb.FieldLeftToOtherSlots
		} else if best != nil || c.Why == boardpb.FieldLeftToOthers {
			c.Why = boardpb.FieldBackingOff
		}
		if ms := c.pauseMs(s, longestMs); ms > 0 {
			// While a probe runs, the short default pause stays, because a success ends the back-off at once.
			if c.runningProbe(s) == nil {
				c.PauseMs = ms
			}
			return
		}
	}
	c.Key = best.GetKey()
}

// likeness is the length of the longest prefix that a key shares with any of the others.
func likeness(key string, others []string) (most int) {
	for _, other := range others {
		n := 0
		for n < min(len(key), len(other)) && key[n] == other[n] {
			n++
		}
		most = max(most, n)
	}
	return most
}

// Wait says why a slot leaves a ready item alone. It is the zero value if the slot takes the item.
type Wait struct {
	Why         string        // a value of Result.Field
	For         *boardpb.Loop // a better worker, or nil
	KeepsOutput bool          // that worker's host has the job's output
	Ms          int64         // how much longer at most; 0 is unknown
}

// WaitOf tells whether the slot of a loop must leave an item alone. last says that a failure would park the item.
func (c *Crew) WaitOf(loop *boardpb.Loop, l *boardpb.Lease, last bool) Wait {
	if len(l.Previous) == 0 {
		return Wait{}
	}
	if w, hasKeeper := c.waitForKeeper(loop, l); hasKeeper || RetryForMs(loop) > 0 {
		return w
	}
	now := c.Board.T()
	if w := c.leavesToWorker(loop, l, last); w.Why != "" || !isTried(l) || judgesWholeWorkers(c.Board) {
		return w
	}
	worker, slot := streaksOf(c.Board, loop)
	if last && c.spares(loop, worker, l.Key) {
		return Wait{Why: boardpb.FieldRidingOut, Ms: c.rideOutLeftMs(loop, worker)}
	}
	if last && c.spares(loop, slot, l.Key) {
		return Wait{Why: boardpb.FieldLeftToOtherSlots}
	}
	// No wait helps an item that was itself found at fault, and none can be timed for an item from another clock.
	if isBlamed(l) || c.isFromAnotherClock(l) {
		return Wait{}
	}
	if ms := c.outageWaitMs(loop, l, last); ms > 0 {
		return Wait{Why: boardpb.FieldRidingOut, Ms: ms}
	}
	// A last attempt waits for a slot without failures if this slot is in doubt. One failure of another item raises
	// no doubt, because after an outage each slot has failed once.
	slotInDoubt := slot.GetFailures() > 1 || slices.Contains(slot.GetKeys(), l.Key)
	if !last || !slotInDoubt {
		return Wait{}
	}
	longestMs := int64(lastAttemptWaitMs)
	if isHurried(loop, l) {
		longestMs = retryWaitMs
	}
	if ms := l.Previous[0].EndedTMs + longestMs - now; ms > 0 && hasSlotBelow(c.Board, loop, 1) {
		return Wait{Why: boardpb.FieldLeftToOtherSlots, Ms: ms}
	}
	return Wait{}
}

// waitForKeeper makes an item wait for its keeper: a worker on the host that has kept the output of the item's last job.
// For a loop on that host, hasKeeper is true and the wait is empty.
func (c *Crew) waitForKeeper(loop *boardpb.Loop, l *boardpb.Lease) (_ Wait, hasKeeper bool) {
	if len(l.Previous) == 0 {
		return Wait{}, false
	}
	log := c.Board.AttemptLog(l.Key, l.Previous[0].Generation)
	leftMs := log.GetKeepsOutputTMs() + lastAttemptWaitMs - c.Board.T()
	if log.GetKeepsOutputTMs() <= 0 || leftMs <= 0 {
		return Wait{}, false
	}
	if log.Process.GetHost() == loop.Process.Host {
		return Wait{}, true
	}
	hasOutput := func(m member) bool { // even if it rests, since anybody else would pay for the job again
		return m.loop.Process.Host == log.Process.GetHost() && !failsEverywhere(c.Board, m.loop)
	}
	if keeper := c.find(l.Key, hasOutput); keeper != nil {
		return Wait{Why: boardpb.FieldLeftToOthers, For: keeper, KeepsOutput: true, Ms: leftMs}, true
	}
	return Wait{}, false
}

// isFromAnotherClock tells that an item was restored from a cluster whose board time was ahead, so no wait can count from its attempts.
func (c *Crew) isFromAnotherClock(l *boardpb.Lease) bool {
	return l.Previous[0].EndedTMs > c.Board.T()
}

// leavesToWorker looks for a worker that is less likely to fail an item again.
func (c *Crew) leavesToWorker(worker *boardpb.Loop, l *boardpb.Lease, last bool) Wait {
	failed := failuresOf(c.Board, l)
	if len(failed) == 0 {
		return Wait{}
	}
	me := member{loop: worker, unfit: failsEverywhere(c.Board, worker)}
	until := failed[0].RetryTMs + retryWaitMs
	if last && isTried(l) {
		until = failed[0].RetryTMs + lastAttemptWaitMs
		// In a long queue, every item has waited past that time. So an unfit worker also counts from its own last failure.
		if me.unfit {
			until = max(until, c.Board.FailureStreak(worker).GetTMs()+lastAttemptWaitMs)
		}
	}
	if mine := me.risk(failed); mine > 0 && c.Board.T() < until {
		if better := c.find(l.Key, func(m member) bool { return m.risk(failed) < mine }); better != nil {
			return Wait{Why: boardpb.FieldLeftToOthers, For: better, Ms: until - c.Board.T()}
		}
	}
	return Wait{}
}

// risk ranks how likely a worker is to fail an item again.
func (m member) risk(failed []*boardpb.AttemptLog) int {
	switch p := m.loop.Process; {
	case m.unfit:
		return 3
	case slices.ContainsFunc(failed, func(f *boardpb.AttemptLog) bool { return f.Process.WorkerId == p.WorkerId }):
		return 2
	case slices.ContainsFunc(failed, func(f *boardpb.AttemptLog) bool { return f.Process.Host == p.Host }):
		return 1
	}
	return 0
}
