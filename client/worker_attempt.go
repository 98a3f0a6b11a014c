package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"raftboard/client/keynames"
	"raftboard/client/worker/steps"
	"raftboard/client/worker/workerlimit"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// Attempt tells how Board.Work's attempt at an item ended.
type Attempt struct {
	Key     string
	Number  uint32 // see Lease.Attempt
	Outcome AttemptOutcome
	Err     error // why the item is not done; nil if it waits, was given back before its work began, or was released by the job

	RetryAfter time.Duration // with AttemptFailed, the pause before the item can be claimed again
	Wait       string        // with AttemptWaiting, the name of the wait or sleep
}

// AttemptOutcome is what became of an item after an attempt.
type AttemptOutcome string

// The outcomes of an attempt.
const (
	AttemptDone      AttemptOutcome = "done"
	AttemptFailed    AttemptOutcome = "failed"     // the item will be tried again
	AttemptParked    AttemptOutcome = "parked"     // it failed, and waits for an operator
	AttemptGivenBack AttemptOutcome = "given back" // nothing is wrong with the item
	AttemptLost      AttemptOutcome = "lost"       // the lease ended first, or the board did not answer
	AttemptCancelled AttemptOutcome = "cancelled"  // somebody cancelled the item, and no result was stored
	AttemptPostponed AttemptOutcome = "postponed"  // the item comes back after a delay, and the attempt does not count
	AttemptWaiting   AttemptOutcome = "waiting"    // a wait or sleep has suspended the job, and the attempt does not count
)

// closingTime bounds the command that ends a lease after its work is over. It is long enough for several elections.
const closingTime = time.Minute

// Finish ends the work on an item as Board.Work does with the results of its function, here given as done and failure. Without a
// failure, it completes the item. It parks the item for a Permanent failure, postpones it for one that RetryAfter made, and gives it
// back for one that wraps ErrStopWork. Any other failure fails the item, which is free again after retryAfter. An attempt that is
// over its time limit fails, whatever it returned. Finish sends nothing once ctx has ended, and only the log if the item is known to
// be cancelled.
//
// The Result answers the command that ended the lease; it is nil if none did. The error is the first
// refusal, so both are set if the board refuses a result and Finish then fails, parks or gives back the item.
func (l *Lease) Finish(ctx context.Context, done Done, failure error, retryAfter time.Duration) (outcome AttemptOutcome, res *boardpb.Result, err error) {
	ended, res, err := l.finishAttempt(ctx, done, failure, retryAfter)
	l.loop.flushLogs(ctx, l)
	return ended.Outcome, res, err
}

// finishAttempt is Finish without sending the rest of the log. It borrows the code of Board.Work through a worker
// that has stopped claiming.
func (l *Lease) finishAttempt(ctx context.Context, done Done, failure error, retryAfter time.Duration) (ended Attempt, res *boardpb.Result, err error) {
	l.finishing.Store(true)
	defer l.finishing.Store(false)
	w := &worker{b: l.loop.b, working: ctx, retryAfter: func(*Lease) time.Duration { return retryAfter }}
	w.claiming, w.stopClaiming = context.WithCancel(ctx)
	w.stopClaiming()      // so it claims no next item, and tries each command only once
	w.noGrace.Store(true) // so its calls end as soon as ctx does
	key := stringFrom(ctx, identityKey)
	w.onAnswer = func(got *boardpb.Result, refused error) {
		// The board remembers a refusal too, so the command that follows needs another idempotency key. The new key comes from
		// keynames.BranchSubkey, because FinishBatch uses the keys of keynames.NextSubkey. If the key itself was refused as reused, it stays, so
		// that the next command is refused too: the item must not be failed for the caller's mistake.
		if key != "" && !errors.Is(refused, ErrRequestIDReused) {
			key = keynames.BranchSubkey(key, "refused")
			w.working = WithIdempotencyKey(ctx, key)
		}
		if refused == nil {
			res = got
			return
		}
		err = cmp.Or(err, refused) // keep the first refusal
	}
	ended, _ = w.finish(ctx, l, done, failure)
	return ended, res, err
}

