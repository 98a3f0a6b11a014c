package attempts

import (
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A slot runs one job of a worker at a time. After too many failures in a row it becomes slow: it pauses before each
// further item. Under a rule with fair turns, failures count for each group of keys, so that the bad items of one team do
// not slow down the others.

// A strike is the failure of an untried item. A failed retry is no strike. If it were, the bad items at the end of a run would
// hold each other up, and nobody could say when the run ends.
const (
	// This many strikes in a row in one group slow the slot down for that group.
	strikesForGroup = 5
	// This many strikes in a row, in whichever groups, slow it down for all. Otherwise an outage would cost failed jobs in each group.
	strikesForAll = 12

	longestSlotPauseMs = 2 * 60_000
	rememberedGroups   = 64
	rememberedKeys     = 5
)

// retrySlot is one slot of a worker with retry_for_ms, with what it has failed lately.
type retrySlot struct {
	// streak is nil if the slot has no failures on record. It is the stored record, so it must be replaced by a copy before addStrike
	// or forgetGroup changes it.
	streak *boardpb.FailureStreak
	board  Board
	worker *boardpb.Loop // any loop of the worker, which need not be this slot's
}

// retrySlotOf returns the slot with a number. worker may be any loop of its worker.
func retrySlotOf(b Board, worker *boardpb.Loop, number uint32) retrySlot {
	return retrySlot{streak: b.StreakNamed(slotStreakName(worker, number)), board: b, worker: worker}
}

// slotCount is how many slots a worker has.
func slotCount(worker *boardpb.Loop) uint32 { return max(1, worker.Process.GetPolicy().GetSlots()) }

// slowGroups lists the prefixes of the groups for which the slot has slowed down. "" stands for no group in particular.
func (s retrySlot) slowGroups() (prefixes []string) {
	if s.streak.GetStrikes() >= strikesForAll {
		return []string{""}
	}
	for _, g := range s.streak.GetGroups() {
		if g.Strikes >= strikesForGroup {
			prefixes = append(prefixes, g.Prefix)
		}
	}
	return prefixes
}

func (s retrySlot) isSlowFor(key string) bool {
	if s.streak == nil {
		return false
	}
	return s.streak.Strikes >= strikesForAll || s.strikesIn(s.board.FairGroup(key)) >= strikesForGroup
}

func (s retrySlot) strikesIn(group string) uint32 {
	for _, g := range s.streak.GetGroups() {
		if g.Prefix == group {
			return g.Strikes
		}
	}
	return 0
}

// holdsBack tells whether an item has to wait for the slot's pauses. A worker retries a failed item for the time RetryForMs(s.worker). Once the
// slot has been slow for that long, retried items wait only in the hope of a better slot, so that they come to an end.
func (s retrySlot) holdsBack(fleet *fleet, key string) bool {
	if !s.isSlowFor(key) {
		return false
	}
	if s.board.T()-s.streak.BackOffTMs < RetryForMs(s.worker) {
		return true
	}
	l := s.board.Lease(key)
	isUntried := l.GetRetries() == nil
	return isUntried || !slowSlotsTakeAllRetries(s.board) && fleet.expectsFastSlot(l)
}

// HoldsBackOnAllSlots tells whether an item has to wait for the pauses of each slot of a worker with retry_for_ms.
func HoldsBackOnAllSlots(b Board, worker *boardpb.Loop, key string) bool {
	fleet := newFleet(b, worker)
	for number := range slotCount(worker) {
		if !retrySlotOf(b, worker, number).holdsBack(fleet, key) {
			return false
		}
	}
	return true
}

// pauseLeftMs is the rest of the pause of a slow slot. There is no pause before its first job as a slow slot, because the strikes may
// have been bad items.
func (s retrySlot) pauseLeftMs() int64 {
	if s.streak.GetProbes() == 0 {
		return 0
	}
	pauseMs := min(doublingPauseMs(s.streak.Probes-1), RetryForMs(s.worker)/10, longestSlotPauseMs)
	return max(0, s.streak.TMs+pauseMs-s.board.T())
}

// hasFailedLately is false for a slot that is slow only because it has had no item with which to prove itself.
func (s retrySlot) hasFailedLately() bool {
	return s.streak != nil && s.board.T()-s.streak.TMs <= longestRetryPauseMs
}

// noteSlotFailure records that the job of a held lease has failed on the slot of a loop.
func noteSlotFailure(x *state.Txn, loop *boardpb.Loop, l *boardpb.Lease) {
	s := retrySlotOf(x, loop, loop.Process.GetSlot())
	s.streak = proto.CloneOf(s.streak)
	if s.streak == nil {
		s.streak = &boardpb.FailureStreak{Worker: slotStreakName(loop, loop.Process.GetSlot()), Pattern: loop.Process.Pattern}
	}
	streak := s.streak
	// An item that was granted before the loop's last failure was in the same batch, and a batch counts only once.
	sameBatch := streak.Loop == l.Loop && l.Rev < streak.Rev
	// holdsBack judges a retry by how long it has waited, which a held item no longer shows. So the mark of its grant counts too.
	failedAsProbe := isProbe(streak, l) && s.isSlowFor(l.Key) && !slowSlotsTakeAllRetries(x)
	switch {
	case sameBatch:
		return
	case failedAsProbe || s.holdsBack(newFleet(x, loop), l.Key):
		streak.Probes++ // Probes counts the failures of a slow slot, each of which doubles its pause
	case leaseinfo.UsedAttempts(l) == 1: // this was the item's first attempt
		s.addStrike(l.Key)
	default:
		return
	}
	streak.Failures++
	streak.Loop = strings.Clone(l.Loop)
	streak.Rev = x.Rev()
	streak.Keys = keepLast(append(streak.Keys, strings.Clone(l.Key)), rememberedKeys)
	// The pause counts from TMs. If the slot is slow only for other groups, TMs stays, so that this failure does not prolong their pause.
	if s.isSlowFor(l.Key) || len(s.slowGroups()) == 0 {
		streak.TMs = x.T()
	}
	x.PutFailureStreak(streak)
}

func (s retrySlot) addStrike(key string) {
	group := strings.Clone(s.board.FairGroup(key))
	struck := &boardpb.GroupStrikes{Prefix: group, Strikes: s.strikesIn(group) + 1}
	s.forgetGroup(group)
	s.streak.Groups = keepLast(append(s.streak.Groups, struck), rememberedGroups)
	s.streak.Strikes++
	if s.isSlowFor(key) { // new trouble begins with short pauses
		s.streak.Probes = 0
		s.streak.BackOffTMs = s.board.T()
	}
}

func (s retrySlot) forgetGroup(group string) {
	s.streak.Groups = slices.DeleteFunc(s.streak.Groups, func(g *boardpb.GroupStrikes) bool { return g.Prefix == group })
}

// noteSlotSuccess brings the slot of a loop back to full speed for the group of a key.
func noteSlotSuccess(x *state.Txn, loop *boardpb.Loop, key string) {
	s := retrySlotOf(x, loop, loop.Process.GetSlot())
	group := x.FairGroup(key)
	if s.streak.GetStrikes() == 0 && s.strikesIn(group) == 0 {
		return
	}
	s.streak = proto.CloneOf(s.streak)
	s.streak.Strikes = 0
	s.forgetGroup(group)
	if len(s.streak.Groups) == 0 {
		s.streak.Failures = 0 // PutFailureStreak removes a streak without failures
	}
	x.PutFailureStreak(s.streak)
}

func keepLast[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }

// slotStreakName is the name of the streak of one slot of a worker.
func slotStreakName(worker *boardpb.Loop, slot uint32) string {
	return state.WorkerOf(worker) + "#" + strconv.Itoa(int(slot))
}
