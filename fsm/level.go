package fsm

import (
	"fmt"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// RequiredLevel is the feature level that a command needs. The leader does not propose it below that
// level, because an older node would stop at a new operation and ignore a new field.
func RequiredLevel(c *boardpb.Command) uint32 {
	if needsLevel2(c) || board.WritesByFileID(c) {
		return state.Level2
	}
	return 1
}

// CheckLevel refuses a command that needs more than the cluster's feature level, or returns nil.
func CheckLevel(c *boardpb.Command, level uint32) *boardpb.Result {
	if level >= MaxLevel || RequiredLevel(c) <= max(level, 1) {
		return nil
	}
	return &boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Got: uint64(level), Limit: uint64(RequiredLevel(c)),
		Message: fmt.Sprintf("this needs feature level %d, and the cluster is at level %d", RequiredLevel(c), level),
		Hint:    "upgrade all nodes; raftboard status shows which ones hold the level back"}
}

func needsLevel2(c *boardpb.Command) bool {
	switch o := c.GetOp().(type) {
	case *boardpb.Command_Enqueue, *boardpb.Command_Purge, *boardpb.Command_ForgetLanes, *boardpb.Command_ArchiveMessages:
		return true
	case *boardpb.Command_ForceRelease:
		return o.ForceRelease != nil && o.ForceRelease.IfGeneration != nil
	case *boardpb.Command_Reopen:
		return o.Reopen != nil && o.Reopen.IfGeneration != nil
	case *boardpb.Command_Unpark:
		return o.Unpark != nil && (o.Unpark.IfGeneration != nil || o.Unpark.Delayed)
	case *boardpb.Command_PhaseSettle:
		return o.PhaseSettle.GetIfVersion() != 0
	case *boardpb.Command_CredentialPut:
		return slices.Contains(o.CredentialPut.GetCredential().GetRoles(), boardpb.Role_ROLE_BACKUP)
	case *boardpb.Command_Fail:
		return o.Fail.GetPark()
	case *boardpb.Command_Txn:
		return slices.ContainsFunc(o.Txn.GetOps(), func(op *boardpb.TxnOp) bool {
			return op.GetFail().GetPark() || op.GetRelease().GetRefund() || op.GetClaim().GetConfirmMs() != 0
		})
	case *boardpb.Command_Claim:
		return o.Claim.GetConfirmMs() != 0
	case *boardpb.Command_ClaimNext:
		return o.ClaimNext.GetConfirmMs() != 0
	case *boardpb.Command_LoopClose:
		return o.LoopClose.GetAbandoned()
	case *boardpb.Command_FileWait:
		return o.FileWait.GetStay() || o.FileWait.GetResume()
	case *boardpb.Command_PhaseComplete:
		return o.PhaseComplete != nil && o.PhaseComplete.VersionRead != nil
	case *boardpb.Command_Release:
		return o.Release.GetRefund()
	case *boardpb.Command_LoopKeepalive:
		return o.LoopKeepalive.GetAcknowledge() ||
			slices.ContainsFunc(o.LoopKeepalive.GetLoops(), func(l *boardpb.LoopRenewal) bool { return l.GetTtlMs() != 0 })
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