// finish ends an attempt with what its work returned. It also returns the next item, if the completion claimed one. holding is the
// parent of that next lease's context.
func (w *worker) finish(holding context.Context, lease *Lease, done Done, err error) (ended Attempt, _ *Lease) {
	defer lease.endJob()
	defer lease.endLog()
	defer func() {
		if ended.Outcome == AttemptDone {
			lease.dropEarlierOutput()
		}
		lease.endRun(ended.Err)
	}()
	// This is checked here and again below, because endSteps may replace err with the error of a step.
	if errors.Is(err, ErrStopWork) {
		w.stop(err)
	}
	// A wait has suspended the job, so its error is no failure and is not logged.
	if ended, waits := w.suspension(lease, err); waits {
		return ended, nil
	}
	err = w.postponeIfBlameless(lease, w.endSteps(lease, err))
	if err != nil && w.givesNoReason(lease, err) {
		// No failure will carry the error as its reason, so save it in the attempt's log or progress text.
		lease.preserveCause(err)
	} else if w.needsLog(lease, err) {
		// The failure's reason will hold only a part of the error, so log all of it.
		lease.logCause(err)
	}
	if errors.Is(err, ErrStopWork) {
		w.stop(err)
	}
	// The attempt has been ended already, for example by another process.
	if ended := lease.elsewhere.Load(); ended != nil {
		return *ended, nil
	}
	if ended, over := w.endIfCancelledOrOverdue(lease, err); over {
		return ended, nil
	}
	if err != nil {
		return w.endAfterError(lease, err), nil
	}
	lease.noteResult(done)
	return w.complete(holding, lease, done)
}

// endIfCancelledOrOverdue ends an attempt that was cancelled or ran out of time. The function's error then cannot
// change the outcome, and only adds to the reason.
func (w *worker) endIfCancelledOrOverdue(lease *Lease, err error) (_ Attempt, over bool) {
	switch e := lease.Ended(); {
	// The time is up by this client's clock. The board may need another second to notice, so the worker fails the item itself.
	case e.Cause == boardpb.EndedBy_ENDED_BY_TIME_LIMIT && e.OwnClock:
		return w.fail(lease, lease.overdueWith(err)), true
	// The board has cancelled the item, or has enforced the time limit. For every other cause, lossError is plain ErrLost.
	case lossError(e.Cause) != ErrLost:
		return w.lookUp(lease, lossError(e.Cause)), true
	}
	return Attempt{}, false
}

// endAfterError ends a lease whose work function returned an error.
func (w *worker) endAfterError(lease *Lease, err error) Attempt {
	later, postpones := errors.AsType[retryAfterError](err)
	switch {
	case errors.Is(err, ErrStopWork):
		return w.giveBack(lease, err)
	// An outage has stopped the job, so the item is not to blame. If the board has ended the lease meanwhile, it refuses this.
	case lease.expiredLocally() && !postpones && w.forgivesOutage(lease.Key()):
		return w.giveBack(lease, err)
	case errors.Is(context.Cause(lease.ownContext()), ErrLost) && !lease.expiredLocally():
		if e := lease.Ended(); e.Cause == boardpb.EndedBy_ENDED_BY_UNSPECIFIED && e.Refused == nil {
			// A renewal found the lease ended, but not why. A process that the function started may have ended it.
			return w.lookUp(lease, err)
		}
		return lease.attemptWith(AttemptLost, err)
	case postpones:
		return w.postpone(lease, later, err)
	case w.working.Err() != nil:
		return w.giveBack(lease, ErrAborted)
	}
	return w.fail(lease, err)
}

func (l *Lease) attemptWith(outcome AttemptOutcome, err error) Attempt {
	return Attempt{Key: l.Key(), Number: l.Attempt(), Outcome: outcome, Err: err}
}

// complete hands in a result, even if the lease seems lost, because the board decides that. The same command claims the next item,
// unless the worker is stopping, takes batches, or opens a loop for each item. A refusal of that claim is ignored here: the worker's
// next ordinary claim meets it again and deals with it.
func (w *worker) complete(holding context.Context, lease *Lease, done Done) (_ Attempt, next *Lease) {
	send := func(ctx context.Context) (res *boardpb.Result, err error) {
		if err := checkResultSize(done.Result); err != nil {
			return nil, err
		}
		if w.claiming.Err() != nil || w.opts.LoopPerItem || w.batch != nil {
			return lease.complete(ctx, done)
		}
		next, res, err = lease.completeWith(ctx, holding, done, w.claimOp())
		return res, err
	}
	if err := w.insist(lease, send); err != nil {
		return w.notCompleted(lease, done, err), nil
	}
	return lease.attemptWith(AttemptDone, nil), next
}

// mayHaveEnded tells whether the lease may be over although the command that was to end it returned err.
func (l *Lease) mayHaveEnded(err error) bool {
	// The lease's context alone does not tell: another goroutine may have heard of the end first, and not yet cancelled the context.
	// So this also asks whether err reports the end.
	_, over := overBy(err)
	return over || l.ownContext().Err() != nil || survivable(err)
}

