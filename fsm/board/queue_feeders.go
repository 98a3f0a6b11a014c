package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/lineage"
)

// CountFeeders counts the unfinished items that feed a pattern through triggers, by the rule that a step follows.
// own is the key of the item that waits, or "".
func CountFeeders(b *state.Board, fed state.Pattern, postedBefore uint64, own string) (n lineage.FeederCounts) {
	patterns, finder := b.FeederPatterns(fed), newStuckFinder(b)
	if l := b.Lease(own); l.Pending() {
		finder.own = l
	}
	n.Awaited = b.OwedItems(patterns...)
	for i, p := range patterns {
		b.ItemsUnder(p, func(s boardpb.ItemStatus) bool { return isPending(s) || s == boardpb.ItemStatus_ITEM_STATUS_PARKED }, func(l *boardpb.Lease) bool {
			switch {
			case !l.Posted, l.Key == own, fed.Match(l.Key), slices.ContainsFunc(patterns[:i], func(earlier state.Pattern) bool { return earlier.Match(l.Key) }):
			case l.State == parked:
				n.Parked++
			case lineage.RootPos(l) >= postedBefore:
				n.Later++
			case l.State != held && b.HoldOn(l.Key).Why == boardpb.FieldPaused:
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
