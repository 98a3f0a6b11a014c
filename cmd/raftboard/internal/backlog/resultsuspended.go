package backlog

import (
	"context"

	"raftboard/client"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// explainSuspended sets the Reason of each item whose job is waiting or sleeping, so that a table or CSV says so.
// items is one page of results, and the parameter after is the key at which the page before it ended.
// JSON output is left alone, because programs take a reason there for a failure.
func (a *app) explainSuspended(ctx context.Context, b *client.Board, pattern, after string, items []*wirepb.ItemResult) error {
	if a.console.Out.Machine() && a.console.Out.Form != render.FormCSV {
		return nil
	}
	candidates := map[string]*wirepb.ItemResult{}
	lastKey := "" // of the candidates, which come in the order of their keys
	for _, item := range items {
		isPutOff := item.Status == boardpb.ItemStatus_ITEM_STATUS_BLOCKED || item.Status == boardpb.ItemStatus_ITEM_STATUS_DELAYED
		// Only an item that has been claimed before, and so has a generation, can have a suspended job.
		if isPutOff && item.Generation > 0 {
			candidates[item.Key] = item
			lastKey = item.Key
		}
	}
	if lastKey == "" {
		return nil
	}
	q := &wirepb.LeasesQuery{Pattern: pattern, After: after, Limit: cli.ListPage, States: []boardpb.LeaseState{boardpb.LeaseState_LEASE_STATE_FREE}}
	for {
		page, _, err := b.Leases(ctx, q, a.remote.Reading())
		if err != nil {
			return cli.Refused(err)
		}
		for _, row := range page.Leases {
			if item := candidates[row.Lease.Key]; item != nil && row.Lease.Wait != "" {
				item.Reason = queuetext.Suspended(row.Lease)
			}
		}
		q.After = page.Next
		if q.After == "" || q.After >= lastKey {
			return nil
		}
	}
}
