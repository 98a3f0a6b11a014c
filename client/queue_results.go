package client

import (
	"cmp"
	"context"
	"iter"
	"time"

	"google.golang.org/protobuf/proto"

	wirepb "raftboard/transport/pb"
)

// ResultsPage reads one page of Results.
func (b *Board) ResultsPage(ctx context.Context, q *wirepb.ResultsQuery, opts ReadOptions) (*wirepb.ResultsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Results{Results: q}})
	return resp.GetResults(), at, err
}

// Results yields the done items of a pattern with their inputs and results, in the order of their
// keys. It reads page by page, so it may miss an item that is completed or purged meanwhile. An
// error ends the sequence. Queue tells how many items are not done.
func (b *Board) Results(ctx context.Context, pattern string, opts ReadOptions) iter.Seq2[*wirepb.ItemResult, error] {
	return func(yield func(*wirepb.ItemResult, error) bool) {
		for page, err := range b.ResultPages(ctx, &wirepb.ResultsQuery{Pattern: pattern}, opts) {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, item := range page.GetItems() {
				if !yield(item, nil) {
					return
				}
			}
		}
	}
}

// The pauses between the polls of WaitForQueue. It polls instead of watching, because the queue can get stuck through an item that
// the caller may not read, and so cannot watch.
const (
	firstQueuePoll = 20 * time.Millisecond
	lastQueuePoll  = 500 * time.Millisecond
	// A pattern that takes long to count is counted less often, but at least this often.
	slowestQueuePoll = 5 * time.Second
)

// WaitForQueue waits until no item of a pattern can finish without somebody's intervention, and the queue is not open for more
// items. All items are then done, unless the answer counts parked, cancelled or blocked ones.
// It also waits for the items that triggers have yet to post, and for the feeders that exist now and can run. A feeder is an item
// whose completion makes a trigger post to the pattern; see [Board.QueueWithFeeders]. The answer counts the other feeders. A pattern
// without items or feeders ends the wait at once.
// The wait goes on through outages. If ctx ends first, WaitForQueue returns the context's error with the last answer, which may be
// nil.
func (b *Board) WaitForQueue(ctx context.Context, pattern string) (*wirepb.QueueAnswer, error) {
	return b.WaitForQueueFunc(ctx, pattern, func(*wirepb.QueueAnswer) {})
}

// WaitForQueueFunc is WaitForQueue with a callback. It passes each count of the queue to waiting, except the one that ends the wait.
func (b *Board) WaitForQueueFunc(ctx context.Context, pattern string, waiting func(*wirepb.QueueAnswer)) (*wirepb.QueueAnswer, error) {
	var last *wirepb.QueueAnswer
	for pause := firstQueuePoll; ; pause = min(2*pause, lastQueuePoll) {
		began := time.Now()
		// PostedBefore comes from the last answer, so that feeders which are posted during the wait do not prolong it.
		queue, _, err := b.QueueWithFeeders(ctx, pattern, last.GetFeeders().GetPostedBefore(), ReadOptions{})
		switch {
		case err == nil && !MoreToCome(queue):
			return queue, nil
		case err == nil:
			last = queue
			pause = max(pause, min(4*time.Since(began), slowestQueuePoll))
			waiting(queue)
			_ = b.LendBudget(ctx, queue) // the next count tries again
		case !survivable(err):
			return last, cmp.Or(ctx.Err(), err)
		}
		if err := b.c.rest(ctx, pause); err != nil {
			return last, err
		}
	}
}

// maxResultsPage is the most items that one read returns.
const maxResultsPage = 1000

// ResultPages yields every page of a query, which can also ask for the items that are not done.
// An error ends the sequence.
func (b *Board) ResultPages(ctx context.Context, q *wirepb.ResultsQuery, opts ReadOptions) iter.Seq2[*wirepb.ResultsAnswer, error] {
	return func(yield func(*wirepb.ResultsAnswer, error) bool) {
		next := proto.CloneOf(q)
		next.Limit = cmp.Or(q.Limit, maxResultsPage)
		for {
			page, _, err := b.ResultsPage(ctx, next, opts)
			if !yield(page, err) || err != nil || page.GetNext() == "" {
				return
			}
			next.After = page.GetNext()
		}
	}
}
