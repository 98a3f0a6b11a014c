package client

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/failkind"
)

// failureKind tells the board what has failed an attempt.
func (l *Lease) failureKind(cause error) boardpb.FailureKind {
	kind := failkind.Of(cause)
	if kind == boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED && errors.Is(cause, ErrTimeLimit) {
		return boardpb.FailureKind_FAILURE_KIND_TIME_LIMIT
	}
	if l.hasRefusedCount() { // the job has paid for something that no budget knows of, and would do so on every try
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

func namesFailureKind(cmd *boardpb.Command) bool {
	return slices.ContainsFunc(failuresIn(cmd), func(op *boardpb.Fail) bool {
		return op.Kind != boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED || op.KeepsOutput
	})
}

// submitFailureKinds sends such a command, and leaves the kinds and keeps_output out if the cluster is below feature level 6. No rule reads
// them there, and a refusal would leave the item held.
func (b *Board) submitFailureKinds(ctx context.Context, cmd *boardpb.Command) (answer, error) {
	ans, err := b.resubmit(ctx, cmd)
	if _, refused := refusal(ans.result); err != nil || !belowLevelOfField(refused) {
		return ans, err
	}
	plain := proto.CloneOf(cmd)
	for _, op := range failuresIn(plain) {
		op.Kind, op.KeepsOutput = boardpb.FailureKind_FAILURE_KIND_UNSPECIFIED, false
	}
	return b.submit(ctx, plain)
}
