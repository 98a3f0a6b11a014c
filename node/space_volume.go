package node

import "raftboard/internal/platform"

// volumeCopies is how often a node's volume must hold the disk budget. These are the copies of the boards:
//
//	1    the file of large values
//	3    the kept snapshots
//	1    the snapshot that is being written or received
//	1.5  the log back to the oldest snapshot, since one is due when the log has grown by half of it
//	0.5  the search indexes
//
// That makes 7. The results of jobs may take the boards a quarter beyond the disk budget, which makes 8.75.
const volumeCopies = 9

// Volume returns how many bytes this node's data may take on its volume, and how many copies of the disk budget must
// fit into those. The bytes are the free space plus what the data takes now, less Config.MinFree. They are 0 only if
// the node keeps large values in memory: a full volume gives 1.
func (n *Node) Volume() (bytes uint64, copies uint32) {
	if !n.stores.onDisk || n.stores.Values == nil || n.stores.Free == nil {
		return 0, 0
	}
	if free, err := n.stores.Free(); err == nil { // else checkSpace warns, and the last figure stands
		total := free + platform.DirBytes(n.stores.raftDir) + uint64(max(n.Scratch.Load(), 0))
		n.space.volume.Store(total - min(total, n.cfg.MinFree))
	}
	return max(n.space.volume.Load(), 1), volumeCopies
}
