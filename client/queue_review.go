package client

import (
	"context"
	"slices"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Review reads what the commands [boardpb.Review] and [boardpb.MovePointer] have stored. These commands do not raise the board's
// revision. So [AtLeast] is refused, and a [Stale] read may miss even what this client has stored.
func (b *Board) Review(ctx context.Context, q *wirepb.ReviewQuery, opts ReadOptions) (*wirepb.ReviewAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Review{Review: q}})
	return resp.GetReview(), at, err
}

// CompleteAfter runs some operations and then completes the item, all or nothing. Once that is accepted,
// [Board.Work] and [Lease.Finish] report the item as done, whatever the work returns.
// If a [boardpb.Review] is still open after the operations, the result is only offered for review, and the lease goes on.
func (l *Lease) CompleteAfter(ctx context.Context, ops []*boardpb.TxnOp, done Done, cites []string) (*boardpb.Result, error) {
	if err := checkResultSize(done.Result); err != nil {
		return nil, err
	}
	op := &boardpb.Complete{Key: l.Key(), Generation: l.Generation(), Result: done.Result, ResultsKey: done.ResultsKey, Attachments: done.Attachments,
		Cites: slices.Concat(done.Cites, cites)}
	l.noteResult(done)
	withCompletion := append(slices.Clip(ops), &boardpb.TxnOp{Op: &boardpb.TxnOp_Complete{Complete: op}})
	res, err := l.loop.Txn(ctx, nil, withCompletion)
	if err == nil && res.Results[len(ops)].Field != boardpb.FieldOffered {
		// Record that the attempt has already ended, so that Work and Finish report it as done.
		l.elsewhere.Store(new(l.attemptWith(AttemptDone, nil)))
		l.finish()
	}
	return res, err
}
