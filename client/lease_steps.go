package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/joblog"
	wirepb "raftboard/transport/pb"
)

// Steps reads a page of the steps that [Lease.Step] has stored for an item.
func (b *Board) Steps(ctx context.Context, q *wirepb.StepsQuery, opts ReadOptions) (*wirepb.StepsAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Steps{Steps: q}})
	return resp.GetSteps(), at, err
}

// Step returns the result that any attempt at this item has stored under a name. If there is none, it runs fn, and stores what
// that returns in one commit. The result is JSON, and an empty one stands for null. An error of fn stores nothing.
//
// While the lease may live, Step waits for a cluster that is down or full. Its error is [Permanent] if the result is too large
// or no JSON. Below feature level 5 it does not run fn, and its error stops the worker.
// The board drops the steps when the item is done or removed, or when its input or the results of its prerequisites change.
func (l *Lease) Step(ctx context.Context, name string, fn func(context.Context) ([]byte, error)) ([]byte, error) {
	return jobStep{l.loop, l.For(), name, l}.run(ctx, fn)
}

// Step is [Lease.Step] for an attached loop, whose lease another process renews.
func (l *Loop) Step(ctx context.Context, lease *boardpb.LeaseRef, name string, fn func(context.Context) ([]byte, error)) ([]byte, error) {
	return jobStep{l, lease, name, nil}.run(ctx, fn)
}

type jobStep struct {
	loop  *Loop
	ref   *boardpb.LeaseRef
	name  string
	lease *Lease // nil in an attached loop
}

func (s jobStep) run(ctx context.Context, fn func(context.Context) ([]byte, error)) ([]byte, error) {
	var stored *wirepb.StepsAnswer
	err := s.insist(ctx, func() (err error) {
		stored, _, err = s.loop.b.Steps(ctx, &wirepb.StepsQuery{Key: s.ref.GetKey(), Generation: s.ref.GetGeneration(), Names: []string{s.name}}, ReadOptions{})
		return err
	})
	switch {
	case errors.Is(err, ErrNotActive):
		return nil, fmt.Errorf("%w: the step %q: %w", ErrStopWork, s.name, err)
	case err != nil:
		return nil, fmt.Errorf("the step %q did not begin: %w", s.name, err)
	case len(stored.Steps) > 0:
		s.noteSkipped(stored.Steps[0].Step)
		return stored.Steps[0].Step.Value, nil
	}
	result, err := fn(ctx)
	if err != nil {
		return nil, err
	}
	if len(result) == 0 {
		result = []byte("null")
	}
	if err = checkResultSize(result); err == nil {
		err = s.store(ctx, result)
	}
	if err != nil {
		return nil, s.notStored(err)
	}
	return result, nil
}

func (s jobStep) noteSkipped(step *boardpb.JobStep) {
	notice := joblog.SkippedStep(step, s.ref.GetGeneration())
	if s.lease != nil {
		_, _ = fmt.Fprintln(s.lease.Stderr(), notice)
	}
	if w := s.loop.worker; w != nil && step.Generation == s.ref.GetGeneration() {
		w.report(fmt.Errorf("%s: %s", s.ref.GetKey(), notice))
	}
}

func (s jobStep) store(ctx context.Context, result []byte) error {
	if s.lease != nil {
		finishing, stop := s.lease.FinishContext(ctx)
		defer stop()
		ctx = finishing
	}
	parting, release := outlast(WithIdempotencyKey(ctx, ""), partingTime) // a job that is told to stop still hands in what it has paid for
	defer release()
	op := &boardpb.StoreSteps{Key: s.ref.GetKey(), Generation: s.ref.GetGeneration(), Steps: []*boardpb.StepValue{{Name: s.name, Value: result}}}
	return s.insist(ctx, func() error {
		_, err := requireOK(s.loop.Do(parting, &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}}))
		return err
	})
}

// insist repeats a call until ctx ends, while its refusal may pass.
func (s jobStep) insist(ctx context.Context, call func() error) error {
	for n, w := 0, s.loop.worker; ; n++ {
		err := call()
		if _, over := overBy(err); over {
			if s.lease != nil {
				_, _ = s.lease.written(answer{result: resultOf(err)}) // ends the job's context
			}
			return err
		}
		waitsForRoom := w == nil || !w.opts.UntilEmpty && w.claiming.Err() == nil
		if mayPass := survivable(err) || errors.Is(err, ErrLimitBoardBytes) && waitsForRoom; !mayPass {
			return err
		}
		if w != nil {
			w.report(err)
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

// notStored says why, and what the worker is to do about it.
func (s jobStep) notStored(cause error) error {
	if r := resultOf(cause); errors.Is(cause, ErrTooLarge) {
		cause = &Error{Result: &boardpb.Result{Code: r.Code, Key: r.Key, Got: r.Got, Limit: r.Limit, Message: r.Message,
			Hint: "return less from the step, or split it into several; then retry the item"}}
	}
	err := fmt.Errorf("the result of the step %q was not stored: %w", s.name, cause)
	switch CodeOf(cause) {
	case boardpb.Code_CODE_TOO_LARGE, boardpb.Code_CODE_BAD_REQUEST, boardpb.Code_CODE_BAD_ENCODING:
		return Permanent(err)
	case boardpb.Code_CODE_LIMIT_BOARD_BYTES:
		if w := s.loop.worker; w != nil && (w.opts.UntilEmpty || w.claiming.Err() != nil) {
			return fmt.Errorf("%w: %w", ErrStopWork, err)
		}
	}
	return err
}
