package client

import (
	"errors"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// The sentinels for errors.Is, one for each outcome that ends a call.
var (
	ErrConflict  error = outcomeError(boardpb.Outcome_OUTCOME_CONFLICT)  // the version differs, or a guard failed
	ErrHeld      error = outcomeError(boardpb.Outcome_OUTCOME_HELD)      // another loop has the lease or the lock
	ErrDone      error = outcomeError(boardpb.Outcome_OUTCOME_DONE)      // the item is already finished
	ErrNotReady  error = outcomeError(boardpb.Outcome_OUTCOME_NOT_READY) // it cannot start now, and Result.Field says why
	ErrNotSeen   error = outcomeError(boardpb.Outcome_OUTCOME_NOT_SEEN)  // the loop has not viewed this version of the file
	ErrEscalated error = outcomeError(boardpb.Outcome_OUTCOME_ESCALATED) // a supervisor will decide
	ErrTimeout   error = outcomeError(boardpb.Outcome_OUTCOME_TIMEOUT)   // there was nothing to claim, or no news in time
	ErrCancelled error = outcomeError(boardpb.Outcome_OUTCOME_CANCELLED) // the wait was cancelled on the board
)

type outcomeError boardpb.Outcome

func (o outcomeError) Error() string {
	return strings.ToLower(strings.TrimPrefix(boardpb.Outcome(o).String(), "OUTCOME_"))
}

// isOutcome reports whether the error stands for an outcome and not for a refusal.
func (e *Error) isOutcome() bool {
	return e.Result.Code == boardpb.Code_CODE_UNSPECIFIED && e.Result.Outcome != boardpb.Outcome_OUTCOME_UNSPECIFIED
}

// settled is what a caller gets of an answer. Every outcome but ok is an error, so that a caller who checks only the error cannot
// lose a write. The Result of an outcome is returned beside its error.
func settled(res *boardpb.Result, err error) (*boardpb.Result, error) {
	if err == nil && res.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
		return res, &Error{Result: res}
	}
	return res, err
}

// SplitOutcome is for a caller that passes outcomes on, as a proxy does, and so must tell them from refusals and outages. It takes
// what a call has returned. If the error is an outcome, such as ErrConflict, it returns that outcome's Result and no error.
func SplitOutcome(res *boardpb.Result, err error) (*boardpb.Result, error) {
	if e, ok := errors.AsType[*Error](err); ok && e.isOutcome() {
		return e.Result, nil
	}
	return res, err
}
