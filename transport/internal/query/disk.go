package query

import (
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// DiskBudget is the cluster's disk budget and its use, or nil below feature level 6.
func DiskBudget(view *state.View) *wirepb.DiskBudget {
	if view.Cluster().Level < state.Level6 {
		return nil
	}
	b := state.DiskBudgetOf(view.Cluster())
	return &wirepb.DiskBudget{BudgetBytes: b.Bytes, UsedBytes: view.DiskUsed(), ReserveBytes: b.Reserve(), Source: b.Source,
		SmallestNode: b.Smallest.GetName(), SmallestNodeBytes: b.Smallest.GetVolumeBytes(),
		SafeBytes: state.SafeDiskBudget(b.Smallest), Copies: b.Smallest.GetVolumeCopies()}
}
