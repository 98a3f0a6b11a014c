package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"raftboard/client/worker/kept"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/units"
)

// MaxRetryAfter is the longest time for which an item can be postponed.
const MaxRetryAfter = 24 * time.Hour

// Postpone gives the item back for at least d, without using up an attempt. It is the answer to a provider's
// "429 Too Many Requests".
func (l *Lease) Postpone(ctx context.Context, d time.Duration) (*boardpb.Result, error) {
	return l.postpone(ctx, retryAfterError{delay: d}, "")
}

func (l *Lease) postpone(ctx context.Context, later retryAfterError, reason string) (*boardpb.Result, error) {
	op := &boardpb.Release{Key: l.Key(), Generation: l.Generation(), Refund: true, RetryAfterMs: wholeMillis(later.delay),
		PauseWorkerMs: wholeMillis(later.pause), Reason: reason}
	_, op.KeepsOutput = errors.AsType[*kept.Error](later.cause)
	op.NeedsJob = errors.Is(later.cause, kept.ErrNeedsJob)
	if unfit, is := errors.AsType[otherDiskError](later.cause); is && later.pause == 0 {
		op.DiskLimit = unfit.cause.Limit
	}
	return l.close(ctx, &boardpb.Command{Op: &boardpb.Command_Release{Release: op}})
}

// RetryAfter makes the error with which a work function asks for its item to be tried again after d. Board.Work
// and Lease.Finish then call [Lease.Postpone], so the attempt does not count. The cause, which may be nil, becomes its reason.
//
// Because d often comes from another server, it is kept between 1 ms and MaxRetryAfter.
func RetryAfter(d time.Duration, cause error) error {
	inner, _ := errors.AsType[retryAfterError](cause)
	return retryAfterError{delay: min(max(d, time.Millisecond), MaxRetryAfter), pause: inner.pause, cause: cause}
}

// PauseWorker is RetryAfter for trouble of this worker, such as a spent quota. Other workers can take the item at once. This worker
// gets no item for d, or for a second if d is not above 0. To delay the item too, pass an error of RetryAfter as the cause. Outside
// a worker, the item is postponed for d instead.
func PauseWorker(d time.Duration, cause error) error {
	inner, _ := errors.AsType[retryAfterError](cause)
	if d <= 0 {
		d = time.Second
	}
	return retryAfterError{delay: inner.delay, pause: min(d, MaxRetryAfter), cause: cause}
}

// ParseRetryAfter reads HTTP's header Retry-After, which has seconds or a date. If the header is missing or malformed, it returns
// the duration given as otherwise.
func ParseRetryAfter(header string, otherwise time.Duration) time.Duration {
	if d, err := units.ParseDelay(header); err == nil {
		return d
	}
	return otherwise
}

// retryAfterError is the error of RetryAfter and PauseWorker.
type retryAfterError struct {
	// delay is how long the item is postponed, and pause is how long the worker takes no items.
	delay, pause time.Duration
	cause        error
}

// request describes the pause or delay that this error itself asks for. It leaves out what the error took over from its cause.
func (e retryAfterError) request() string {
	if inner, _ := errors.AsType[retryAfterError](e.cause); e.pause != inner.pause {
		return leaseinfo.WorkerRests + e.pause.String()
	}
	return leaseinfo.RetryAfter + e.delay.String()
}

func (e retryAfterError) Error() string {
	if e.cause == nil {
		return e.request()
	}
	// The delay is not mentioned, because the board usually passes such an item to another worker instead.
	if _, is := errors.AsType[otherDiskError](e.cause); is {
		return e.cause.Error()
	}
	return fmt.Sprintf("%v; %s", e.cause, e.request())
}

func (e retryAfterError) Unwrap() error { return e.cause }

// postpone ends an attempt with the delay or pause that its function asked for. If the board refuses that, the attempt fails.
func (w *worker) postpone(lease *Lease, later retryAfterError, cause error) Attempt {
	err := w.insistWithReason(lease, cause, func(ctx context.Context, reason string) (*boardpb.Result, error) {
		reason = strings.TrimSuffix(strings.TrimSuffix(reason, later.request()), "; ") // the board adds the time itself
		return lease.postpone(ctx, later, reason)
	})
	switch {
	case err == nil:
		return lease.attemptWith(AttemptPostponed, cause)
	case lease.mayHaveEnded(err):
		return w.lookUp(lease, err)
	}
	w.report(fmt.Errorf("%s could not be postponed, so this attempt counts as failed: %w", lease.Key(), err))
	return w.fail(lease, cause)
}

// wasPostponed tells whether a released attempt was postponed, and not simply given back. No field of the record says so: Refunded is
// true in both cases, and the delay is no longer stored once it is over. The prefixes of the reason are safe to rely on, because the
// state machine writes them and so cannot change them.
func wasPostponed(released *boardpb.Previous) bool {
	return strings.HasPrefix(released.Reason, leaseinfo.RetryAfter) || strings.HasPrefix(released.Reason, leaseinfo.WorkerRests)
}
