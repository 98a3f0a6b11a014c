package workerlimit

import (
	"errors"

	boardpb "raftboard/fsm/pb"
)

// AsCrash marks the error of a job that was killed, or that takes its worker down. It returns nil for nil.
func AsCrash(err error) error { return mark(err, boardpb.FailureKind_FAILURE_KIND_CRASH) }

// AsFailedCheck marks the error of a job that has succeeded, but whose work was rejected. It returns nil for nil.
func AsFailedCheck(err error) error { return mark(err, boardpb.FailureKind_FAILURE_KIND_CHECK) }

// KindOf returns the outermost mark of err, or FAILURE_KIND_UNSPECIFIED if it has none.
func KindOf(err error) boardpb.FailureKind {
	if m, ok := errors.AsType[*markedError](err); ok {
		return m.kind
	}
	return boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED
}

// A markedError has the text of the error that it wraps.
type markedError struct {
	error
	kind boardpb.FailureKind
}

func (m *markedError) Unwrap() error { return m.error }

func mark(err error, kind boardpb.FailureKind) error {
	if err == nil {
		return nil
	}
	return &markedError{err, kind}
}
