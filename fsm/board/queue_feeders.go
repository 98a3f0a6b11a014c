package board

import (
	"slices"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// CountFeeders counts the feeders of the patterns in fed. A feeder is an unfinished item whose completion would make a trigger
// post items into those patterns.
//
// An item that was posted to run after the patterns waits for their feeders too. If the count is for such an item, own is its
// key, and otherwise "". postedBefore is a place in the order of posting: a feeder that stems from a post at or after that place
// counts as Later.
//
// The feeders that the reader may not see count as one of each kind. A wait needs to know that there are some, but not how many.
func CountFeeders(b *state.Board, postedBefore uint64, own string, fed ...state.Pattern) (n lineage.FeederCounts) {
	patterns := b.FeederPatterns(fed...) // where the feeders are
	finder := newStuckFinder(b)          // finds what keeps a blocked item from ever running
	if l := b.Lease(own); l.Pending() {
		finder.own = l
	}
	// The feeders that triggers have yet to post are awaited too.
	n.Awaited = b.OwedItems(patterns...)
	isUnfinished := func(s boardpb.ItemStatus) bool { return isPending(s) || s == boardpb.ItemStatus_ITEM_STATUS_PARKED }
	hasHidden := map[*uint64]bool{}
	for i, p := range patterns {
		skipped := slices.Concat(fed, patterns[:i])
		b.ItemsUnder(p, isUnfinished, func(l *boardpb.Lease) bool {
			matches := func(p state.Pattern) bool { return p.Match(l.Key) }
			// Skip a key that is no item, the waiting item itself, an item of fed, and one that an earlier pattern has counted.
			if !l.Posted || l.Key == own || slices.ContainsFunc(skipped, matches) {
				return true
			}
			count := &n.Awaited
			switch {
			case l.State == parked:
				count = &n.Parked
			case lineage.RootPos(l) >= postedBefore:
				count = &n.Later
			case l.State != held && b.HoldOn(l.Key).Stops():
				count = &n.Paused
			case finder.cause(l) != nil:
				count = &n.Stuck
			}
			if isShown := b.Scope().Reaches(l.Key); isShown || !hasHidden[count] {
				*count++
				hasHidden[count] = hasHidden[count] || !isShown
			}
			return true
		})
	}
	return n
}
