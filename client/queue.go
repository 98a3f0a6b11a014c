package client

import (
	"cmp"
	"context"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Enqueue posts up to 256 items in one commit, each with its priority, delay and prerequisites. It
// posts all of them or none, and Result.FailedOp names the item that was refused. For a longer list, use
// [Board.PostAll].
func (w writes) Enqueue(ctx context.Context, op *boardpb.Enqueue) (*boardpb.Result, error) {
	leave, err := w.c.admitPost(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	return w.enqueueInTurn(ctx, op)
}

// Queue counts the items of a pattern by status. It also tells how many of them are stuck, and which
// rules apply to them.
func (b *Board) Queue(ctx context.Context, pattern string, opts ReadOptions) (*wirepb.QueueAnswer, Read, error) {
	return b.readQueue(ctx, &wirepb.QueueQuery{Pattern: pattern}, opts)
}

// QueueWithSums is Queue, and also adds up what the jobs have counted in all attempts at the items that are on the board.
func (b *Board) QueueWithSums(ctx context.Context, pattern string, opts ReadOptions) (*wirepb.QueueAnswer, Read, error) {
	return b.readQueue(ctx, &wirepb.QueueQuery{Pattern: pattern, Sums: true}, opts)
}

// QueueWithFeeders is Queue, and also counts the feeders: unfinished items whose completion makes triggers post items of the pattern.
// A caller that polls passes 0 as postedBefore at first, and then Feeders.PostedBefore of the last answer, so that later
// items cannot prolong its wait.
func (b *Board) QueueWithFeeders(ctx context.Context, pattern string, postedBefore uint64, opts ReadOptions) (*wirepb.QueueAnswer, Read, error) {
	own := cmp.Or(b.itemIn(ctx, jobKey{}), b.itemIn(ctx, underItemKey{}))
	return b.readQueue(ctx, &wirepb.QueueQuery{Pattern: pattern, Feeders: &wirepb.FeedersQuery{PostedBefore: postedBefore, UnderItem: own}}, opts)
}

func (b *Board) readQueue(ctx context.Context, q *wirepb.QueueQuery, opts ReadOptions) (*wirepb.QueueAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Queue{Queue: q}})
	queue := resp.GetQueue()
	// For the sake of older clients, the node counts cancelled items as parked too. Take them out again.
	if counts := queue.GetCounts(); counts.GetCancelled() > 0 {
		counts.Parked -= counts.Cancelled
		// It also counts done items as cancelled if their results no longer stand.
		withheld := queue.Withdrawn.GetOutdated() + queue.Withdrawn.GetInvalidated()
		counts.Cancelled -= withheld
		counts.Done += withheld
		if counts.Parked+queue.Stuck == 0 {
			queue.Parked = nil
		}
	}
	return queue, at, err
}

// MoreToCome tells whether an item of a queue can still be completed without anybody steering it, or the queue
// is open. Unlike [WorkProgress.Left], it counts the items that are assigned to other names, and the awaited
// feeders of [Board.QueueWithFeeders].
func MoreToCome(queue *wirepb.QueueAnswer) bool {
	return queue.GetOpen() || canSucceed(queue)+queue.GetFeeders().GetAwaited() > 0
}

// canSucceed counts the items that can still be completed: all unfinished ones, except the parked and the stuck.
func canSucceed(queue *wirepb.QueueAnswer) uint64 {
	c := queue.GetCounts()
	return c.GetReady() + c.GetHeld() + c.GetDelayed() + c.GetBlocked() - min(queue.GetStuck(), c.GetBlocked())
}
