package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"raftboard/client/worker/steps"
	"raftboard/client/worker/workerlimit"
	"raftboard/fsm/attemptinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/nextstep"
	wirepb "raftboard/transport/pb"
)

// Steps reads a page of the steps that [Lease.Step] has stored for an item.
func (b *Board) Steps(ctx context.Context, q *wirepb.StepsQuery, opts ReadOptions) (*wirepb.StepsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Steps{Steps: q}})
	return resp.GetSteps(), at, err
}

// Step returns the result that any attempt at this item has stored under a name. If there is none, it runs fn, and stores what
// that returns in one commit. The result is JSON, and an empty one stands for null. An error of fn stores nothing.
// That commit also carries what fn has given to [Lease.Add], so a stored step never lacks its cost.
//
//	draft, err := item.Step(ctx, "draft", func(ctx context.Context) ([]byte, error) { return json.Marshal(write(ctx)) })
//	if err != nil {
//		return client.Done{}, err
//	}
//
// Give each step its own name. If calls with the same name overlap, each runs its own fn, and no result is stored. If an attempt
// uses a name again after a call has returned, the item is parked, even if the function ignores the error.
// If the function of Work fails, its running steps have a minute to finish, and no new one begins. So do not cancel ctx
// when another step fails, as errgroup.WithContext does.
//
// Nothing is stored either once the job has seen that it must stop, because fn may have returned early; see [Board.Work].
// While the lease may live, Step waits for a cluster that is down or full. Its error is [Permanent] if the result is too large
// or no JSON. A result that is too large stays on this machine, and a later attempt stores it without running fn if the board takes it then.
// The board drops the steps when the item is done or removed, or when its input or the results of its prerequisites change.
func (l *Lease) Step(ctx context.Context, name string, fn func(context.Context) ([]byte, error)) ([]byte, error) {
	return l.jobStep(name).run(ctx, fn)
}

// Step is [Lease.Step] for an attached loop, whose lease another process renews.
func (l *Loop) Step(ctx context.Context, lease *boardpb.LeaseRef, name string, fn func(context.Context) ([]byte, error)) ([]byte, error) {
	return l.jobStep(ctx, lease, name).run(ctx, fn)
}

func (l *Lease) jobStep(name string) jobStep {
	return jobStep{l.stepAttempt(), l.loop, l.For(), name, l, &l.stepLedger().Gate}
}

func (l *Loop) jobStep(ctx context.Context, ref *boardpb.LeaseRef, name string) jobStep {
	if held := l.Held(ref.GetKey(), ref.GetGeneration()); held != nil {
		return held.jobStep(name)
	}
	gate := &l.stepLedger(ref).Gate
	// If this process is a job of raftboard work, all loops of the client share one gate for the job's item. The gate keeps steps
	// and waits from overlapping.
	if l.isInherited() && ref.GetKey() == os.Getenv("RAFTBOARD_KEY") {
		gate = &l.c.inheritedGate
	}
	return jobStep{l.stepAttempt(ctx, ref), l, ref, name, nil, gate}
}

// jobStep is one call of Step.
type jobStep struct {
	steps.Attempt
	loop  *Loop
	ref   *boardpb.LeaseRef
	name  string
	lease *Lease // nil in an attached loop
	gate  *steps.Gate
}

type stepFunc = func(context.Context) ([]byte, error)

// run returns the stored result of the step, or runs fn and stores its result. If calls of one name overlap, none may be stored,
// because a later attempt could not tell whose result it finds.
func (s jobStep) run(ctx context.Context, fn stepFunc) ([]byte, error) {
	if err := s.gate.Enter(ctx); err != nil {
		return nil, fmt.Errorf("the step %q did not begin: %w", s.name, err)
	}
	defer s.gate.Leave()
	call, use, err := s.Ledger.Begin(s.name)
	if err != nil {
		return nil, fmt.Errorf("the step %q did not begin: %w", s.name, err)
	}
	defer call.Close()
	defer s.replaceMixedPieces(ctx, call)
	if use == steps.Overlap {
		s.Warn(steps.Overlapped(s.name))
	}
	result, source, err := s.resolve(ctx, call, use, fn)
	if err != nil || source == unstored || !call.Shared() {
		return result, err
	}
	// Another call with the same name began at the last moment, so a result from the board must not be used.
	if source == storedBefore {
		return s.computeWithPieces(ctx, steps.NewTry(s.name, call), steps.Shared, fn)
	}
	// This call has just stored its result, perhaps after the other call had cleared the name. So it removes the result again.
	return result, s.forget(ctx)
}

// stepSource says whether the board has a call's result, and since when.
type stepSource int

const (
	unstored stepSource = iota
	storedBefore
	storedNow
)

