package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"raftboard/client/worker/steps"
	"raftboard/fsm/attemptinfo"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

var (
	// ErrSuspended says that a wait has given the item back. Return the error from the job, which can store nothing more.
	// It is also the cause of the lease's context.
	ErrSuspended = errors.New("the job is suspended")
	// ErrWaitFailed says that a wait is over and lacks results. If the job returns the error, its item is parked.
	ErrWaitFailed = errors.New("the wait lacks results")
)

// WaitOptions are the options of WaitFor.
type WaitOptions struct {
	// Timeout counts from the first call in any attempt. 0 is none, and below 0 the time is up at once.
	// With a timeout, a key that is no item yet is awaited too, such as that of a signal (see [Board.Signal]).
	Timeout time.Duration
	// Partial goes on without the items that are parked, cancelled, invalidated, missing or late. Waited.Failed lists them.
	Partial bool
	// Any ends the wait at the first result. Waited then has that item alone, in every later attempt too.
	// Such a wait fails only if no item has a result.
	Any bool
}

// WaitFor returns the results of other items, given as keys or patterns. If some have not ended, it gives this item back without
// using an attempt, ends the lease's context, and returns [ErrSuspended]. Once they have ended, any worker runs the job from the
// top, and the call with this name returns the results. Its answer is the same in every later attempt. Put the work that comes
// before the wait into steps, so that it is not repeated. Post the awaited items with the option Child, so that retention does not
// remove them.
//
//	keys, _, err := board.PostTo(ctx, "claims/pages", children, client.PostToOptions{Child: true})
//	...
//	pages, err := item.WaitFor(ctx, "pages", keys, client.WaitOptions{})
//	if err != nil {
//		return client.Done{}, err
//	}
//
// If a result is lacking, the error is [ErrWaitFailed], and Waited says what there is. Running steps and posts finish first.
// A wait is refused with a [Permanent] error inside a step, in a batch, after [Lease.UploadDir], if this attempt has already used
// its name for a wait, and if the item would wait for itself. Under [WorkOptions].Scope, a wait for keys beyond the job's scope
// fails with [ErrForbidden].
func (l *Lease) WaitFor(ctx context.Context, name string, items []string, opts WaitOptions) (*Waited, error) {
	return jobWait{l.jobStep(name)}.forItems(ctx, items, opts)
}

// Sleep returns nil once d has passed since its first call in any attempt. Until then it suspends the job, as [Lease.WaitFor] does.
// It must not overlap another wait.
func (l *Lease) Sleep(ctx context.Context, name string, d time.Duration) error {
	return jobWait{l.jobStep(name)}.sleep(ctx, d)
}

// WaitFor is [Lease.WaitFor] for an attached loop. After ErrSuspended, a job of raftboard work may exit with any status.
func (l *Loop) WaitFor(ctx context.Context, lease *boardpb.LeaseRef, name string, items []string, opts WaitOptions) (*Waited, error) {
	return jobWait{l.jobStep(ctx, lease, name)}.forItems(ctx, items, opts)
}

// Sleep is [Lease.Sleep] for an attached loop.
func (l *Loop) Sleep(ctx context.Context, lease *boardpb.LeaseRef, name string, d time.Duration) error {
	return jobWait{l.jobStep(ctx, lease, name)}.sleep(ctx, d)
}

// jobWait is one call of WaitFor or Sleep. It handles outages and a full board as a step does.
type jobWait struct{ jobStep }

func (w jobWait) forItems(ctx context.Context, items []string, opts WaitOptions) (got *Waited, err error) {
	if w.lease != nil {
		if err := w.lease.checkWaitInScope(items); err != nil {
			return nil, err
		}
	}
	op := &boardpb.WaitFor{Items: slices.Compact(slices.Sorted(slices.Values(items))), Partial: opts.Partial, Any: opts.Any}
	if opts.Timeout != 0 {
		op.TimeoutMs = new(wholeMillis(max(opts.Timeout, 0)))
	}
	err = w.await(ctx, op, func() (err error) {
		got, err = w.results(ctx, items, opts.Partial)
		return err
	})
	return got, err
}

func (w jobWait) sleep(ctx context.Context, d time.Duration) error {
	return w.await(ctx, &boardpb.WaitFor{Sleep: true, TimeoutMs: new(wholeMillis(max(d, 0)))}, func() error { return nil })
}

// await sends the wait to the board. If the wait is over, it calls whenOver. Otherwise it suspends the job.
func (w jobWait) await(ctx context.Context, op *boardpb.WaitFor, whenOver func() error) (err error) {
	defer func() {
		if errors.Is(err, steps.ErrFinal) {
			err = Permanent(err)
		}
	}()
	if step := w.enclosingStep(ctx); step != "" {
		return steps.WaitInStep(w.name, step)
	}
	// Shutting the gate keeps new steps from starting, and waits for those that run. The user is warned if that takes long.
	slow := time.AfterFunc(steps.Grace, func() { w.Warn(steps.WaitHeldUp(w.name)) })
	err = w.gate.Shut(ctx, w.name, op.Sleep)
	slow.Stop()
	if err != nil {
		return err
	}
	defer func() {
		answered := err == nil || errors.Is(err, ErrWaitFailed) // a wait without an answer may be tried again under its name
		w.gate.Open(w.name, answered)
	}()
	// The check comes after the gate is shut, because a step that was still running may have made files.
	if err := w.check(ctx); err != nil {
		return err
	}
	switch suspended, err := w.ask(ctx, op); {
	case err != nil:
		return w.notBegun(err)
	case suspended:
		return w.suspend(ctx)
	}
	return whenOver()
}

