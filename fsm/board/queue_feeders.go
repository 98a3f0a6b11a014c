package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/lineage"
)

// CountFeeders counts the feeders of some patterns: the unfinished items whose completion would make triggers post items
// into those patterns. It follows the rule by which an item that comes after the patterns waits for feeders. own is the
// key of that waiting item, or "". Feeders that stem from posts at or after postedBefore count as Later.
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
