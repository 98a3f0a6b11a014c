package node

import "github.com/hashicorp/raft"

// stateSize holds the two sizes that a state keeps count of: its live bytes and its memory.
type stateSize struct{ live, memory uint64 }

func (n *Node) stateSize() stateSize {
	view := n.fsm.View()
	return stateSize{live: view.DiskUsed(), memory: view.MemoryUsed()}
}

// noteSnapshotted is called when a snapshot of the present state is begun, or has been restored.
func (n *Node) noteSnapshotted() { n.space.snapshotted.Store(new(n.stateSize())) }

// nextSnapshotBytes estimates the size of a snapshot of the present state. kept lists the stored snapshots, the newest first.
func (n *Node) nextSnapshotBytes(kept []*raft.SnapshotMeta) uint64 {
	now, then := n.stateSize(), n.space.snapshotted.Load()
	if len(kept) == 0 || then == nil {
		return now.live
	}
	if n.fsm.Applied() < kept[0].Index { // the leader has sent it, and it is being restored
		return uint64(kept[0].Size)
	}
	return now.snapshotBytes(*then, uint64(kept[0].Size))
}

// snapshotBytes estimates the size of a snapshot of s, given that the earlier state then had one of bytesThen. Beside the live
// bytes, a snapshot holds records such as leases and events, which are taken to shrink in proportion to the state's memory. Each
// snapshot corrects the estimate, so a wrong one cannot cause an endless series of snapshots.
func (s stateSize) snapshotBytes(then stateSize, bytesThen uint64) uint64 {
	const mostJobLogs = 256 << 20 // which count neither as live bytes nor as memory
	// Anything beyond this bound was the second copy of a board that was being forked.
	records := min(bytesThen-min(bytesThen, then.live), then.memory+mostJobLogs)
	if s.memory < then.memory {
		gone := then.memory - s.memory
		records -= min(gone, uint64(float64(records)*(float64(gone)/float64(then.memory))))
	}
	return s.live + records
}
