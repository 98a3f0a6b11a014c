package attempts

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/leaseinfo"
	"raftboard/internal/fsm/retryfor"
)

// Board is a Txn or a View, so that a read explains a decision by the rule that makes it.
type Board interface {
	retryfor.Board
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
	log := &boardpb.AttemptLog{Key: l.Key, Generation: p.Generation, Number: numberOf(l, p.Generation), Process: b.Loop(p.Loop).GetProcess(),
		Ended: p.EndedBy != boardpb.EndedBy_ENDED_BY_UNSPECIFIED}
	if p.Generation == l.Generation {
		log.BeganWallMs = l.AcquiredWallMs
	}
	return log
}

// used is how many attempts count against the item's limit.
func used(l *boardpb.Lease) uint32 { return leaseinfo.UsedAttempts(l) }

// numberOf returns the number of an attempt, which it finds by counting back from the newest. It returns 0 for an attempt
// that was refunded. It also does so for any other release and all attempts before it, because below feature level 6 the
// record does not say whether a release counted.
func numberOf(l *boardpb.Lease, generation uint64) uint32 {
	n := used(l)
	for _, p := range Listed(l) {
		// DroppedAfter counts later attempts that the list no longer holds.
		n -= min(n, p.DroppedAfter)
		switch {
		case p.Refunded:
			continue
		case n == 0 || p.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED:
			return 0
		case p.Generation == generation:
			return n
		}
		n--
	}
	return 0
}

// Outdates tells whether the item in the parameter user began with a result of l that is no longer current. That item is done or held.
// It has l as a prerequisite, or, if isAfter is set, was posted with --after to wait for l's end. goesBack says that a retry is about to
// discard the present result of l.
func Outdates(l, user *boardpb.Lease, goesBack, isAfter bool) bool {
	// If l was done before user began, and its result stays, user has the current result.
	if l.GetState() == boardpb.LeaseState_LEASE_STATE_DONE && !goesBack && !leaseinfo.SinceGrant(user, l.EndedWallMs, l.EndedTMs) {
		return false
	}
	if !isAfter {
		return state.IsPrerequisite(l, user)
	}
	// user may have begun without any result of l: before l was posted, or while l was parked.
	for _, p := range l.Previous {
		if !leaseinfo.SinceGrant(user, p.EndedWallMs, p.EndedTMs) {
			return p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
		}
	}
	return len(l.Previous) == state.MaxPrevious // the attempt that it saw is no longer listed
}
