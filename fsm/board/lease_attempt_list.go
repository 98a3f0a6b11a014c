package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/leaseinfo"
)

// An item lists only a few attempts, and an attempt's log, note and partial work go when it leaves the list.
// From feature level 6 on, the one that is worth least leaves, and among equals the oldest.
const (
	worthRepeated  = iota // it did not count, and the attempt that ends now has the same reason
	worthRefunded         // it did not count
	worthOrdinary         // it counted
	worthWork             // it has partial work under a key that no later attempt wrote
	worthEssential        // it is the newest of a kind that a person or the next attempt looks for
)

// choosesAttempts tells whether that rule applies to a lease.
func choosesAttempts(x *state.Txn, l *boardpb.Lease) bool { return l.Posted && x.AtLevel(state.Level6) }

// addAttempt puts the attempt of a held lease in front of those of next, which is the copy that ends it.
func addAttempt(x *state.Txn, l, next *boardpb.Lease, cause boardpb.EndedBy, reason string) {
	isRefunded := false
	if choosesAttempts(x, l) {
		isRefunded = cause != boardpb.EndedBy_ENDED_BY_COMPLETED && l.Attempts < x.Lease(l.Key).Attempts
		if len(l.Previous) == state.MaxPrevious {
			next.Previous = withoutAttempt(l.Previous, attemptToDrop(x, l))
		}
	}
	*x.AddPrevious(next) = boardpb.Previous{
		Owner: l.Owner, Loop: l.Loop, Generation: l.Generation, EndedBy: cause, Reason: reason, Refunded: isRefunded,
		PartialRefs: l.PartialRefs, PartialOmitted: l.PartialOmitted, EndedTMs: x.T(), EndedWallMs: x.Wall(),
	}
}

// attemptToDrop returns the place in l.Previous of the attempt that is worth least.
func attemptToDrop(x *state.Txn, l *boardpb.Lease) (index int) {
	essential, said := essentialAttempts(x, l), x.Command().GetRelease().GetReason()
	written := map[string]bool{}
	addsKeys := func(refs []string) bool {
		before := len(written)
		for _, ref := range refs {
			key, _, _ := strings.Cut(ref, "@")
			written[key] = true
		}
		return len(written) > before
	}
	addsKeys(l.PartialRefs)
	// Nothing may outlast a later completion, or it would pass for a part of the present run.
	completed := false
	least := worthEssential
	for i, p := range l.Previous {
		completed = completed || p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
		hasWork := addsKeys(slices.Concat(p.PartialRefs, p.OutdatedRefs))
		worth := worthRefunded
		switch {
		case !completed && slices.Contains(essential, p.Generation):
			worth = worthEssential
		case !completed && hasWork:
			worth = worthWork
		case !leaseinfo.WasRefunded(p), hasWork:
			worth = worthOrdinary
		case strings.HasSuffix(p.Reason, said): // one with another reason may have the log of the job
			worth = worthRepeated
		}
		if worth <= least {
			index, least = i, worth
		}
	}
	return index
}

// essentialAttempts lists generations. The last cancellation is among them because it outdates the saved work before it.
func essentialAttempts(x *state.Txn, l *boardpb.Lease) []uint64 {
	newest := func(is func(*boardpb.Previous) bool) uint64 {
		if i := slices.IndexFunc(l.Previous, is); i >= 0 {
			return l.Previous[i].Generation
		}
		return 0
	}
	review := x.ItemReview(l.Key)
	return []uint64{
		review.GetFailed().GetGeneration(),
		newest(func(p *boardpb.Previous) bool { return leaseinfo.IsFailure(p.EndedBy) && !p.Refunded }),
		newest(func(p *boardpb.Previous) bool { return p.EndedBy == boardpb.EndedBy_ENDED_BY_CANCELLED }),
		newest(func(p *boardpb.Previous) bool {
			return slices.ContainsFunc(review.GetNotes(), func(n *boardpb.ReviewNote) bool { return n.Generation == p.Generation })
		}),
	}
}

// withoutAttempt returns a copy of a list without its attempt i. The next older attempt counts the dropped one in
// DroppedAfter, so that all keep their numbers.
func withoutAttempt(list []*boardpb.Previous, i int) []*boardpb.Previous {
	dropped := list[i].DroppedAfter
	if !leaseinfo.WasRefunded(list[i]) {
		dropped++
	}
	list = slices.Concat(list[:i], list[i+1:])
	if i < len(list) && dropped > 0 {
		list[i] = state.ClonePrevious(list[i])
		list[i].DroppedAfter += dropped
	}
	return list
}
