package node

import "github.com/hashicorp/raft"

// snapshotEnd names the last entry that a snapshot covers.
type snapshotEnd struct{ index, term uint64 }

// matchSnapshotEnd lets raft take an append that follows the restored snapshot, although the log has gone on since.
// The library looks for the entry before the append in its log, which begins after it, and refuses. The leader then
// sends the same snapshot, and the same append, for ever (RAFT P4d). The snapshot proves that the two logs agree up to
// there, so this node tells raft to skip the comparison. Raft still compares each entry of the append with its own.
func (n *Node) matchSnapshotEnd(request any) any {
	r, isAppend := request.(*raft.AppendEntriesRequest)
	end := n.restores.end.Load()
	followsSnapshot := isAppend && end != nil && *end == (snapshotEnd{r.PrevLogEntry, r.PrevLogTerm})
	if !followsSnapshot || n.history.stored(end.index) != nil {
		return request
	}
	// A log that goes on in an older term never committed, and clearDivergentLog removes it at the next start.
	if next := n.history.stored(end.index + 1); next == nil || next.Term < end.term {
		return request
	}
	matched := *r
	matched.PrevLogEntry, matched.PrevLogTerm = 0, 0
	return &matched
}

// takesAppendAfter tells whether this node can check an append that follows an entry of its past. If it cannot, a leader
// that is sent back there goes on to a snapshot, which may be too old to help.
func (n *Node) takesAppendAfter(index uint64) bool {
	end := n.restores.end.Load()
	endsSnapshot := end != nil && end.index == index
	return index == 0 || n.history.stored(index) != nil || endsSnapshot
}