// notCompleted ends an attempt whose completion was refused or got no answer.
func (w *worker) notCompleted(lease *Lease, done Done, err error) Attempt {
	if mayPass := errors.Is(err, ErrLimitBoardBytes) || errors.Is(err, ErrUnavailable) || blameless(err); mayPass {
		err = lease.keepRefused(done, err)
	}
	switch {
	case lease.mayHaveEnded(err):
		return w.lookUp(lease, err)
	case blameless(err):
		lease.preserveCause(err)
		return w.endAfterError(lease, w.postponeIfBlameless(lease, err))
	case errors.Is(err, ErrLimitBoardBytes):
		w.stop(err)
		lease.preserveCause(err)
		return w.giveBack(lease, err)
	}
	w.report(err)
	if refused, ok := errors.AsType[*Error](err); ok && errors.Is(err, ErrTooLarge) {
		return w.fail(lease, workerlimit.AsFailedCheck(lease.keepRefused(done, resultTooLarge(w.working, lease, done, refused))))
	}
	return w.fail(lease, workerlimit.AsFailedCheck(fmt.Errorf("the board refused the result: %w", err)))
}

// fail ends an attempt as failed. It parks the item if the error is permanent or this was the last attempt.
func (w *worker) fail(lease *Lease, cause error) Attempt {
	const park, doNotPark = true, false
	if w.isLast(lease) || isPermanent(cause) {
		if _, err := w.sendFailure(lease, cause, 0, park); err == nil {
			return lease.attemptWith(AttemptParked, cause)
		}
	}
	pause := w.retryAfter(lease)
	if later, ok := errors.AsType[retryAfterError](cause); ok {
		pause = max(later.delay, later.pause)
	}
	res, err := w.sendFailure(lease, cause, pause, doNotPark)
	if err != nil {
		// The board records an exceeded time limit itself. Any other cause would be lost with the failed command, so it is saved.
		if cause.Error() != lease.overdue().Error() {
			lease.preserveCause(cause)
		}
		return w.lookUp(lease, err)
	}
	// The board may have parked the item by itself, for the namespace's max_attempts or at the end of RetryFor.
	if lease.record(w.working).Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED {
		return lease.attemptWith(AttemptParked, cause)
	}
	failed := lease.attemptWith(AttemptFailed, cause)
	failed.RetryAfter = max(pause, time.Duration(res.GetRetryAfterMs())*time.Millisecond)
	return failed
}

// sendFailure fails or parks an item, and tells the board the kind of the failure.
func (w *worker) sendFailure(lease *Lease, cause error, pause time.Duration, park bool) (res *boardpb.Result, err error) {
	err = w.insistWithReason(lease, cause, func(ctx context.Context, reason string) (_ *boardpb.Result, refused error) {
		op := &boardpb.Fail{Key: lease.Key(), Generation: lease.Generation(), Reason: reason, RetryAfterMs: wholeMillis(pause),
			Park: park, Kind: lease.failureKind(cause), KeepsOutput: lease.keepsOutput.Load(), FailedWait: steps.FailedWait(cause)}
		res, refused = lease.close(ctx, &boardpb.Command{Op: &boardpb.Command_Fail{Fail: op}})
		return res, refused
	})
	return res, err
}

// rejectedReason stands in for a reason that a node's hook does not accept.
const rejectedReason = "a hook rejected the reason; see the worker's log"

// insistWithReason is insist for a command that carries the reason of a failure. If a hook rejects the reason, the command is sent
// again with rejectedReason. Otherwise the item would stay held until its lease ran out, and would never be parked.
func (w *worker) insistWithReason(lease *Lease, cause error, send func(context.Context, string) (*boardpb.Result, error)) error {
	reason := w.b.c.wordsOf(cause)
	if len(reason) > maxReason {
		lease.logCause(cause)
	}
	err := w.insist(lease, func(ctx context.Context) (*boardpb.Result, error) { return send(ctx, cutText(reason, maxReason)) })
	if refused, ok := errors.AsType[*Error](err); ok && errors.Is(err, ErrForbidden) && refused.Result.Field == "hook" {
		return w.insist(lease, func(ctx context.Context) (*boardpb.Result, error) { return send(ctx, rejectedReason) })
	}
	return err
}

func (w *worker) giveBack(lease *Lease, cause error) Attempt {
	if err := w.insist(lease, lease.GiveBack); err != nil {
		return w.lookUp(lease, err)
	}
	return lease.attemptWith(AttemptGivenBack, cause)
}

