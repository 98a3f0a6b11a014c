package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// From feature level 6 on, a cluster whose members all keep large values on disk has a disk budget. It bounds the live
// bytes of all boards and of an upload, and the memory budget then counts only a reference for each large value.

// SafeDiskBudget is the largest disk budget that the volume of a member, which may be nil, is sure to hold.
func SafeDiskBudget(n *boardpb.Node) uint64 {
	return n.GetVolumeBytes() / uint64(max(n.GetVolumeCopies(), 1))
}

// DiskBudgetOf derives the disk budget from the cluster's record. Smallest is the member whose volume holds the least.
// Without a disk budget Bytes is 0, and Smallest is a member that has reported its memory but no volume, or nil.
// A new member that has reported neither changes nothing, even if it has replaced all others.
func DiskBudgetOf(c *boardpb.ClusterRecord) Budget {
	b := Budget{Source: boardpb.BudgetFromNone}
	if c.Level < Level6 {
		return b
	}
	hasTold := func(n *boardpb.Node) bool { return n.MemoryBytes > 0 || n.VolumeBytes > 0 }
	aMemberHasTold := slices.ContainsFunc(c.Nodes, func(n *boardpb.Node) bool { return !n.Removed && hasTold(n) })
	for _, n := range c.Nodes {
		switch {
		case !hasTold(n):
		case n.Removed && (aMemberHasTold || n.VolumeBytes == 0):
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

// DiskUsed is what all boards count against the disk budget, with the parts of a restore that is under way.
func (v *View) DiskUsed() uint64 { return v.disk }

func (s *State) hasDiskBudget() bool { return s.diskBudget > 0 }

// followDiskBudget runs after a change of the cluster's record. The prices change when a disk budget begins or ends.
func (s *State) followDiskBudget() {
	had := s.hasDiskBudget()
	s.diskBudget = DiskBudgetOf(s.cluster).Bytes
	if had == s.hasDiskBudget() {
		return
	}
	for name, b := range s.boards { // the sums do not depend on the order
		s.reprice(b)
		s.touched[name] = b
	}
}

// diskLoad is how far so many bytes, of which a part is exempt from the reserve, go into the disk budget.
func (s *State) diskLoad(bytes, exempt uint64) load {
	if !s.hasDiskBudget() {
		return withinBudget
	}
	return loadOf(bytes, exempt, Budget{Bytes: s.diskBudget})
}

// diskWith is what the cluster would count against the disk budget if this Txn committed with need more live bytes.
func (x *Txn) diskWith(need uint64) uint64 {
	return x.s.disk + x.head.liveBytes + need - x.b.head.liveBytes
}

// DiskRoom is what a client needs in order to price a post under a disk budget. As in Board.Room, memory is given in
// the unit of live bytes.
type DiskRoom struct {
	Left           uint64 // of the disk budget
	ItemBytes      uint64 // what the memory budget counts for a posted item beside its live bytes
	ReferenceBytes uint64 // what it counts in the place of a large value
}

// DiskRoom is nil without a disk budget.
func (b *Board) DiskRoom() *DiskRoom {
	budget := DiskBudgetOf(b.view.cluster).Bytes
	if budget == 0 {
		return nil
	}
	const item = discountedItemMemory - postEventBytes/2 // assumes an event of the usual size, so that clients refuse no list that fits
	return &DiskRoom{Left: budget - min(budget, b.view.disk), ItemBytes: item * 4 / 5, ReferenceBytes: referenceMemory * 4 / 5}
}

// LargestBoard is the board that takes most of a budget, which the field of a refusal names. Without a board it is "".
func (v *View) LargestBoard(field string) (name string, bytes uint64) {
	boardsOf(v).Scan(func(_ string, b *published) bool {
		taken := b.memory
		if field == boardpb.FieldDiskBudget {
			taken = b.head.liveBytes
		}
		if b.name != ClusterBoard && taken > bytes {
			name, bytes = b.name, taken
		}
		return true
	})
	return name, bytes
}
