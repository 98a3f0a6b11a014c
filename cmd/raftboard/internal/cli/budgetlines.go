package cli

import (
	"fmt"

	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// MemoryBudgetSource says where a memory budget comes from.
func MemoryBudgetSource(m *wirepb.MemoryBudget) string {
	switch m.GetSource() {
	case boardpb.BudgetFromMemory:
		return fmt.Sprintf("follows node %s, which has %s", m.SmallestNode, render.Bytes(m.SmallestNodeBytes))
	case boardpb.BudgetFromOperator:
		return "set by an operator"
	case boardpb.BudgetFromUpgrade:
		return "leaves room for what the cluster held at its upgrade"
	}
	return "assumed, because no node has told its memory yet"
}

// DiskBudgetSource says where a disk budget comes from, or why there is none.
func DiskBudgetSource(d *wirepb.DiskBudget) string {
	room := fmt.Sprintf("%s for %d copies of the boards", render.Bytes(d.SmallestNodeBytes), d.Copies)
	switch {
	case d.Source == boardpb.BudgetFromVolume:
		return fmt.Sprintf("follows node %s, which has %s", d.SmallestNode, room)
	case d.Source == boardpb.BudgetFromMemory:
		return fmt.Sprintf("equals the memory budget, but only %s is sure to fit: node %s has %s", render.Bytes(d.SafeBytes), d.SmallestNode, room)
	case d.Source == boardpb.BudgetFromOperator:
		return "set by an operator"
	case d.SmallestNode != "":
		return fmt.Sprintf("large values count as memory until node %s has its --data-dir on a disk, not in memory", d.SmallestNode)
	}
	return "large values count as memory, because no node has told its volume yet"
}

// BudgetLines shows the memory budget and the disk budget, as far as the cluster's feature level has them. If there are
// several boards, it names the one that takes most of each.
func BudgetLines(s *wirepb.StatusResponse) (lines []string) {
	use := func(used, budget uint64) string {
		return fmt.Sprintf("%s of %s used (%d %%)", render.Bytes(used), render.Bytes(budget), 100*used/max(budget, 1))
	}
	var largest string
	addLargest := func(budget string, size func(*wirepb.BoardRow) uint64) {
		if b := wirepb.LargestBoard(s.Boards, size); b != nil && len(s.Boards) > 1 {
			largest += fmt.Sprintf("   %s: %s with %s", budget, b.Name, render.Bytes(size(b)))
		}
	}
	if m := s.GetMemory(); m != nil {
		lines = append(lines, "MEMORY BUDGET "+use(m.UsedBytes, m.BudgetBytes)+"   "+MemoryBudgetSource(m))
		addLargest("in memory", (*wirepb.BoardRow).GetMemoryBytes)
	}
	if d := s.GetDisk(); d.GetBudgetBytes() > 0 {
		lines = append(lines, "DISK BUDGET "+use(d.UsedBytes, d.BudgetBytes)+"   "+DiskBudgetSource(d))
		addLargest("on disk", (*wirepb.BoardRow).GetLiveBytes)
	} else if d != nil {
		lines = append(lines, "DISK BUDGET none   "+DiskBudgetSource(d))
	}
	if largest != "" {
		lines = append(lines, "LARGEST BOARD"+largest)
	}
	return lines
}