func (w jobWait) enclosingStep(ctx context.Context) string {
	if w.lease == nil {
		return steps.StepIn(ctx)
	}
	return w.lease.posts.Step(ctx)
}

// check refuses a wait that would lose work, or hide that the job has failed.
func (w jobWait) check(ctx context.Context) error {
	switch {
	case w.lease == nil:
		// The wait came through an attached loop. If that loop is inherited, this process is a job of raftboard work, and needs
		// that job's checks. But if ctx carries an attempt, the caller is the command line, which has made them already.
		if _, checked := steps.AttemptIn(ctx); w.loop.isInherited() && !checked {
			return steps.CheckInheritedWait(w.name)
		}
		return nil
	case w.loop.worker != nil && w.loop.worker.batch != nil:
		return steps.WaitInBatch(w.name)
	case w.lease.hasOutputs.Load():
		return steps.WaitAfterFiles(w.name)
	}
	return w.lease.stepLedger().Failure()
}

// isInherited tells whether this is the loop of the worker that has started this process.
func (l *Loop) isInherited() bool { return l.id == os.Getenv("RAFTBOARD_LOOP") }

// ask sends the wait to the board, which either suspends the job or answers that the wait is over.
func (w jobWait) ask(ctx context.Context, op *boardpb.WaitFor) (suspended bool, err error) {
	op.Key, op.Generation, op.Name = w.ref.GetKey(), w.ref.GetGeneration(), w.name
	// Suspending the job ends its lease. A renewal may notice that and end ctx before the answer arrives, so the command gets a
	// context that ends a little later than ctx.
	parting, release := outlast(WithIdempotencyKey(ctx, ""), partingTime)
	defer release()
	err = w.insist(ctx, func() error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := w.flushPieces(ctx); err != nil {
			return err
		}
		totals, answered := w.unsentCounts()
		defer answered()
		cmd := &boardpb.Command{Op: &boardpb.Command_WaitFor{WaitFor: op}, WithReport: attemptinfo.CountsReport(w.ref, totals)}
		res, err := w.loop.Do(parting, cmd)
		suspended = res.GetField() == leaseinfo.FieldSuspended
		return err
	})
	return suspended, err
}

// suspend ends the job in this process.
func (w jobWait) suspend(ctx context.Context) error {
	cause := fmt.Errorf("%w at %q, and runs again when that wait is over", ErrSuspended, w.name)
	l := w.lease
	if l == nil {
		w.gate.End(cause)
		return cause
	}
	// Record the outcome first, before any goroutine of the job can return.
	l.elsewhere.Store(new(l.waitingAt(w.name)))
	l.stepLedger().SetFault(cause)
	w.gate.End(cause)
	if l.leave(leaseClosed, Ended{}) {
		l.endContext(cause)
	}
	if l.loop.worker == nil {
		l.endLog()
		l.loop.flushLogs(context.WithoutCancel(ctx), l)
	}
	return cause
}

// suspension tells whether a wait has ended an attempt, and if so returns that attempt. err is what the job's function has returned.
func (w *worker) suspension(lease *Lease, err error) (Attempt, bool) {
	if ended := lease.elsewhere.Load(); ended != nil {
		return *ended, ended.Outcome == AttemptWaiting
	}
	if !errors.Is(err, ErrSuspended) {
		return Attempt{}, false
	}
	// This lease has no record of a wait, so ask the board. Either another process has waited, or the error belongs to another
	// lease.
	record := lease.record(w.working)
	if record == nil { // the board has not told, so believe the error
		lease.LetGo()
		return lease.waitingAt(""), true
	}
	ended, _ := lease.attemptIn(record)
	if ended.Outcome == AttemptWaiting {
		lease.finish()
	}
	return ended, ended.Outcome == AttemptWaiting
}

func (l *Lease) waitingAt(name string) Attempt {
	return Attempt{Key: l.Key(), Number: l.Attempt(), Outcome: AttemptWaiting, Wait: name}
}

// notBegun explains why a wait did not begin. It marks the error to park the item or stop the worker, if another attempt cannot help.
func (w jobWait) notBegun(cause error) error {
	err := fmt.Errorf("the wait %q did not begin: %w", w.name, cause)
	if errors.Is(cause, ErrNotActive) { // no fault of the item
		return fmt.Errorf("%w: %w", ErrStopWork, err)
	}
	switch CodeOf(cause) {
	case boardpb.Code_CODE_BAD_REQUEST, boardpb.Code_CODE_BAD_ENCODING, boardpb.Code_CODE_BAD_KEY, boardpb.Code_CODE_TOO_LARGE,
		boardpb.Code_CODE_WRONG_STATE, boardpb.Code_CODE_WRONG_MODE, boardpb.Code_CODE_UNDECLARED_NAMESPACE:
		return steps.Final(err)
	}
	return w.stopIfFull(err)
}
