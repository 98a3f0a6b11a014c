package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"os"

	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
)

// Emit sends a piece of output to the readers who follow the item; see [Board.Follow]. The value is JSON of at most 64 KiB, and
// strings that follow each other may arrive as one. Emit does not wait for the board unless 4 MiB are still unsent. Any goroutine
// may call it.
//
// A piece belongs to the [Lease.Step] that emits it or has started its goroutine. The step is stored only after its pieces, and if it
// fails, readers are told to drop them. If the board has refused earlier pieces, Emit returns that refusal once, and sends nothing.
// Readers then see a gap, and the job can still store its steps and its result.
func (l *Lease) Emit(ctx context.Context, value []byte) error {
	if err := checkPiece(value); err != nil {
		return err
	}
	return l.openOutbox().add(ctx, l.posts.Step(ctx), value)
}

// Emit is [Lease.Emit] for an attached loop, whose lease another process renews. In such a loop, Emit makes a commit of its own
// and waits for it, also through an outage. In a command of raftboard step, the piece belongs to that step.
func (l *Loop) Emit(ctx context.Context, lease *boardpb.LeaseRef, value []byte) error {
	if held := l.Held(lease.GetKey(), lease.GetGeneration()); held != nil {
		return held.Emit(ctx, value)
	}
	if err := checkPiece(value); err != nil {
		return err
	}
	step := steps.StepIn(ctx)
	if l.isInherited() {
		step = cmp.Or(step, os.Getenv(steps.StepVariable))
	}
	return l.emitAlone(ctx, lease, &boardpb.Piece{Step: step, Value: value})
}

// checkPiece refuses all that the board would, whose refusal would also lose the pieces around this one, and leave no gap.
func checkPiece(value []byte) error {
	refuse := func(code boardpb.Code, message, hint string) *Error {
		return &Error{Result: &boardpb.Result{Code: code, Field: "value", Message: message, Hint: hint}}
	}
	switch {
	case len(value) > boardpb.MaxPieceBytes:
		refusal := refuse(boardpb.Code_CODE_TOO_LARGE, fmt.Sprintf("a piece has at most %d bytes, not %d", boardpb.MaxPieceBytes, len(value)),
			"emit it in several parts")
		refusal.Result.Got, refusal.Result.Limit = uint64(len(value)), boardpb.MaxPieceBytes
		return refusal
	case !jsontext.Value(value).IsValid():
		return refuse(boardpb.Code_CODE_BAD_ENCODING, "a piece must be JSON in UTF-8, with no half of a surrogate pair and no name twice in an object",
			"encode it with json.Marshal")
	case isTooDeep(value):
		return refuse(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf("a piece is nested at most %d levels deep", maxValueDepth), "flatten it")
	}
	return nil
}

const maxValueDepth = 64 // the nodes refuse more

func isTooDeep(value []byte) bool {
	if bytes.Count(value, []byte("["))+bytes.Count(value, []byte("{")) <= maxValueDepth {
		return false
	}
	for d := jsontext.NewDecoder(bytes.NewBuffer(value)); ; {
		if _, err := d.ReadToken(); err != nil || d.StackDepth() > maxValueDepth {
			return err == nil
		}
	}
}

// emitAlone sends one piece in a command of its own.
func (l *Loop) emitAlone(ctx context.Context, lease *boardpb.LeaseRef, piece *boardpb.Piece) error {
	op := &boardpb.Emit{Key: lease.GetKey(), Generation: lease.GetGeneration(), Pieces: []*boardpb.Piece{piece}}
	command := func() *boardpb.Command { return &boardpb.Command{Loop: l.id, Op: &boardpb.Command_Emit{Emit: op}} }
	results := l.c.repeatUntilAnswered(ctx, func(ctx context.Context) []*boardpb.Result {
		res, err := l.Do(ctx, command())
		if err != nil {
			res = resultOf(err)
		}
		return []*boardpb.Result{res}
	})
	_, err := refusal(l.b.withoutKeyIfNoneIsLeft(ctx, command(), results[0]))
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", context.Cause(ctx), err)
	}
	return err
}

// computeWithPieces is compute, and keeps the readers from seeing the pieces of a try that has not given the step's result.
// Calls that share their name are left alone, because a reset for one would also drop the pieces of the others.
func (s jobStep) computeWithPieces(ctx context.Context, call steps.Call, use steps.Use, fn stepFunc) (_ []byte, err error) {
	// The earlier try could not reset its pieces if it was killed, or if it failed only when its result was to be stored.
	if use == steps.Retry {
		if err := s.resetPieces(ctx); err != nil {
			return nil, fmt.Errorf("the step %q did not begin: %w", s.name, err)
		}
	}
	failed := true // also if fn panics
	defer func() {
		if failed && !call.Shared() {
			_ = s.resetPieces(ctx) // the step's own error matters more, and the next try begins with another reset
		}
	}()
	result, err := s.compute(ctx, fn)
	failed = err != nil && !errors.Is(err, steps.ErrNotStored)
	return result, err
}

// resetPieces tells the readers to drop the pieces of this step. It fails only if the board has not answered.
func (s jobStep) resetPieces(ctx context.Context) error {
	if s.lease != nil {
		s.lease.outbox.Load().reset(s.name)
		return nil
	}
	// Any process of the job may have emitted for this step, so the reset is sent without knowing of a piece.
	// A refusal is no reason to stop: either the cluster takes no pieces, or the lease is over, or the board has left a gap.
	if err := s.loop.emitAlone(ctx, s.ref, &boardpb.Piece{Step: s.name, Resets: true}); survivable(err) {
		return err
	}
	return nil
}

// flushPieces returns once the board has answered for the pieces that were emitted so far.
func (s jobStep) flushPieces(ctx context.Context) error {
	if s.lease == nil { // an attached loop holds no piece back
		return nil
	}
	return s.lease.outbox.Load().flush(ctx)
}
