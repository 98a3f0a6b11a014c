package failkind

import (
	"errors"

	boardpb "raftboard/fsm/pb"
)

// Crash marks the error of a job that was killed, or that takes its worker down. It returns nil for nil.
func Crash(err error) error { return mark(err, boardpb.FailureKind_FAILURE_KIND_CRASH) }

// Check marks the error of a job that has succeeded, but whose work was rejected. It returns nil for nil.
func Check(err error) error { return mark(err, boardpb.FailureKind_FAILURE_KIND_CHECK) }

// TimeLimit marks the error of a job that its worker has stopped at its time limit. It returns nil for nil.
func TimeLimit(err error) error { return mark(err, boardpb.FailureKind_FAILURE_KIND_TIME_LIMIT) }

// Of returns the outermost mark of err, or FAILURE_KIND_UNSPECIFIED if it has none.
func Of(err error) boardpb.FailureKind {
	var m *marked
	if errors.As(err, &m) {
		return m.kind
	}
	return boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED
}

// A marked error has the text of the error that it wraps.
type marked struct {
	error
	kind boardpb.FailureKind
}

func (m *marked) Unwrap() error { return m.error }

func mark(err error, kind boardpb.FailureKind) error {
	if err == nil {
		return nil
	}
	return &marked{err, kind}
}
