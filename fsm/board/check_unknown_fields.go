package board

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// allKnown tells that no message of a frequent command has an unknown field, and is false for other commands.
// It is many times faster than unknownIn.
func allKnown(c *boardpb.Command) bool {
	var ok bool
	switch op := c.Op.(type) {
	case *boardpb.Command_Set:
		ok = known(op.Set) && known(op.Set.GetForClaim()) && known(op.Set.GetFence()) && !attaches(op.Set)
	case *boardpb.Command_Append:
		ok = known(op.Append) && known(op.Append.GetForClaim()) && known(op.Append.GetFence()) && !attaches(op.Append)
	case *boardpb.Command_Complete:
		ok = known(op.Complete) && known(op.Complete.GetNext()) && !attaches(op.Complete)
	case *boardpb.Command_StoreSteps:
		ok = known(op.StoreSteps)
		for _, step := range op.StoreSteps.GetSteps() {
			ok = ok && known(step)
		}
	case *boardpb.Command_WorkBatch:
		ok = known(op.WorkBatch) && stepsKnown(op.WorkBatch.GetSteps())
	}
	return ok && known(c) && known(c.Actor) && known(c.Hooked) && c.WithReport == nil
}

func stepsKnown(steps []*boardpb.WorkStep) bool {
	for _, step := range steps {
		var ok bool
		switch op := step.GetOp().(type) {
		case *boardpb.WorkStep_Complete:
			ok = known(op.Complete) && known(op.Complete.GetNext()) && !attaches(op.Complete)
		case *boardpb.WorkStep_Fail:
			ok = known(op.Fail)
		case *boardpb.WorkStep_Release:
			ok = known(op.Release)
		case *boardpb.WorkStep_ClaimNext:
			ok = known(op.ClaimNext)
		}
		if !ok || !known(step) {
			return false
		}
	}
	return true
}

// known looks only at the message's own fields.
func known[T any, M interface {
	*T
	proto.Message
}](m M) bool {
	return m == nil || len(m.ProtoReflect().GetUnknown()) == 0
}
