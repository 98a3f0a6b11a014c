package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// PlanArchive reads the next messages that a digest has summarized, and that can therefore be archived. It changes nothing, and
// needs the role operator. The answer's Step describes these messages. Pass it as the next query's After. An answer without a Step
// ends the plan.
func (b *Board) PlanArchive(ctx context.Context, q *wirepb.ArchiveQuery, opts ReadOptions) (*wirepb.ArchiveAnswer, Read, error) {
	if q == nil {
		q = &wirepb.ArchiveQuery{}
	}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Archive{Archive: q}})
	return resp.GetArchive(), at, err
}

// ArchiveMessages removes the messages of one Step of PlanArchive from the board. It needs the role operator. Store the messages
// durably first: the board cannot bring them back. The Result's Tally counts them in Purged and PurgedBytes.
func (w writes) ArchiveMessages(ctx context.Context, step *boardpb.ArchiveMessages) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_ArchiveMessages{ArchiveMessages: step}})
}