// resolve finds the result of a call, and ends the call.
func (s jobStep) resolve(ctx context.Context, call steps.Call, use steps.Use, fn stepFunc) (result []byte, source stepSource, _ error) {
	defer func() { call.End(result != nil) }() // also if fn panics
	stored, err := s.lookUp(ctx, use)
	switch {
	case err != nil:
		return nil, unstored, err
	// Nothing is stored, so fn runs below.
	case stored == nil:
	case call.Shared():
		// Another call with the same name overlaps this one. The stored result is removed, and fn runs below.
		if err := s.forget(ctx); err != nil {
			return nil, unstored, err
		}
	default:
		result, err = s.reuse(ctx, stored, use)
		return result, storedBefore, err
	}
	earlier := s.findKept()
	if earlier == nil {
		return s.computeAndStore(ctx, call, use, fn)
	}
	defer func() {
		if source == storedNow {
			_ = s.keptAt().Remove() // a value that stays is not used, because the step is found first
		}
	}()
	if use == steps.First {
		if isStored, err := s.storeKept(ctx, earlier); err != nil {
			return nil, unstored, err
		} else if isStored {
			return earlier, storedNow, nil
		}
	}
	return s.computeAndStore(ctx, call, use, fn)
}

func (s jobStep) computeAndStore(ctx context.Context, call steps.Call, use steps.Use, fn stepFunc) ([]byte, stepSource, error) {
	try := steps.NewTry(s.name, call)
	result, err := s.computeWithPieces(ctx, try, use, fn)
	lacksPieces := try.HasLost() // a later attempt would skip the step, and readers would never get them
	if err != nil || call.Shared() || lacksPieces {
		return result, unstored, err
	}
	if err = checkResultSize(result); err == nil {
		err = s.send(ctx, &boardpb.StoreSteps{Steps: []*boardpb.StepValue{{Name: s.name, Value: result}}})
	}
	if err != nil {
		s.failAtStoring(ctx, try, err)
		return nil, unstored, s.notStored(ctx, result, err)
	}
	return result, storedNow, nil
}

// lookUp returns the stored step, or nil. It also finds out whether the lease still stands.
func (s jobStep) lookUp(ctx context.Context, use steps.Use) (*boardpb.JobStep, error) {
	if ctx.Err() == nil && s.isKnownNew(use) {
		return nil, nil
	}
	return s.read(ctx, s.name)
}

// read returns the item's step with this name, or nil.
func (s jobStep) read(ctx context.Context, name string) (*boardpb.JobStep, error) {
	var stored *wirepb.StepsAnswer
	err := s.insist(ctx, func() (err error) {
		stored, _, err = s.loop.b.Steps(ctx, &wirepb.StepsQuery{Key: s.ref.GetKey(), Generation: s.ref.GetGeneration(), Names: []string{name}}, ReadOptions{})
		return err
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("the step %q did not begin: %w", s.name, err)
	case len(stored.Steps) == 0:
		return nil, nil
	}
	return stored.Steps[0].Step, nil
}

// reuse returns a stored result. It parks the item if this very attempt has stored the result, because the name is then used twice.
func (s jobStep) reuse(ctx context.Context, stored *boardpb.JobStep, use steps.Use) ([]byte, error) {
	// If the name is new to this process but was stored under this lease, another process of the same attempt has used it.
	usedElsewhere := use == steps.First && stored.Generation == s.ref.GetGeneration()
	if use == steps.Repeat || usedElsewhere {
		return nil, s.park(ctx, steps.RefuseRepeat(s.name))
	}
	s.Note(steps.Skipped(s.name))
	s.countAsSkipped()
	return stored.Value, nil
}

func (s jobStep) countAsSkipped() {
	if s.lease != nil {
		s.lease.stepsInPlay.Add(1) // a skipped step stays in this count, unlike one that runs
	}
}

// compute runs the step's function.
func (s jobStep) compute(ctx context.Context, fn stepFunc) ([]byte, error) {
	if s.lease != nil {
		s.lease.stepsInPlay.Add(1)
		defer s.lease.stepsInPlay.Add(-1)
		defer s.lease.posts.EnterStep(ctx, s.name)()
	}
	result, err := s.callInSpan(steps.InStep(ctx, s.name), fn)
	unfit, isUnfit := errors.AsType[*steps.ValueError](err)
	switch {
	case isUnfit:
		return nil, s.park(ctx, unfit.Cause)
	case err != nil:
		if s.cancelledByJob(ctx) && !errors.Is(context.Cause(ctx), context.Canceled) {
			s.Warn("the step " + s.name + " was cancelled by an error elsewhere in its job, so it must run again; " +
				"to let it finish, use an errgroup.Group without WithContext")
		}
		return nil, err
	case len(result) == 0:
		result = []byte("null")
	}
	return result, nil
}

// cancelledByJob tells that the job has cancelled ctx itself, while its worker wants it to go on.
func (s jobStep) cancelledByJob(ctx context.Context) bool {
	w := s.loop.worker
	if w == nil || s.lease == nil || !errors.Is(unwatched(ctx).Err(), context.Canceled) {
		return false
	}
	return w.working.Err() == nil && s.lease.ownContext().Err() == nil
}

// send commits a change of the item's steps.
func (s jobStep) send(ctx context.Context, op *boardpb.StoreSteps) error {
	// The job has cancelled ctx, usually because another step failed. This step's work is paid for, so it still gets time to be
	// stored.
	if s.cancelledByJob(ctx) {
		patient, cancel := context.WithTimeout(s.loop.worker.working, steps.Grace)
		defer cancel()
		ctx = patient
	}
	if s.lease != nil {
		finishing, stop := s.lease.FinishContext(ctx)
		defer stop()
		ctx = finishing
	}
	// parting ends a little later than ctx, so a job that is told to stop still stores the work that it has paid for.
	parting, release := outlast(WithIdempotencyKey(ctx, ""), partingTime)
	defer release()
	op.Key, op.Generation = s.ref.GetKey(), s.ref.GetGeneration()
	return s.insist(ctx, func() error {
		if err := s.flushPieces(parting); err != nil {
			return err
		}
		totals, answered := s.unsentCounts()
		defer answered()
		cmd := &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}, WithReport: attemptinfo.CountsReport(s.ref, totals)}
		res, err := s.loop.Do(parting, cmd)
		if err == nil && !res.Replayed && s.lease != nil {
			s.lease.noteStoredStep()
		}
		return err
	})
}

