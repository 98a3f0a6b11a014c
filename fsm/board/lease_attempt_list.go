package board

import (
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// An item lists only a few of its earlier attempts, the newest first. When an attempt leaves the list, its log, its note and
// its list of partial work are dropped. The attempt that is worth least leaves, and among equals the oldest. These are
// the worths in rising order. An attempt is "refunded" if it does not count against the limit on attempts.
const (
	worthRepeated  = iota // it was refunded, and the attempt that ends now has the same reason
	worthRefunded         // it was refunded
	worthOrdinary         // it counted
	worthWork             // it has partial work under a key that no later attempt wrote
	worthEssential        // it is the newest of a kind that a person or the next attempt looks for
)

// choosesAttempts tells whether the attempt that leaves a lease's list is chosen by its worth.
func choosesAttempts(x *state.Txn, l *boardpb.Lease) bool { return l.Posted && !dropsOldestAttempt(x) }

// addAttempt records the attempt of the held lease l, which ends now. next is the copy of l that will be stored, and the
// attempt goes to the front of its list.
func addAttempt(x *state.Txn, l, next *boardpb.Lease, cause boardpb.EndedBy, reason string) {
	isRefunded := false
	if choosesAttempts(x, l) {
		// A caller that refunds the attempt passes a copy of the lease with fewer attempts than the stored one.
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
	essential := essentialAttempts(x, l)
	presentReason := x.Command().GetRelease().GetReason()
	written := map[string]bool{}
	// addsKeys notes the keys of some partial work, and tells whether any is new. The newest attempts are noted first.
	addsKeys := func(refs []string) bool {
		before := len(written)
		for _, ref := range refs {
			key, _, _ := strings.Cut(ref, "@")
			written[key] = true
		}
		return len(written) > before
	}
	addsKeys(l.PartialRefs)
	// An item that was reopened has a completion in its list. completed is true for the newest completion and all older attempts,
	// which get no special worth. Otherwise an older attempt could outlast that completion in the list, and would then seem to
	// belong to the present run.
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
		case !leaseinfo.WasRefunded(p), hasWork: // it counted, or it has partial work from before a completion
			worth = worthOrdinary
		// A refunded attempt with another reason keeps the higher worthRefunded, because it may have the job's log.
		case strings.HasSuffix(p.Reason, presentReason):
			worth = worthRepeated
		}
		if worth <= least {
			index, least = i, worth
		}
	}
	return index
}

// essentialAttempts returns the generations of four attempts: the one whose files were stored after a failure, the newest
// failure that counted, the newest cancellation, and the newest with a review note. One that does not exist is 0. The
// cancellation is among them because it shows that the work saved before it is out of date.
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
