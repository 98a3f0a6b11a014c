package jsonform

import wirepb "raftboard/transport/pb"

// DiskBudget describes the cluster's disk budget and its use.
func DiskBudget(d *wirepb.DiskBudget) Object {
	o := Obj("budget_bytes", d.GetBudgetBytes(), "used_bytes", d.GetUsedBytes(), "reserve_bytes", d.GetReserveBytes(), "source", d.GetSource())
	o.AddSet("smallest_node", d.GetSmallestNode())
	if d.GetSmallestNodeBytes() > 0 {
		o = append(o, Obj("smallest_node_bytes", d.SmallestNodeBytes, "safe_bytes", d.SafeBytes, "copies", d.Copies)...)
	}
	return o
}

// withLargest adds to a budget the board that takes most of it.
func withLargest(budget Object, boards []*wirepb.BoardRow, size func(*wirepb.BoardRow) uint64) Object {
	if largest := wirepb.LargestBoard(boards, size); largest != nil {
		return append(budget, Obj("largest_board", largest.Name, "largest_board_bytes", size(largest))...)
	}
	return budget
}