// insist repeats a call until ctx ends, as long as it fails for a temporary reason, such as an outage or a full board.
func (s jobStep) insist(ctx context.Context, call func() error) error {
	w := s.loop.worker
	for n := 0; ; n++ {
		err := call()
		if _, leaseIsOver := overBy(err); leaseIsOver {
			if s.lease != nil {
				_, _ = s.lease.written(answer{result: resultOf(err)}) // ends the job's context
			}
			return err
		}
		// A full board is worth waiting for, except in a worker that has UntilEmpty or is stopping.
		waitsForRoom := w == nil || !w.opts.UntilEmpty && w.claiming.Err() == nil
		if isTemporary := survivable(err) || errors.Is(err, ErrLimitBoardBytes) && waitsForRoom; !isTemporary {
			return err
		}
		if w != nil {
			w.report(err)
		} else if s.lease == nil {
			awaitedIn(ctx).begin(resultOf(err))
		}
		if n == 0 && errors.Is(err, ErrLimitBoardBytes) {
			_, _ = s.loop.b.Report(ctx, &boardpb.AttemptReport{Key: s.ref.Key, Generation: s.ref.Generation,
				Progress: new("the board is full, so the job waits to store its step " + s.name)})
		}
		if stopped := s.loop.c.rest(ctx, backoff(n, 100*time.Millisecond, 5*time.Second)); stopped != nil {
			return fmt.Errorf("%w: %w", cmp.Or(context.Cause(ctx), stopped), err)
		}
	}
}

// notStored explains why a result was not stored, and keeps one for which the board has no room.
func (s jobStep) notStored(ctx context.Context, result []byte, cause error) error {
	if r := resultOf(cause); errors.Is(cause, ErrTooLarge) {
		cause = &Error{Result: &boardpb.Result{Code: r.Code, Key: r.Key, Got: r.Got, Limit: r.Limit, Message: r.Message, Hint: s.adviseOnSize(ctx, result)}}
	}
	err := fmt.Errorf("the result of the step %q was not stored: %w", s.name, cause)
	if errors.Is(cause, ErrTooLarge) || errors.Is(cause, ErrLimitBoardBytes) {
		err = s.keep(ctx, result, err)
	}
	return s.markRefusal(err)
}

func (s jobStep) adviseOnSize(ctx context.Context, result []byte) string {
	if checkResultSize(result) != nil {
		return "return less from the step, or split it into several; then retry the item"
	}
	board, _, _ := s.loop.b.Describe(ctx, ReadOptions{}) // without an answer, the advice names the board's limit and not a namespace's
	_, setting := workerlimit.ResultBytes(s.ref.GetKey(), board.GetHead().GetSettings())
	return nextstep.AfterLargeResult(s.loop.b.name, s.ref.GetKey(), setting)
}

// markRefusal marks an error to park the item or stop the worker, if another attempt cannot help.
func (s jobStep) markRefusal(err error) error {
	switch CodeOf(err) {
	case boardpb.Code_CODE_TOO_LARGE, boardpb.Code_CODE_BAD_REQUEST, boardpb.Code_CODE_BAD_ENCODING:
		return Permanent(err)
	}
	return s.stopIfFull(err)
}

// stopIfFull stops a worker that does not wait for room on a full board.
func (s jobStep) stopIfFull(err error) error {
	if CodeOf(err) == boardpb.Code_CODE_LIMIT_BOARD_BYTES {
		if w := s.loop.worker; w != nil && (w.opts.UntilEmpty || w.claiming.Err() != nil) {
			return fmt.Errorf("%w: %w", ErrStopWork, err)
		}
	}
	return err
}
