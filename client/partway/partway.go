package partway

import (
	"context"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// An operation is a call that may send several commands. begun says that one of them has committed,
// or may have.
type operation struct {
	begun atomic.Bool
	outer *operation
}

type operationKey struct{}

func operationOf(ctx context.Context) *operation {
	op, _ := ctx.Value(operationKey{}).(*operation)
	return op
}

// Track begins an operation. Its writes also count for the operation that ctx belongs to.
func Track(ctx context.Context) context.Context {
	return context.WithValue(ctx, operationKey{}, &operation{outer: operationOf(ctx)})
}

// Note records that a command has committed, or may have.
func Note(ctx context.Context, cmd *boardpb.Command) {
	for op := operationOf(ctx); op != nil && !op.begun.Load() && matters(cmd); op = op.outer {
		op.begun.Store(true)
	}
}

// Settle records that the caller has been told of all writes so far, so that a later failure does not put them in doubt.
func Settle(ctx context.Context) {
	for op := operationOf(ctx); op != nil; op = op.outer {
		op.begun.Store(false)
	}
}

// matters tells whether a command counts as a write of its operation. Dry runs do not. Nor does bookkeeping that leaves the
// operation safe to repeat.
func matters(cmd *boardpb.Command) bool {
	switch op := cmd.Op.(type) {
	case *boardpb.Command_LoopOpen, *boardpb.Command_LoopKeepalive, *boardpb.Command_LoopClose, *boardpb.Command_Heartbeat,
		*boardpb.Command_ForgetLanes, *boardpb.Command_RestorePart, *boardpb.Command_FileView, *boardpb.Command_MarkRead:
		return false
	case *boardpb.Command_Purge:
		return !op.Purge.GetDryRun()
	}
	return !cmd.GetCancelItems().GetItems().GetDryRun() && !cmd.GetRetryItems().GetItems().GetDryRun() && !cmd.GetEditItems().GetItems().GetDryRun()
}

// Correct returns the refusal that is true of the whole operation. That is res, unless res says that nothing
// was done although the operation has written.
func Correct(ctx context.Context, res *boardpb.Result) *boardpb.Result {
	unanswered := res.GetCode() == boardpb.Code_CODE_UNAVAILABLE || res.GetCode() == boardpb.Code_CODE_READ_TIMEOUT
	saysNothingWasDone := unanswered && res.Proposed != boardpb.Proposed_PROPOSED_UNKNOWN
	if op := operationOf(ctx); op == nil || !op.begun.Load() || !saysNothingWasDone {
		return res
	}
	res = proto.CloneOf(res)
	res.Proposed = boardpb.Proposed_PROPOSED_UNKNOWN
	res.Message = "the outcome is unknown, because earlier steps may have been done; a later step failed: " + res.Message
	res.Hint, res.HintWording = "read what was done before you repeat it", nil
	return res
}