// insist repeats a command that ends a lease, as long as the lease may live and the command fails for a temporary reason.
// Giving up earlier would throw finished work away.
func (w *worker) insist(lease *Lease, send func(context.Context) (*boardpb.Result, error)) error {
	for n := 0; ; n++ {
		// A worker that is stopping makes only one more try.
		last := w.claiming.Err() != nil
		ctx, cancel := w.closingContext()
		res, err := send(ctx)
		cancel()
		if w.onAnswer != nil {
			w.onAnswer(res, err)
		}
		mayPass := survivable(err) || errors.Is(err, ErrLimitBoardBytes) && !w.opts.UntilEmpty
		mayLive := lease.ownContext().Err() == nil || lease.expiredLocally() && errors.Is(err, ErrUnavailable)
		if !mayPass || last || !mayLive {
			return err
		}
		w.report(err)
		if errors.Is(w.b.c.rest(w.claiming, backoff(n, 100*time.Millisecond, 5*time.Second)), ErrClosed) {
			return err
		}
	}
}

// lookUp asks the board how a lease ended that the worker could not end. The work function may have
// ended it itself, or a command may have been applied although its answer was lost.
func (w *worker) lookUp(lease *Lease, err error) Attempt {
	if ended, known := lease.attemptIn(lease.record(w.working)); known {
		return ended
	}
	switch lease.Ended().Cause { // the record is gone, or the board did not answer
	case boardpb.EndedBy_ENDED_BY_CANCELLED:
		return lease.attemptWith(AttemptCancelled, ErrItemCancelled)
	case boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
		return lease.attemptWith(AttemptFailed, lease.overdue())
	}
	w.report(err)
	return lease.attemptWith(AttemptLost, err)
}

// attemptIn reads from a key's record how this lease ended. known is false if the lease was lost, or if the record does not say.
func (l *Lease) attemptIn(record *boardpb.Lease) (_ Attempt, known bool) {
	for _, p := range record.GetPrevious() {
		if p.Generation != l.Generation() {
			continue
		}
		parked := record.Generation == p.Generation && record.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED
		switch p.EndedBy {
		case boardpb.EndedBy_ENDED_BY_COMPLETED:
			return l.attemptWith(AttemptDone, nil), true
		case boardpb.EndedBy_ENDED_BY_RELEASED:
			if name := leaseinfo.Suspension(p); name != "" {
				return l.waitingAt(name), true
			}
			if parked {
				return l.attemptWith(AttemptParked, errors.New(record.Reason)), true
			}
			if wasPostponed(p) {
				return l.attemptWith(AttemptPostponed, errors.New(p.Reason)), true
			}
			return l.attemptWith(AttemptGivenBack, nil), true
		case boardpb.EndedBy_ENDED_BY_FAILED, boardpb.EndedBy_ENDED_BY_TIME_LIMIT:
			cause := errors.New(p.Reason)
			if p.EndedBy == boardpb.EndedBy_ENDED_BY_TIME_LIMIT {
				cause = explained{p.Reason, ErrTimeLimit}
			}
			if parked {
				return l.attemptWith(AttemptParked, cause), true
			}
			failed := l.attemptWith(AttemptFailed, cause)
			if record.Generation == p.Generation {
				failed.RetryAfter = time.Duration(max(record.FreeTMs-record.EndedTMs, 0)) * time.Millisecond
			}
			return failed, true
		case boardpb.EndedBy_ENDED_BY_CANCELLED:
			return l.attemptWith(AttemptCancelled, explained{p.Reason, ErrItemCancelled}), true
		}
	}
	return Attempt{}, false
}

// explained is one of this package's errors with the board's own text for it. Without such a text, it reads as the error does.
type explained struct {
	reason string
	kind   error
}

func (e explained) Error() string { return cmp.Or(e.reason, e.kind.Error()) }
func (e explained) Unwrap() error { return e.kind }

// record reads the board's record of a leased key. It returns nil if no answer comes soon.
func (l *Lease) record(ctx context.Context) *boardpb.Lease {
	record, _ := l.recordOrAbsence(ctx)
	return record
}

// recordOrAbsence is record, and also tells whether the board has answered that it has none.
func (l *Lease) recordOrAbsence(ctx context.Context) (_ *boardpb.Lease, isAbsent bool) {
	ctx, cancel := transfer.WithTimeout(ctx, partingTime)
	defer cancel()
	got, _, err := l.loop.b.Get(ctx, l.Key(), ReadOptions{})
	if !errors.Is(err, ErrNotFound) {
		return got.GetLease(), false
	}
	// A key that serves as a lock has a record but no value.
	found, _, err := l.loop.b.Leases(ctx, &wirepb.LeasesQuery{Pattern: l.Key(), Limit: 1, States: []boardpb.LeaseState{
		boardpb.LeaseState_LEASE_STATE_FREE, boardpb.LeaseState_LEASE_STATE_HELD,
		boardpb.LeaseState_LEASE_STATE_DONE, boardpb.LeaseState_LEASE_STATE_PARKED,
	}}, ReadOptions{})
	if len(found.GetLeases()) == 0 {
		return nil, err == nil
	}
	return found.Leases[0].GetLease(), false
}
