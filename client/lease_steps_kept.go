package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"raftboard/client/worker/kept"
	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
)

// If the board has no room for a step's value, the value stays on this machine, and a later attempt stores it without running the step.
//
// The board gets a note with the value's hash, as a small step of its own. Whatever would have deleted the real step deletes the
// note, such as a new input or a retry that forgets the steps. So the value is up to date for as long as the note exists.

func (s jobStep) keptAt() kept.Place {
	return kept.PlaceOf("step", s.loop.b.name, s.loop.b.Incarnation(), s.ref.GetKey(), s.name)
}

// noteOf returns the note for a kept value.
func (s jobStep) noteOf(value []byte) *boardpb.StepValue {
	return &boardpb.StepValue{Name: s.noteName(), Value: fmt.Appendf(nil, "%q", kept.Hash(s.Command, string(value)))}
}

func (s jobStep) noteName() string { return steps.KeptPrefix + kept.Hash(s.name) }

// keep saves a value that the board has refused. It returns cause, with the place of the value in front.
func (s jobStep) keep(ctx context.Context, value []byte, cause error) error {
	place := s.keptAt()
	save := place.KeepIfRoom
	if w := s.loop.worker; w != nil {
		w.stopIfKeptIsFull()
		save = place.Keep
	}
	if err := save("", kept.Output{Key: s.ref.GetKey(), Result: value}); err != nil {
		return fmt.Errorf("%w; the value could not be kept on this machine either: %v", cause, err)
	}
	parting, release := outlast(WithIdempotencyKey(ctx, ""), partingTime)
	defer release()
	op := &boardpb.StoreSteps{Key: s.ref.GetKey(), Generation: s.ref.GetGeneration(), Steps: []*boardpb.StepValue{s.noteOf(value)}}
	// Without the note, only a person can use the value.
	if _, err := s.loop.Do(parting, &boardpb.Command{Op: &boardpb.Command_StoreSteps{StoreSteps: op}}); err == nil && s.lease != nil {
		s.lease.keepsOutput.Store(true)
	}
	return &kept.Error{Cause: cause, Where: place.Where(ThisProcess().Host)}
}

// findKept returns the value that this machine has kept of the step, whether or not that is up to date.
func (s jobStep) findKept() []byte {
	if isFirstAttempt := s.lease != nil && len(s.lease.previous) == 0; isFirstAttempt {
		return nil
	}
	if out, found := s.keptAt().Read(); found {
		return out.Result
	}
	return nil
}

// storeKept stores a kept value if it is up to date, and the board takes it now. Otherwise the step must run, as it may have been corrected.
func (s jobStep) storeKept(ctx context.Context, value []byte) (stored bool, _ error) {
	note, err := s.read(ctx, s.noteName())
	if err != nil || !bytes.Equal(note.GetValue(), s.noteOf(value).Value) || checkResultSize(value) != nil {
		return false, err
	}
	switch err := s.send(ctx, &boardpb.StoreSteps{Steps: []*boardpb.StepValue{{Name: s.name, Value: value}, {Name: s.noteName()}}}); {
	case errors.Is(err, ErrTooLarge), errors.Is(err, ErrForbidden):
		return false, nil
	case err != nil:
		return false, s.notStored(ctx, value, err)
	}
	s.Warn("the step " + s.name + " did not run again, because this machine had kept its output")
	s.countAsSkipped()
	return true, nil
}
