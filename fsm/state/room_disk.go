package state

import boardpb "raftboard/fsm/pb"

// From feature level 6 on, a cluster whose members all keep large values on disk has a disk budget. It bounds the live
// bytes of all boards and of an upload, and the memory budget then counts only a reference for each large value.

// SafeDiskBudget is the largest disk budget that the volume of a member, which may be nil, is sure to hold.
func SafeDiskBudget(n *boardpb.Node) uint64 {
	return n.GetVolumeBytes() / uint64(max(n.GetVolumeCopies(), 1))
}

// DiskBudgetOf derives the disk budget from the cluster's record. Smallest is the member whose volume holds the least.
// Without a disk budget Bytes is 0, and Smallest is a member that has told its memory but no volume, or nil.
// A new member that has told neither changes nothing.
func DiskBudgetOf(c *boardpb.ClusterRecord) Budget {
	b := Budget{Source: boardpb.BudgetFromNone}
	if c.Level < Level6 {
		return b
	}
	for _, n := range c.Nodes {
		hasTold := n.MemoryBytes > 0 || n.VolumeBytes > 0
		switch {
		case n.Removed || !hasTold:
		case n.VolumeBytes == 0:
			b.Smallest = n
			return b
		case b.Smallest == nil || SafeDiskBudget(n) < SafeDiskBudget(b.Smallest):
			b.Smallest = n
		}
	}
	switch safe, memory := SafeDiskBudget(b.Smallest), BudgetOf(c).Bytes; {
	case b.Smallest == nil:
	case c.DiskBudgetBytes > 0:
		b.Bytes, b.Source = c.DiskBudgetBytes, boardpb.BudgetFromOperator
	case safe < memory:
		b.Bytes, b.Source = memory, boardpb.BudgetFromMemory
	default:
		b.Bytes, b.Source = min(safe, MaxMemoryBudget), boardpb.BudgetFromVolume
	}
	return b
}

// pricedOnDisk is what the board counts against the disk budget now.
func (b *board) pricedOnDisk() uint64 { return b.head.liveBytes + uploadMemory(b.newestPart()) }

// DiskUsed is what all boards count against the disk budget, with the parts of a restore that is under way.
func (v *View) DiskUsed() uint64 { return v.disk }
