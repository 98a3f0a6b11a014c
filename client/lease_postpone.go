package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	boardpb "raftboard/fsm/pb"
)

// MaxRetryAfter is the longest time for which an item can be postponed.
const MaxRetryAfter = 24 * time.Hour

// Postpone gives the item back for at least d, without using up an attempt. It is the answer to a provider's
// "429 Too Many Requests". Below feature level 3 it returns ErrNotActive, and the lease goes on.
func (l *Lease) Postpone(ctx context.Context, d time.Duration) (*boardpb.Result, error) {
	op := &boardpb.Release{Key: l.Key(), Generation: l.Generation(), Refund: true, RetryAfterMs: wholeMillis(d)}
	res, err := l.close(ctx, &boardpb.Command{Op: &boardpb.Command_Release{Release: op}})
	if refused, ok := errors.AsType[*Error](err); ok {
		nameInactive(refused.Result, "postponing an item")
	}
	return res, err
}

// RetryAfter makes the error with which a work function asks for its item to be tried again after d. Board.Work
// and Lease.Finish then call [Lease.Postpone], so the attempt does not count. The cause may be nil.
//
// Because d often comes from another server, it is kept between 1 ms and MaxRetryAfter. Below feature level 3
// the worker reports ErrNotActive and fails the item with that delay, which uses up an attempt.
func RetryAfter(d time.Duration, cause error) error {
	return retryAfterError{min(max(d, time.Millisecond), MaxRetryAfter), cause}
}

type retryAfterError struct {
	delay time.Duration
	cause error
}

func (e retryAfterError) Error() string {
	if e.cause == nil {
		return fmt.Sprintf("retry after %v", e.delay)
	}
	return fmt.Sprintf("%v; retry after %v", e.cause, e.delay)
}

func (e retryAfterError) Unwrap() error { return e.cause }

func (w *worker) postpone(lease *Lease, d time.Duration, cause error) Attempt {
	err := w.insist(lease, func(ctx context.Context) (*boardpb.Result, error) { return lease.Postpone(ctx, d) })
	switch {
	case err == nil:
		return lease.attemptWith(AttemptPostponed, cause)
	case lease.mayHaveEnded(err):
		return w.lookUp(lease, err)
	}
	w.report(fmt.Errorf("%s could not be postponed, so this attempt counts as failed: %w", lease.Key(), err))
	return w.fail(lease, cause)
}
