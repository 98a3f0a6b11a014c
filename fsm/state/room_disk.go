package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// A cluster whose members all keep large values on disk has a disk budget. It bounds the stored contents ("live bytes") of all
// boards, together with the upload of a restore. The memory budget then counts only a reference for each large value.

// SafeDiskBudget is the largest disk budget that the volume of a member, which may be nil, is sure to hold.
func SafeDiskBudget(n *boardpb.Node) uint64 {
	return n.GetVolumeBytes() / uint64(max(n.GetVolumeCopies(), 1))
}

// DiskBudgetOf derives the disk budget from the cluster's record. In the result, Smallest is the member whose volume holds the
// least. If there is no disk budget, Bytes is 0, and Smallest is nil or a member that has reported its memory but no volume.
//
// A new member that has reported neither its memory nor its volume changes nothing. If such members have replaced all others,
// the volumes of the removed members still decide.
func DiskBudgetOf(c *boardpb.ClusterRecord) Budget {
	b := Budget{Source: boardpb.BudgetFromNone}
	if lacksDiskBudget(c) {
		return b
	}
	hasTold := func(n *boardpb.Node) bool { return n.MemoryBytes > 0 || n.VolumeBytes > 0 }
	aMemberHasTold := slices.ContainsFunc(c.Nodes, func(n *boardpb.Node) bool { return !n.Removed && hasTold(n) })
	for _, n := range c.Nodes {
		switch {
		case !hasTold(n): // skip a member that has reported nothing
		// Skip a removed member, unless it has a volume and no current member has reported yet.
		case n.Removed && (aMemberHasTold || n.VolumeBytes == 0):
		case n.VolumeBytes == 0: // this member keeps no values on disk, so there is no disk budget
			b.Smallest = n
			return b
		case b.Smallest == nil || SafeDiskBudget(n) < SafeDiskBudget(b.Smallest):
			b.Smallest = n
		}
	}
	switch safe, memory := SafeDiskBudget(b.Smallest), BudgetOf(c).Bytes; {
	case b.Smallest == nil: // no member has reported a volume, so there is no disk budget
	case c.DiskBudgetBytes > 0:
		b.Bytes, b.Source = c.DiskBudgetBytes, boardpb.BudgetFromOperator
	case safe < memory: // a derived disk budget is never below the memory budget
		b.Bytes, b.Source = memory, boardpb.BudgetFromMemory
	default:
		b.Bytes, b.Source = min(safe, MaxMemoryBudget), boardpb.BudgetFromVolume
	}
	return b
}

// DiskUsed is what all boards count against the disk budget, with the parts of a restore that is under way.
func (v *View) DiskUsed() uint64 { return v.disk }

func (s *State) hasDiskBudget() bool { return s.diskBudget > 0 }

// followPrices runs after a change of the cluster's record. The prices change when a disk budget begins or ends, and at level 7.
func (s *State) followPrices() {
	hadDiskBudget, pricedWork := s.hasDiskBudget(), s.pricesWork
	s.diskBudget, s.pricesWork = DiskBudgetOf(s.cluster).Bytes, s.AtLevel(Level7)
	if hadDiskBudget == s.hasDiskBudget() && pricedWork == s.pricesWork {
		return
	}
	for name, b := range s.boards { // the sums do not depend on the order
		s.reprice(b)
		s.touched[name] = b
	}
}

// diskLoad tells whether so many bytes fit the disk budget, or how far they go into the reserve, which is a margin beyond the
// budget. exempt is the part of them that does not count against the reserve.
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

// DiskRoom is what a client needs in order to tell whether a post fits under a disk budget. All fields are in live bytes, so that
// the client can compare them with the sizes of its items. ItemBytes and ReferenceBytes are prices in memory, multiplied by 4/5,
// because four live bytes count as five bytes of memory.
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
	// discountedItemMemory allows postEventBytes for the text of the post's event, but the usual text takes about half of that.
	// A client adds this price for each item of a list, so with the full allowance it would refuse lists that fit.
	const item = discountedItemMemory - postEventBytes/2
	return &DiskRoom{Left: budget - min(budget, b.view.disk), ItemBytes: item * 4 / 5, ReferenceBytes: referenceMemory * 4 / 5}
}

// LargestBoard is the board that takes most of a budget. field is the field of the error that refused a command: it selects the
// disk budget if it is FieldDiskBudget, and otherwise the memory budget. Without a board, the name is "".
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
