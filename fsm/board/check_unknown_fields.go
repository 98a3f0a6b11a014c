package board

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// allKnown is a fast path for the most frequent commands. If it returns true, the command has no protobuf field that this
// binary does not know. If it returns false, the caller must ask unknownIn, which is many times slower.
func allKnown(c *boardpb.Command) bool {
	var ok bool
	switch op := c.Op.(type) {
	case *boardpb.Command_Set:
		ok = known(op.Set) && writeKnown(op.Set)
	case *boardpb.Command_Append:
		ok = known(op.Append) && writeKnown(op.Append)
	case *boardpb.Command_Complete:
		ok = known(op.Complete) && known(op.Complete.GetNext()) && !attaches(op.Complete)
	case *boardpb.Command_StoreSteps:
		ok = savedStepsKnown(op.StoreSteps)
	case *boardpb.Command_Emit:
		ok = piecesKnown(op.Emit)
	case *boardpb.Command_WorkBatch:
		ok = known(op.WorkBatch) && stepsKnown(op.WorkBatch.GetSteps())
	}
	if !ok || c.WithReport != nil || c.Trace != nil {
		return false
	}
	return known(c) && known(c.Actor) && known(c.Actor.GetJob()) && known(c.Hooked)
}

// writeKnown is allKnown for the messages within a set or an append.
func writeKnown[O interface {
	GetForClaim() *boardpb.LeaseRef
	GetFence() *boardpb.LeaseRef
	GetAttachments() []*boardpb.Attachment
}](o O) bool {
	return known(o.GetForClaim()) && known(o.GetFence()) && !attaches(o)
}

func savedStepsKnown(o *boardpb.StoreSteps) bool {
	ok := known(o)
	for _, step := range o.GetSteps() {
		ok = ok && known(step)
	}
	return ok
}

func piecesKnown(o *boardpb.Emit) bool {
	ok := known(o)
	for _, p := range o.GetPieces() {
		ok = ok && known(p)
	}
	return ok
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
		case *boardpb.WorkStep_StoreSteps:
			ok = savedStepsKnown(op.StoreSteps)
		case *boardpb.WorkStep_Emit:
			ok = piecesKnown(op.Emit)
		}
		if !ok || !known(step) {
			return false
		}
	}
	return true
}

// known tells whether a message has no unknown field. It does not look into the messages within it.
func known[T any, M interface {
	*T
	proto.Message
}](m M) bool {
	return m == nil || len(m.ProtoReflect().GetUnknown()) == 0
}
