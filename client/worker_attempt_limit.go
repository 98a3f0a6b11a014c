package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/client/worker/workerlimit"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/nextstep"
	"raftboard/transport/transfer"
)

// This file decides when a worker parks an item: at once after a permanent error, or at the worker's limit of attempts.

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

func isPermanent(err error) bool {
	_, permanent := errors.AsType[permanentError](err)
	if refused, is := errors.AsType[*Error](err); is && leaseinfo.RefusesPostForGood(refused.Result) {
		permanent = true
	}
	// A sharedError is the one error that a batch function returned for several items. It does not say which item is bad, so it
	// parks none.
	_, shared := errors.AsType[sharedError](err)
	return permanent && !shared
}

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
func resultTooLarge(ctx context.Context, lease *Lease, done Done, refused *Error) error {
	if strings.Contains(refused.Result.Field, "attachment") { // its own hint names the setting
		return Permanent(fmt.Errorf("the board refused the files of the result: %w", refused))
	}
	ctx, cancel := transfer.WithTimeout(ctx, partingTime)
	defer cancel()
	// That check knows which limit to raise. The board's own refusal stands if the check gets no answer, or if the limit has changed since.
	if advised := lease.CheckResult(ctx, done); isPermanent(advised) {
		return advised
	}
	return Permanent(fmt.Errorf("the board refused the result: %w", refused))
}

// CheckResult asks the board whether it takes a result of this size. If not, the error is Permanent, and says which limit to raise.
func (l *Lease) CheckResult(ctx context.Context, done Done) error {
	board, _, err := l.loop.b.Describe(ctx, ReadOptions{})
	if err != nil {
		return err
	}
	size := len(done.Result)
	limit, setting := workerlimit.ResultBytes(cmp.Or(done.ResultsKey, l.Key()), board.GetHead().GetSettings())
	switch {
	case size <= limit:
		return nil
	case size > maxResult:
		limit, setting = maxResult, ""
	}
	return Permanent(fmt.Errorf("the board refused the result: %w", &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: l.Key(),
		Got: uint64(size), Limit: uint64(limit), Message: fmt.Sprintf("it has %d bytes, and the limit is %d", size, limit),
		Hint: nextstep.AfterLargeResult(l.loop.b.name, l.Key(), setting)}}))
}

// isLast tells whether the worker parks the item if this attempt fails. With RetryFor, only the board can tell.
func (w *worker) isLast(lease *Lease) bool {
	return w.opts.RetryFor == 0 && w.opts.MaxAttempts > 0 && lease.Attempt() >= w.opts.MaxAttempts
}

// mayBeLast tells whether the limit of the claim could park the item after this attempt.
func (w *worker) mayBeLast(lease *Lease) bool {
	return w.opts.RetryFor > 0 || w.isLast(lease)
}

// ignoresClaimLimit tells whether the board should disregard the claim's attempt limit for this release. A worker's limit is meant
// only for failures, so a release on the last attempt must not park the item.
func (l *Loop) ignoresClaimLimit(op *boardpb.Release) bool {
	return op.IgnoreClaimLimit || l.onLastTry(op)
}

// pastClaimLimit returns a copy of a command whose releases say whether they ignore the claim's limit.
func (l *Loop) pastClaimLimit(cmd *boardpb.Command) *boardpb.Command {
	marked := proto.CloneOf(cmd)
	for _, op := range workerlimit.Counted(marked) {
		op.IgnoreClaimLimit = l.ignoresClaimLimit(op)
	}
	return marked
}

func (l *Loop) onLastTry(op *boardpb.Release) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for lease := range l.leases {
		if lease.lastTry.Load() && lease.Key() == op.Key && lease.Generation() == op.Generation {
			return true
		}
	}
	return false
}
