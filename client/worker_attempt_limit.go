package client

import (
	"context"
	"fmt"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/nextstep"
	"raftboard/internal/worker/workerlimit"
)

// Permanent marks the error of a work function that would fail in the same way again. Board.Work then
// parks the item at once, whatever attempts it has left.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// maxResult is the most that any board takes as a value.
const maxResult = 1 << 20

// checkResultSize refuses a result that is too large even to be sent.
func checkResultSize(result []byte) error {
	if len(result) <= maxResult {
		return nil
	}
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Field: "result", Got: uint64(len(result)), Limit: maxResult,
		Message: fmt.Sprintf("a value of %d bytes, and no board takes more than %d", len(result), maxResult)}}
}

// resultTooLarge turns the refusal of a result's size into the reason for which its item is parked.
func resultTooLarge(lease *Lease, refused *Error) error {
	res := refused.Result
	if strings.Contains(res.Field, "attachment") { // its own hint names the setting
		return Permanent(fmt.Errorf("the board refused the files of the result: %w", refused))
	}
	return Permanent(fmt.Errorf("the board refused the result: %w", &Error{Result: &boardpb.Result{Code: res.Code, Key: res.Key,
		Field: res.Field, Got: res.Got, Limit: res.Limit, Message: res.Message, Hint: nextstep.AfterLargeResult(lease.loop.b.name, lease.Key())}}))
}

// limitToSend is the attempt limit of the worker's next claim. Below feature level 3 the cluster refuses
// one, and the worker only parks what it fails itself. The level may rise while it runs.
func (w *worker) limitToSend() uint32 {
	if w.limitRefused.recent() {
		return 0
	}
	return w.opts.MaxAttempts
}

// isLast tells whether the worker parks the item if this attempt fails.
func (w *worker) isLast(lease *Lease) bool {
	return w.opts.MaxAttempts > 0 && lease.Attempt() >= w.opts.MaxAttempts
}

// liftWorkerLimit keeps a worker's limit from parking an item that cmd releases. It ignores a refusal: either the
// lease has ended, which cmd will hear, or the cluster is below feature level 3, where no lease has a limit.
func (l *Loop) liftWorkerLimit(ctx context.Context, cmd *boardpb.Command) error {
	for _, ref := range workerlimit.Released(cmd) {
		if lease := l.onLastTry(ref); lease != nil {
			lift := workerlimit.Lift(ref, time.Duration(lease.duration.Load()).Milliseconds())
			lift.Loop = l.id
			if _, err := l.b.submitKeyed(WithIdempotencyKey(ctx, ""), lift); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *Loop) onLastTry(ref *boardpb.LeaseRef) *Lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	for lease := range l.leases {
		if lease.lastTry.Load() && lease.Key() == ref.Key && lease.Generation() == ref.Generation {
			return lease
		}
	}
	return nil
}

// warnAfter is the failed attempt at which a worker says that it has no limit.
const warnAfter = 3

// warnOfEndlessRetries explains why a worker that is to empty its queue may never end.
func (w *worker) warnOfEndlessRetries(lease *Lease) {
	if w.opts.UntilEmpty && w.opts.MaxAttempts == 0 && lease.Attempt() == warnAfter {
		w.report(fmt.Errorf("%s has failed on attempt %d, and this worker has no attempt limit; unless the namespace has max_attempts, "+
			"it tries the item until it succeeds (set MaxAttempts in Go, or --max-attempts)", lease.Key(), warnAfter))
	}
}
