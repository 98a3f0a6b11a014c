package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/lineage"
)

// CountFeeders counts the unfinished items that feed some patterns through triggers, by the rule that a step follows.
// own is the key of the item that waits, or "".
func CountFeeders(b *state.Board, postedBefore uint64, own string, fed ...state.Pattern) (n lineage.FeederCounts) {
	patterns, finder := b.FeederPatterns(fed...), newStuckFinder(b)
	if l := b.Lease(own); l.Pending() {
		finder.own = l
	}
	n.Awaited = b.OwedItems(patterns...)
	for i, p := range patterns {
		b.ItemsUnder(p, func(s boardpb.ItemStatus) bool { return isPending(s) || s == boardpb.ItemStatus_ITEM_STATUS_PARKED }, func(l *boardpb.Lease) bool {
			matches := func(p state.Pattern) bool { return p.Match(l.Key) }
			switch {
			case !l.Posted, l.Key == own, slices.ContainsFunc(fed, matches), slices.ContainsFunc(patterns[:i], matches):
			case l.State == parked:
				n.Parked++
			case lineage.RootPos(l) >= postedBefore:
				n.Later++
			case l.State != held && b.HoldOn(l.Key).Stops():
				n.Paused++
			case finder.cause(l) != nil:
				n.Stuck++
			default:
				n.Awaited++
			}
			return true
		})
	}
	return n
}
