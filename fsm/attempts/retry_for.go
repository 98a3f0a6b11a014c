package attempts

import (
	"cmp"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file applies the rules of retry_for_*.go to the claims and the ended attempts of a worker with --retry-for. A
// slot runs one job of a worker at a time. One that keeps failing is "slow": it pauses between items. Unlike the rules for other workers
// (the ride-out of crew.go), nothing here guesses whether the item or the worker is at fault.

// askAtOnceMs is the pause after a claim that could look at only one item.
const askAtOnceMs = 10

// chooseWithRetryFor takes the first item that waits neither for the slot's pause nor for a better slot.
func (c *chooser) chooseWithRetryFor() {
	slot := retrySlotOf(c.x, c.loop, c.loop.Process.GetSlot())
	fleet := newFleet(c.x, c.loop)
	pauseMs := slot.pauseLeftMs()
	// A slow slot runs one item at a time, so it must wait while its last item still runs.
	if slot.streak != nil && c.runningProbe(slot.streak) != nil {
		pauseMs = askAgainMs
	}
	paused, leftToOthers := false, false
	skips := func(key string) bool {
		if pauseMs > 0 && slot.holdsBack(fleet, key) {
			paused = true
			return true
		}
		leaves := c.leavesRetry(fleet, c.x.Lease(key))
		leftToOthers = leftToOthers || leaves
		return leaves
	}
	c.chooseFirst(skips)
	switch {
	case c.Key != "":
		if slot.holdsBack(fleet, c.Key) {
			// The slot is slow, so this item is a probe: it shows whether the slot works again.
			c.Key = c.likeliestToSucceed(slot, skips)
			c.probes = append(c.probes, slot.streak)
		}
	// This claim could not search the queues, which may hold an item that need not wait.
	case paused && c.claim.Spaces == nil:
		c.Why, c.PauseMs = boardpb.FieldLeftToOthers, askAtOnceMs
	case paused && !leftToOthers:
		c.Why, c.PauseMs = boardpb.FieldSlotPaused, pauseMs
	case separateSlots(c.loop) > 0 && paused: // separateSlots is 0 for a worker with a single slot
		c.Why = boardpb.FieldLeftToOtherSlots
	}
}

// leavesRetry tells whether an item waits for another worker or slot.
func (c *chooser) leavesRetry(fleet *fleet, l *boardpb.Lease) bool {
	if c.keepsApart(l) {
		return true
	}
	if wait, hasKeeper := c.waitForKeeper(c.loop, l); hasKeeper {
		return wait.Why != ""
	}
	if fleet.leavesTo(l, l.Retries.GetNeedsSecondSlot() || c.nextReachesLimit(l)) == nil {
		return false
	}
	if separateSlots(c.loop) > 0 {
		c.Why = boardpb.FieldLeftToOtherSlots
	}
	return true
}

// likeliestToSucceed returns the item that a slow slot should run instead of the chosen one. Among the items of the same group,
// it prefers the fewest failures, then the key that is least like the slot's failed ones, and then the last in the queue. A
// block of bad items then costs no pauses.
func (c *chooser) likeliestToSucceed(slot retrySlot, skips func(key string) bool) string {
	rank := func(key string) []int {
		return []int{int(c.x.Lease(key).Retries.GetFailures()), likeness(key, slot.streak.Keys)}
	}
	best, bestRank := c.Key, rank(c.Key)
	group := c.x.FairGroup(c.Key)
	if c.claim.Spaces == nil {
		return best
	}
	c.x.SampleClaimable(c.claim.Pattern, c.claim.Spaces, c.claim.Claimant, c.claim.Op.After, func(key string) {
		if c.x.FairGroup(key) != group {
			return
		}
		if r := rank(key); slices.Compare(r, bestRank) <= 0 && !skips(key) {
			best, bestRank = key, r
		}
	})
	return best
}

func endWithRetryFor(x *state.Txn, l *boardpb.Lease, loop *boardpb.Loop, e Ending) {
	switch e.Cause {
	case boardpb.EndedBy_ENDED_BY_COMPLETED:
		noteSlotSuccess(x, loop, l.Key)
		if !isProven(x, loop) {
			worker := changedWorker(x, loop)
			markProven(worker.History, loop)
			x.PutFailureStreak(worker)
		}
		recordSuccess(x, l, loop) // for the workers with a ride-out that share its queue
	case boardpb.EndedBy_ENDED_BY_FAILED, boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		if e.Failed {
			noteSlotFailure(x, loop, l)
		}
	}
}

// addSlowSlots completes the health of a worker with retry_for_ms.
func (h *Health) addSlowSlots(b Board, worker *boardpb.Loop) {
	slowForAll := uint32(0)
	for number := range slotCount(worker) {
		slot := retrySlotOf(b, worker, number)
		groups := slot.slowGroups()
		if len(groups) == 0 || !slot.hasFailedLately() {
			continue
		}
		if len(h.FailingSlots) == 0 || slot.pauseLeftMs() < h.PauseMs {
			h.Streak, h.PauseMs = slot.streak, slot.pauseLeftMs()
		}
		h.FailingSlots = append(h.FailingSlots, number)
		if slices.Contains(groups, "") { // the slot is slow for all groups of items
			slowForAll++
		} else {
			h.FailingGroups = append(h.FailingGroups, groups...)
		}
	}
	slices.Sort(h.FailingGroups)
	h.FailingGroups = slices.Compact(h.FailingGroups)
	if slowForAll == slotCount(worker) {
		h.BacksOff, h.FailingSlots = true, nil
	}
}

// ClaimLimit is the limit on attempts for a claim of a loop. asked is the claim's own limit, and 0 means no limit.
func ClaimLimit(loop *boardpb.Loop, asked uint32) uint32 {
	if RetryForMs(loop) > 0 {
		return cmp.Or(asked, retryForAttempts)
	}
	return asked
}
