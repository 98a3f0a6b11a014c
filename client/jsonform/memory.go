package jsonform

import (
	wirepb "raftboard/transport/pb"
)

// MemoryBudget describes the cluster's memory budget and its use.
func MemoryBudget(m *wirepb.MemoryBudget) Object {
	o := Obj("budget_bytes", m.GetBudgetBytes(), "used_bytes", m.GetUsedBytes(), "reserve_bytes", m.GetReserveBytes(), "source", m.GetSource())
	if m.GetSmallestNode() != "" {
		o = append(o, Obj("smallest_node", m.SmallestNode, "smallest_node_bytes", m.SmallestNodeBytes, "safe_bytes", m.SafeBytes)...)
	}
	return o
}

// roomObject describes what a board can still take.
func roomObject(r *wirepb.Room) Object {
	o := Obj("board_bytes", r.GetBoardBytes())
	if r.BudgetBytes != nil {
		o.Add("budget_bytes", r.GetBudgetBytes())
	}
	o.Add("item_bytes", r.GetItemBytes())
	return o
}

// diskRoom describes what a board can still take if the cluster has a disk budget.
func diskRoom(r *wirepb.Room) Object {
	return Obj("disk_bytes", r.GetDiskBytes(), "memory_bytes", r.GetMemoryBytes(),
		"large_value_bytes", r.GetLargeValueBytes(), "reference_bytes", r.GetReferenceBytes())
}

// roomUse describes what one principal has written in one namespace.
func roomUse(u *wirepb.RoomUse) Object {
	o := Obj("principal", u.GetPrincipal(), "namespace", u.GetNamespace(), "bytes", u.GetBytes(), "records", u.GetRecords())
	o.AddSet("largest_key", u.GetLargestKey())
	o.AddSet("largest_key_bytes", u.GetLargestKeyBytes())
	return o
}

// LimitBytes is the most that a board can hold now: its cap, or less if the memory or disk budget runs out first.
// Under a disk budget, that is an estimate for items of a usual size.
func LimitBytes(board *wirepb.DescribeAnswer) uint64 {
	limit := EffectiveSettings(board.GetHead().GetSettings()).GetMaxBoardBytes()
	if room := board.GetRoom(); room != nil && room.BudgetBytes != nil {
		left := room.GetBudgetBytes()
		if room.DiskBytes != nil {
			left = min(left, room.GetDiskBytes())
		}
		return min(limit, board.GetHead().GetLiveBytes()+left)
	}
	return limit
}

// RoomUses describes who uses the room of a board.
func RoomUses(board string, rev uint64, s *wirepb.StatsAnswer) Object {
	return Obj("board", board, "rev", rev, "bytes", s.GetLiveBytes(), "memory_bytes", s.GetMemoryBytes(), "room_uses", Each(s.GetRoomUses(), roomUse))
}
