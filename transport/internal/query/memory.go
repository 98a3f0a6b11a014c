package query

import (
	"raftboard/fsm/state"
	"raftboard/fsm/values"
	wirepb "raftboard/transport/pb"
)

// roomUsesShown bounds the answer on a board with many writers.
const roomUsesShown = 20

// MemoryBudget is the cluster's budget and its use, or nil below feature level 3.
func MemoryBudget(view *state.View) *wirepb.MemoryBudget {
	if view.Cluster().Level < state.Level3 {
		return nil
	}
	b := state.BudgetOf(view.Cluster())
	return &wirepb.MemoryBudget{BudgetBytes: b.Bytes, UsedBytes: view.MemoryUsed(), ReserveBytes: b.Reserve(), Source: b.Source,
		SmallestNode: b.Smallest.GetName(), SmallestNodeBytes: b.Smallest.GetMemoryBytes(), SafeBytes: state.SafeBudget(b.Smallest.GetMemoryBytes())}
}

// room says how much a board may still grow under its own size limit and under the cluster's memory and disk budgets.
func room(b *state.Board) *wirepb.Room {
	underCap, underBudget := b.Room()
	disk := b.DiskRoom()
	if disk == nil {
		return &wirepb.Room{BoardBytes: underCap, BudgetBytes: &underBudget, ItemBytes: state.ItemBytes}
	}
	return &wirepb.Room{BoardBytes: underCap, BudgetBytes: &underBudget, ItemBytes: disk.ItemBytes,
		MemoryBytes: underBudget, DiskBytes: &disk.Left, LargeValueBytes: values.LargeBytes, ReferenceBytes: disk.ReferenceBytes}
}

func roomUses(b *state.Board, q *wirepb.StatsQuery) (out []*wirepb.RoomUse) {
	if !q.GetRoom() {
		return nil
	}
	uses := b.RoomUses()
	for _, u := range uses[:min(len(uses), roomUsesShown)] {
		out = append(out, &wirepb.RoomUse{Principal: u.Principal, Namespace: u.Namespace, Mode: u.Mode, Bytes: u.Bytes, Records: u.Records,
			LargestKey: u.LargestKey, LargestKeyBytes: u.LargestKeyBytes})
	}
	return out
}
