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
	// The newest snapshot has come from the leader, and is still being restored.
	if n.fsm.Applied() < kept[0].Index {
		return uint64(kept[0].Size)
	}
	return now.snapshotBytes(*then, uint64(kept[0].Size))
}

// snapshotBytes estimates the size of a snapshot of s. The parameter then is an earlier state, whose snapshot took bytesThen.
// Beside the live bytes, a snapshot holds records such as leases and events, which are taken to shrink in proportion to the
// state's memory. Each snapshot corrects the estimate, so a wrong one cannot cause an endless series of snapshots.
func (s stateSize) snapshotBytes(then stateSize, bytesThen uint64) uint64 {
	const mostJobLogs = 256 << 20 // which count neither as live bytes nor as memory
	// The records are what the last snapshot held beyond the live bytes. They cannot exceed the state's memory plus the logs of
	// jobs, so any more was the second copy of a board that was being forked.
	records := min(bytesThen-min(bytesThen, then.live), then.memory+mostJobLogs)
	if s.memory < then.memory {
		gone := then.memory - s.memory
		records -= min(gone, uint64(float64(records)*(float64(gone)/float64(then.memory))))
	}
	return s.live + records
}
