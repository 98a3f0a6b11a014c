package client

import (
	"errors"

	"raftboard/client/worker/workerlimit"
	boardpb "raftboard/fsm/pb"
)

// failureKind tells the board what has failed an attempt.
func (l *Lease) failureKind(cause error) boardpb.FailureKind {
	kind := workerlimit.KindOf(cause)
	if kind == boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED && errors.Is(cause, ErrTimeLimit) {
		return boardpb.FailureKind_FAILURE_KIND_TIME_LIMIT
	}
	// The job tried to report a count, such as a cost, and that was refused. So the job has paid for something that no budget
	// knows of, and would do so on every try. The failure therefore counts as a crash, which gets no extra tries.
	if l.hasRefusedCount() {
		return boardpb.FailureKind_FAILURE_KIND_CRASH
	}
	return kind
}

// failuresIn lists all failures of a command.
func failuresIn(cmd *boardpb.Command) (failures []*boardpb.Fail) {
	add := func(op *boardpb.Fail) {
		if op != nil {
			failures = append(failures, op)
		}
	}
	add(cmd.GetFail())
	for _, op := range cmd.GetTxn().GetOps() {
		add(op.GetFail())
	}
	for _, step := range cmd.GetWorkBatch().GetSteps() {
		add(step.GetFail())
	}
	return failures
}
