package toolset

import (
	"context"
	"slices"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// nameOnlyClaimable edits the news of results that were sent back to be redone. The news then names
// only the items that the agent can claim now, and merely counts the others. answer may be nil.
func (a *Agent) nameOnlyClaimable(ctx context.Context, answer *wirepb.NewsAnswer, restartTimeout func()) {
	items := answer.GetSentBack()
	if len(items) == 0 {
		return
	}
	_ = concurrent.Each(len(items), a.atOnce(), func(i int) error {
		if !a.canClaim(ctx, items[i].Key) {
			items[i] = nil
		}
		restartTimeout()
		return nil
	})
	answer.SentBack = slices.DeleteFunc(items, func(item *wirepb.SentBack) bool { return item == nil })
	answer.MoreSentBack += uint32(len(items) - len(answer.SentBack))
}

// canClaim reports whether the agent could claim the item now. It is false if the board cannot be read.
func (a *Agent) canClaim(ctx context.Context, key string) bool {
	free := &wirepb.LeasesQuery{Pattern: key, Limit: 1, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_FREE}}
	page, _, _ := a.board().Leases(ctx, free, client.ReadOptions{})
	if len(page.GetLeases()) == 0 {
		return false
	}
	row := page.Leases[0]
	if row.Status != boardpb.ItemStatus_ITEM_STATUS_READY || row.HeldBack != "" {
		return false
	}
	if row.Lease.Assignee == "" {
		return true
	}
	me, _ := a.principal(ctx)
	return row.Lease.Assignee == me
}
