package client

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// ResultsPage reads one page of PartialResults.
func (b *Board) ResultsPage(ctx context.Context, q *wirepb.ResultsQuery, opts ReadOptions) (*wirepb.ResultsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Results{Results: q}})
	return resp.GetResults(), at, err
}

// Results yields the items of a pattern with their inputs and results, in the order of their keys. If some of the items are not done,
// including parked and cancelled ones, it yields only an error that is [ErrPartial]. So it does if a result is outdated or invalidated,
// if the queue is open, or if triggers will post to it when other items are done. Call [Board.WaitForQueue] first to wait for them, or use [Board.PartialResults].
// The error comes last if an item is retried during the listing. An error ends the sequence.
// Removed items are no error, because the board counts those of all earlier runs too. A warning goes to slog, and [Board.ResultPages]
// has their number.
func (b *Board) Results(ctx context.Context, pattern string, opts ReadOptions) iter.Seq2[*wirepb.ItemResult, error] {
	return b.allResults(ctx, &wirepb.ResultsQuery{Pattern: pattern}, opts)
}

// ResultsWithOutdated is Results, but also yields the results that are outdated or invalidated. Their Standing says which.
func (b *Board) ResultsWithOutdated(ctx context.Context, pattern string, opts ReadOptions) iter.Seq2[*wirepb.ItemResult, error] {
	return b.allResults(ctx, &wirepb.ResultsQuery{Pattern: pattern, Outdated: true}, opts)
}

func (b *Board) allResults(ctx context.Context, q *wirepb.ResultsQuery, opts ReadOptions) iter.Seq2[*wirepb.ItemResult, error] {
	return func(yield func(*wirepb.ItemResult, error) bool) {
		// The count comes first. Otherwise an item that is completed behind the page being read would be neither listed nor counted.
		counted, err := b.countAllDone(ctx, q, opts)
		if err != nil {
			yield(nil, err)
			return
		}
		listed := uint64(0)
		for item, err := range b.resultRows(ctx, q, opts) {
			if !yield(item, err) || err != nil {
				return
			}
			listed++
		}
		if listed >= counted {
			return
		}
		if _, err := b.countAllDone(ctx, q, opts); err != nil {
			yield(nil, err)
		}
	}
}

// countAllDone counts the results of a query, and fails unless all items have one and no more are to come.
func (b *Board) countAllDone(ctx context.Context, q *wirepb.ResultsQuery, opts ReadOptions) (uint64, error) {
	queue, _, err := b.QueueWithFeeders(ctx, q.Pattern, 0, opts)
	if err != nil {
		return 0, err
	}
	if q.Outdated {
		queue = queue.WithOutdated()
	}
	_, statuses := queue.Lacking()
	lack := cmp.Or(statuses, queuetext.ToCome(queue))
	if lack == "" {
		return queue.GoodResults(), nil
	}
	refusal := &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: q.Pattern, Counts: queue.GetCounts(),
		Message: fmt.Sprintf("not all items of %s are done: %s", q.Pattern, lack),
		Hint:    "wait with WaitForQueue and retry the parked items, or call PartialResults if the done ones are enough"}
	if remedy := queue.GetWithdrawn().GetRemedy(); remedy != nil {
		hint.Set(refusal, remedy)
	}
	return 0, &Error{cause: ErrPartial, Result: refusal}
}

// PartialResults yields the items of a pattern that are done so far, and leaves out the others, and outdated and invalidated results.
// It reads page by page, so it may miss an item that is completed or purged meanwhile. An error ends the sequence.
func (b *Board) PartialResults(ctx context.Context, pattern string, opts ReadOptions) iter.Seq2[*wirepb.ItemResult, error] {
	return b.resultRows(ctx, &wirepb.ResultsQuery{Pattern: pattern}, opts)
}

func (b *Board) resultRows(ctx context.Context, q *wirepb.ResultsQuery, opts ReadOptions) iter.Seq2[*wirepb.ItemResult, error] {
	return func(yield func(*wirepb.ItemResult, error) bool) {
		for page, err := range b.ResultPages(ctx, q, opts) {
			if err != nil {
				yield(nil, err)
				return
			}
			if page.GetNext() == "" { // the last page also counts what was removed during the listing
				warnOfRemoved(q.Pattern, page.GetRemoved())
			}
			for _, item := range page.GetItems() {
				if !yield(item, nil) {
					return
				}
			}
		}
	}
}

func warnOfRemoved(pattern string, removed *wirepb.RemovedCount) {
	if removed.GetAtMost() > 0 {
		slog.Warn("raftboard: the results of "+pattern+" lack the items that purge, erase, keep_done or keep_ms has removed",
			"at_least", removed.AtLeast, "at_most", removed.AtMost)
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
// items. All items are then done, unless the answer counts parked, cancelled or blocked ones. Its Withdrawn counts outdated results.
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
