package client

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"

	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
)

// Emit sends a piece of output to the readers who follow the item; see [Board.Follow]. The value is JSON of at most 64 KiB, and
// strings that follow each other may arrive as one. Emit does not wait for the board unless 4 MiB are still unsent. Any goroutine
// may call it.
//
// A piece belongs to the [Lease.Step] that emits it or has started its goroutine. The step is stored only after its pieces, and if it
// fails, readers are told to drop them. What a failed step has left running emits only gaps, unless it is given the context of a step
// that runs. So do calls of one name that overlap.
//
// If the board has refused earlier pieces, Emit returns that refusal once, and sends nothing. Readers then see a gap, and the job can
// still store its steps and its result.
func (l *Lease) Emit(ctx context.Context, value []byte) error {
	if err := checkPiece(value); err != nil {
		return err
	}
	return l.openOutbox().add(ctx, l.posts.Try(ctx), value)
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
	try := steps.TryIn(ctx)
	if try == nil && l.isInherited() {
		try = steps.InheritedTry()
	}
	gap := &boardpb.Piece{Step: try.Step(), Lost: true}
	if try.IsShared() {
		return l.emitAlone(ctx, lease, gap)
	}
	if !try.IsCutOff() {
		// The try may fail while the piece is on its way, which then arrives behind the reset.
		if err := l.emitAlone(ctx, lease, &boardpb.Piece{Step: try.Step(), Value: value}); !try.IsCutOff() {
			return err
		}
	}
	// The caller may by now work for the step's next try, or for any other code of the job.
	return l.emitAlone(ctx, lease, gap, &boardpb.Piece{Lost: true})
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

// emitAlone sends pieces in a command of their own.
func (l *Loop) emitAlone(ctx context.Context, lease *boardpb.LeaseRef, pieces ...*boardpb.Piece) error {
	op := &boardpb.Emit{Key: lease.GetKey(), Generation: lease.GetGeneration(), Pieces: pieces}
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
func (s jobStep) computeWithPieces(ctx context.Context, try *steps.Try, use steps.Use, fn stepFunc) ([]byte, error) {
	// The earlier try could not reset its pieces if it was killed, or if it could not tell whether its result was stored.
	if use == steps.Retry {
		if err := s.resetPieces(ctx, false); err != nil {
			return nil, fmt.Errorf("the step %q did not begin: %w", s.name, err)
		}
	}
	defer s.dropIfFailed(ctx, try)
	return s.compute(steps.InTry(ctx, try), func(ctx context.Context) ([]byte, error) {
		failed := true // also if fn panics
		defer func() {
			if failed {
				try.Fail()
			}
		}()
		result, err := fn(ctx)
		if err == nil && s.lease != nil {
			err = s.lease.seenStop()
		}
		failed = err != nil && !errors.Is(err, steps.ErrNotStored)
		return result, err
	})
}

// failAtStoring ends a try whose result was refused or got no answer. In the second case it may be stored, so its pieces must stay.
func (s jobStep) failAtStoring(ctx context.Context, try *steps.Try, cause error) {
	try.Fail()
	if _, isOfBoard := errors.AsType[*Error](cause); isOfBoard && !survivable(cause) {
		s.dropIfFailed(ctx, try)
	}
}

func (s jobStep) dropIfFailed(ctx context.Context, try *steps.Try) {
	if try.IsCutOff() && !try.IsShared() {
		s.resetAtEnd(ctx, false)
	}
}

// replaceMixedPieces runs at the end of a call. If calls of its name have overlapped, a gap takes the place of their pieces. It must
// come last, because forgetting the stored step resets its gaps too.
func (s jobStep) replaceMixedPieces(ctx context.Context, call steps.Call) {
	if call.Shared() {
		s.resetAtEnd(ctx, true)
	}
}

// resetAtEnd outlasts ctx, because a job may go on without a step that it has stopped.
func (s jobStep) resetAtEnd(ctx context.Context, leavesGap bool) {
	parting, release := outlast(ctx, partingTime)
	defer release()
	_ = s.resetPieces(parting, leavesGap) // the step's own outcome matters more, and the next try begins with another reset
}

// resetPieces tells the readers to drop the pieces of this step. It fails only if the board has not answered.
func (s jobStep) resetPieces(ctx context.Context, leavesGap bool) error {
	if s.lease != nil {
		s.lease.outbox.Load().reset(s.name, leavesGap)
		return nil
	}
	// Any process of the job may have emitted for this step, so the reset is sent without knowing of a piece.
	// A refusal is no reason to stop: either the cluster takes no pieces, or the lease is over, or the board has left a gap.
	if err := s.loop.emitAlone(ctx, s.ref, &boardpb.Piece{Step: s.name, Resets: true, Lost: leavesGap}); survivable(err) {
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
