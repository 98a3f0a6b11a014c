package attempts

import (
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Board is a Txn or a View, so that a read explains a decision by the rule that makes it.
type Board interface {
	T() int64
	Lease(key string) *boardpb.Lease
	Loop(id string) *boardpb.Loop
	FairGroup(key string) string
	StreakNamed(name string) *boardpb.FailureStreak
	FailureStreak(*boardpb.Loop) *boardpb.FailureStreak
	Workers(each func(*boardpb.Loop))
	AtLevel(level uint32) bool
	AttemptLog(key string, generation uint64) *boardpb.AttemptLog
}

// Listed returns the attempts that a lease lists, the newest first. The one that runs has no EndedBy.
func Listed(l *boardpb.Lease) []*boardpb.Previous {
	if l.GetState() != boardpb.LeaseState_LEASE_STATE_HELD {
		return l.GetPrevious()
	}
	return append([]*boardpb.Previous{{Owner: l.Owner, Loop: l.Loop, Generation: l.Generation}}, l.Previous...)
}

// Derived makes a log for an attempt that has no stored one. It uses what the lease and the loop (the worker's session) still say.
func Derived(b Board, l *boardpb.Lease, p *boardpb.Previous) *boardpb.AttemptLog {
	log := &boardpb.AttemptLog{Key: l.Key, Generation: p.Generation, Number: numberOf(b, l, p.Generation), Process: b.Loop(p.Loop).GetProcess(),
		Ended: p.EndedBy != boardpb.EndedBy_ENDED_BY_UNSPECIFIED}
	if p.Generation == l.Generation {
		log.BeganWallMs = l.AcquiredWallMs
	}
	return log
}

// used is how many attempts count against the item's limit.
func used(l *boardpb.Lease) uint32 { return leaseinfo.UsedAttempts(l) }

// numberOf returns the number of an attempt, which it finds by counting back from the newest. A refunded attempt has no number
// and gets 0. Below feature level 6, the record did not say whether a release counted. So the count stops at a release that is not
// marked as refunded, unless the item's total shows that it counted. That attempt and all older ones get 0 too.
func numberOf(b Board, l *boardpb.Lease, generation uint64) uint32 {
	n := used(l)
	releasesCounted := !releasesLoseNumbers(b) && n == unrefunded(l)
	for _, p := range Listed(l) {
		// DroppedAfter counts later attempts that the list no longer holds.
		n -= min(n, p.DroppedAfter)
		switch {
		case p.Refunded:
			continue
		case n == 0, p.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED && !releasesCounted:
			return 0
		case p.Generation == generation:
			return n
		}
		n--
	}
	return 0
}

// unrefunded counts the listed attempts that are not marked as refunded, and those that have left the list between them.
func unrefunded(l *boardpb.Lease) (n uint32) {
	for _, p := range Listed(l) {
		n += p.DroppedAfter
		if !p.Refunded {
			n++
		}
	}
	return n
}

// Outdates tells whether the dependent item, which is done or held, began with a result of the source item that is no longer current.
// The dependent has the source as a prerequisite, or, if isAfter is set, was posted with --after to wait for the source's end.
// goesBack says that a retry is about to discard the source's present result.
func Outdates(source, dependent *boardpb.Lease, goesBack, isAfter bool) bool {
	// If the source was done before the dependent began, and its result stays, the dependent has the current result.
	resultStays := source.GetState() == boardpb.LeaseState_LEASE_STATE_DONE && !goesBack
	if resultStays && !leaseinfo.SinceGrant(dependent, source.EndedWallMs, source.EndedTMs) {
		return false
	}
	if !isAfter {
		return state.IsPrerequisite(source, dependent)
	}
	// With --after, the dependent may have begun without any result: before the source was posted, or while it was parked. So find
	// the source's last attempt that ended before the dependent began. The dependent got a result only if that attempt completed.
	for _, p := range source.Previous {
		if !leaseinfo.SinceGrant(dependent, p.EndedWallMs, p.EndedTMs) {
			return p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
		}
	}
	// No such attempt is listed. If the list is full, the attempt may have dropped out of it, so assume that there was a result.
	return len(source.Previous) == state.MaxPrevious
}
