package client

import (
	"context"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Enqueue posts up to 256 items in one commit, each with its priority, delay and prerequisites. It
// posts all of them or none, and Result.FailedOp names the item that was refused. For a longer list, use
// [Board.PostAll]. The cluster must be at feature level 2.
func (w writes) Enqueue(ctx context.Context, op *boardpb.Enqueue) (*boardpb.Result, error) {
	return w.send(ctx, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}})
}

// Queue counts the items of a pattern by status, and tells how many of them are stuck behind a
// parked item.
func (b *Board) Queue(ctx context.Context, pattern string, opts ReadOptions) (*wirepb.QueueAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Queue{Queue: &wirepb.QueueQuery{Pattern: pattern}}})
	return resp.GetQueue(), at, err
}
