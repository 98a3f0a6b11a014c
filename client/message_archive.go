package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// PlanArchive reads the next messages that have a digest and so can be archived (operator). It changes nothing.
// Pass the answer's Step as the next query's After; an answer without a Step ends the plan.
func (b *Board) PlanArchive(ctx context.Context, q *wirepb.ArchiveQuery, opts ReadOptions) (*wirepb.ArchiveAnswer, Read, error) {
	if q == nil {
		q = &wirepb.ArchiveQuery{}
	}
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Archive{Archive: q}})
	return resp.GetArchive(), at, err
}

// ArchiveMessages frees the messages of one step of PlanArchive (operator). Store them durably first:
// the board cannot bring them back. The Result's Tally counts them in Purged and PurgedBytes.
func (w writes) ArchiveMessages(ctx context.Context, step *boardpb.ArchiveMessages) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_ArchiveMessages{ArchiveMessages: step}})
}
