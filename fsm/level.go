package fsm

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// RequiredLevel is the feature level that a command needs. The leader does not propose it below that
// level, because an older node would stop at a new operation and ignore a new field.
func RequiredLevel(c *boardpb.Command) uint32 {
	if needsLevel2(c) {
		return state.Level2
	}
	return 1
}

func needsLevel2(c *boardpb.Command) bool {
	switch o := c.GetOp().(type) {
	case *boardpb.Command_Enqueue, *boardpb.Command_Purge:
		return true
	case *boardpb.Command_Fail:
		return o.Fail.GetPark()
	case *boardpb.Command_Txn:
		return slices.ContainsFunc(o.Txn.GetOps(), func(op *boardpb.TxnOp) bool { return op.GetFail().GetPark() })
	case *boardpb.Command_BoardCreate:
		return setsRetention(o.BoardCreate.GetSettings())
	case *boardpb.Command_BoardSet:
		return setsRetention(o.BoardSet.GetSettings())
	}
	return false
}

func setsRetention(s *boardpb.BoardSettings) bool {
	return slices.ContainsFunc(s.GetNamespaces(), func(ns *boardpb.Namespace) bool {
		return ns.GetKeepDone() != 0 || ns.GetKeepDoneMs() != 0 || ns.GetKeepResults()
	})
}
