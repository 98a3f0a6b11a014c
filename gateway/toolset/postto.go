package toolset

import (
	"context"
	"slices"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

// postTo answers a call of bb_post that names a queue instead of keys. Each item gets a generated key in that queue.
func (a *Agent) postTo(ctx context.Context, queue string, items []*boardpb.Item, assignees []string) (*client.Observation, error) {
	keyed := client.WithIdempotencyKey(inprocess.Patient(ctx), a.Key)
	keys, res, err := a.board().PostTo(keyed, queue, items, client.PostToOptions{})
	if err != nil {
		return a.refusePost(ctx, err, len(items), client.Posted{})
	}
	for i, key := range keys {
		items[i].Key = key
	}
	out := lines{"posted " + counted(uint64(len(keys)), "item") + ": " + someOf(keys, namedItems, 0)}
	if res.Tally.GetExisting() > 0 {
		out.add("An earlier attempt at your item made this post, so nothing was added.")
	}
	return ok("%s\nTo wait until they have ended, call bb_claims with wait.",
		slices.Concat(out, a.warnOfAbsentAssignees(ctx, assignees), a.warnOfPauses(ctx, items)))
}
