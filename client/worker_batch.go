package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// WorkBatch is Work for a function that takes up to size items at once, such as one call of a model for
// many prompts. Up to opts.Concurrency calls of fn run at once, each with at most size items. A batch takes what is ready, and does
// not wait until it is full. An item that has had an attempt comes alone, so that one item which breaks every call does not use up
// the attempts of the others.
//
//	err := board.WorkBatch(ctx, opts, 32, func(ctx context.Context, batch []*client.Lease) (results []client.ItemResult, _ error) {
//		for i, answer := range askModel(ctx, batch) {
//			results = append(results, client.ItemResult{Lease: batch[i], Done: client.Done{Result: answer}})
//		}
//		return results, nil
//	})
//
// fn returns a result for each item, in any order. Each result is treated as Work treats the result of its function. An item without
// a result gets fn's error, or else fails with the reason that it had no result. With RetryFor, a Permanent error that applies to
// several items fails them instead of parking them, because it does not say which item is bad.
//
// Each lease's Context ends when that item is lost, cancelled or out of time. fn's own context ends when
// this has happened to all of them, or when the work is aborted. OnItem and OnProgress count items, and
// LoopPerItem gives each batch a new loop.
func (b *Board) WorkBatch(ctx context.Context, opts WorkOptions, size int, fn func(context.Context, []*Lease) ([]ItemResult, error)) error {
	if err := checkBatchSize(size); err != nil {
		return err
	}
	return b.work(ctx, opts, &worker{batch: &batchWork{size: size, fn: fn}})
}

// batchWork is what a worker of WorkBatch has in place of Work's function.
type batchWork struct {
	size int
	fn   func(context.Context, []*Lease) ([]ItemResult, error)
}

// wanted is how many items the worker's next claim asks for.
func (w *worker) wanted() int {
	if w.batch == nil {
		return 1
	}
	return w.batch.size
}

var errNoResult = errors.New("the work function returned no result for this item of its batch")

// attemptBatch works on the items of one claim. If the last item has had an attempt before, it gets a call of its own
// after the call for the others. Giving it back would send it to the end of the queue.
func (w *worker) attemptBatch(leases []*Lease) {
	if last := len(leases) - 1; last > 0 && endsInRetry(leases) {
		// After a panic in the first call, the worker has stopped, so this call only gives the item back.
		defer w.attemptTogether(leases[last:])
		leases = leases[:last]
	}
	w.attemptTogether(leases)
}

// attemptTogether calls the function once.
func (w *worker) attemptTogether(leases []*Lease) {
	// Give back the items that must not begin, because the worker is stopping or their grant is out of date.
	leases, unfit := split(leases, w.mayBegin)
	w.attemptsBegan(len(unfit))
	w.attemptsEnded(w.endAll(unfit, func(i int) Attempt { return w.giveBack(unfit[i], nil) }))
	if len(leases) == 0 {
		return
	}
	w.attemptsBegan(len(leases))
	for _, lease := range leases {
		w.beginRun(lease)
	}
	ctx, release := w.batchContext(leases)
	defer release()
	// returned stays false if the function panics or exits its goroutine.
	returned := false
	defer func() {
		if !returned {
			for _, lease := range leases {
				lease.endRun(errPanicked)
			}
			w.abandon(recover(), leases...)
		}
	}()
	for _, lease := range leases {
		lease.lastTry.Store(w.mayBeLast(lease))
		lease.beginJob()
	}
	leases[0].restOfBatch.Store(new(leases[1:])) // so that the others can share the log of the first
	results, err := w.callBatch(ctx, leases)
	returned = true
	results = w.resultsFor(leases, results, err)
	shareRefusedCount(leases)
	w.logBatchCauses(leases, results)
	w.attemptsEnded(w.endAll(leases, func(i int) Attempt {
		ended, _ := w.finish(w.working, leases[i], results[i].Done, results[i].Err)
		return ended
	}))
}

func split(leases []*Lease, is func(*Lease) bool) (yes, no []*Lease) {
	for _, lease := range leases {
		if is(lease) {
			yes = append(yes, lease)
		} else {
			no = append(no, lease)
		}
	}
	return yes, no
}

// batchContext ends when the work is aborted, or with the cause of the lease that ends last.
func (w *worker) batchContext(leases []*Lease) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(w.working))
	unhook := context.AfterFunc(w.working, func() { cancel(ErrAborted) })
	go func() {
		var cause error
		for _, lease := range leases {
			// Once there is a cause, skip the leases that ended before it, so that the cause is that of the last lease to end.
			if lease.ownContext().Err() != nil && cause != nil {
				continue
			}
			select {
			case <-lease.ownContext().Done():
				cause = context.Cause(lease.ownContext())
			case <-ctx.Done():
				return
			}
		}
		cancel(cause)
	}()
	return ctx, func() { unhook(); cancel(ErrWorkEnded) }
}

// resultsFor puts what a function returned into the order of its leases, with a result for each.
func (w *worker) resultsFor(leases []*Lease, returned []ItemResult, failure error) []ItemResult {
	results := make([]ItemResult, len(leases))
	open := make(map[*Lease]int, len(leases)) // the leases that have no result yet, with their indexes
	for i, lease := range leases {
		open[lease] = i
	}
	for n, r := range returned {
		i, ok := open[r.Lease]
		if !ok {
			w.report(fmt.Errorf("result %d of the work function was ignored, because its Lease is not in the batch or has an earlier result", n))
			continue
		}
		results[i] = r
		delete(open, r.Lease)
	}
	for _, i := range open {
		results[i].Err = cmp.Or(w.sharedFailure(failure, len(open)), errNoResult)
	}
	switch {
	case errors.Is(failure, ErrStopWork):
		w.stop(failure)
	case failure != nil && len(open) == 0:
		w.report(fmt.Errorf("the work function returned a result for every item, and also an error: %w", failure))
	}
	return results
}

// endAll ends the attempts at some items of one loop in one commit.
func (w *worker) endAll(leases []*Lease, end func(i int) Attempt) []Attempt {
	return endInOneBatch(leases, end, func(part []*boardpb.WorkStep, report *boardpb.Report) (answer, error) {
		ctx, cancel := w.closingContext()
		defer cancel()
		return leases[0].loop.sendFinishBatch(ctx, part, report)
	})
}

func (w *worker) attemptsEnded(attempts []Attempt) {
	for _, ended := range attempts {
		w.attemptEnded(ended)
	}
}
