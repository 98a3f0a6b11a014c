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

// Slot is one slot of a worker with what it has failed lately.
type Slot struct {
	Streak *boardpb.FailureStreak // nil without strikes
	board  RetryBoard
	worker *boardpb.Loop
}

// SlotOf returns the slot with a number. worker may be any loop of its worker.
func SlotOf(b RetryBoard, worker *boardpb.Loop, number uint32) Slot {
	return Slot{Streak: b.StreakNamed(SlotName(worker, number)), board: b, worker: worker}
}

// Slots is how many slots a worker has.
func Slots(worker *boardpb.Loop) uint32 { return max(1, worker.Process.GetPolicy().GetSlots()) }

// slowGroups lists the prefixes of the groups for which the slot has slowed down. "" stands for no group in particular.
func (s Slot) slowGroups() (prefixes []string) {
	if s.Streak.GetStrikes() >= strikesForAll {
		return []string{""}
	}
	for _, g := range s.Streak.GetGroups() {
		if g.Strikes >= strikesForGroup {
			prefixes = append(prefixes, g.Prefix)
		}
	}
	return prefixes
}

func (s Slot) isSlowFor(key string) bool {
	if s.Streak == nil {
		return false
	}
	return s.Streak.Strikes >= strikesForAll || s.strikesIn(s.board.FairGroup(key)) >= strikesForGroup
}

func (s Slot) strikesIn(group string) uint32 {
	for _, g := range s.Streak.GetGroups() {
		if g.Prefix == group {
			return g.Strikes
		}
	}
	return 0
}

// HoldsBack tells whether an item has to wait for the slot's pauses. A worker retries a failed item for the time RetryForMs(s.worker). Once the
// slot has been slow for that long, only untried items wait, so that the retried items come to an end.
func (s Slot) HoldsBack(key string) bool {
	if !s.isSlowFor(key) {
		return false
	}
	return s.board.T()-s.Streak.BackOffTMs < RetryForMs(s.worker) || s.board.Lease(key).GetRetries() == nil
}

// pauseLeftMs is the rest of the pause of a slow slot. There is no pause before its first job as a slow slot, because the strikes may
// have been bad items.
func (s Slot) pauseLeftMs() int64 {
	if s.Streak.GetProbes() == 0 {
		return 0
	}
	pauseMs := min(doublingPauseMs(s.Streak.Probes-1), RetryForMs(s.worker)/10, longestSlotPauseMs)
	return max(0, s.Streak.TMs+pauseMs-s.board.T())
}

// hasFailedLately is false for a slot that is slow only because it has had no item with which to prove itself.
func (s Slot) hasFailedLately() bool {
	return s.Streak != nil && s.board.T()-s.Streak.TMs <= longestRetryPauseMs
}

// noteFailure records that the job of a held lease has failed on the slot of a loop.
func noteFailure(x *state.Txn, loop *boardpb.Loop, l *boardpb.Lease) {
	s := SlotOf(x, loop, loop.Process.GetSlot())
	s.Streak = proto.CloneOf(s.Streak)
	if s.Streak == nil {
		s.Streak = &boardpb.FailureStreak{Worker: SlotName(loop, loop.Process.GetSlot()), Pattern: loop.Process.Pattern}
	}
	streak := s.Streak
	// An item that was granted before the loop's last failure was in the same batch, and a batch counts only once.
	sameBatch := streak.Loop == l.Loop && l.Rev < streak.Rev
	switch {
	case sameBatch:
		return
	case s.HoldsBack(l.Key):
		streak.Probes++ // Probes counts the failures of a slow slot, each of which doubles its pause
	case leaseinfo.UsedAttempts(l) == 1: // this was the item's first attempt
		s.addStrike(l.Key)
	default:
		return
	}
	streak.Failures++
	streak.Loop = strings.Clone(l.Loop)
	streak.Rev = x.Rev()
	streak.Keys = lastOf(append(streak.Keys, strings.Clone(l.Key)), rememberedKeys)
	// The pause counts from TMs. If the slot is slow only for other groups, TMs stays, so that this failure does not prolong their pause.
	if s.isSlowFor(l.Key) || len(s.slowGroups()) == 0 {
		streak.TMs = x.T()
	}
	x.PutFailureStreak(streak)
}

func (s Slot) addStrike(key string) {
	group := strings.Clone(s.board.FairGroup(key))
	struck := &boardpb.GroupStrikes{Prefix: group, Strikes: s.strikesIn(group) + 1}
	s.forgetGroup(group)
	s.Streak.Groups = lastOf(append(s.Streak.Groups, struck), rememberedGroups)
	s.Streak.Strikes++
	if s.isSlowFor(key) { // new trouble begins with short pauses
		s.Streak.Probes = 0
		s.Streak.BackOffTMs = s.board.T()
	}
}

func (s Slot) forgetGroup(group string) {
	s.Streak.Groups = slices.DeleteFunc(s.Streak.Groups, func(g *boardpb.GroupStrikes) bool { return g.Prefix == group })
}

// NoteSuccess brings the slot of a loop back to full speed for the group of a key.
func NoteSuccess(x *state.Txn, loop *boardpb.Loop, key string) {
	s := SlotOf(x, loop, loop.Process.GetSlot())
	group := x.FairGroup(key)
	if s.Streak.GetStrikes() == 0 && s.strikesIn(group) == 0 {
		return
	}
	s.Streak = proto.CloneOf(s.Streak)
	s.Streak.Strikes = 0
	s.forgetGroup(group)
	if len(s.Streak.Groups) == 0 {
		s.Streak.Failures = 0 // PutFailureStreak removes a streak without failures
	}
	x.PutFailureStreak(s.Streak)
}

func lastOf[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }

// SlotName is the name of the streak of one slot of a worker.
func SlotName(worker *boardpb.Loop, slot uint32) string {
	return state.WorkerOf(worker) + "#" + strconv.Itoa(int(slot))
}
