package node

import "github.com/hashicorp/raft"

// snapshotEnd names the last entry that a snapshot covers.
type snapshotEnd struct{ index, term uint64 }

// matchSnapshotEnd lets raft take an append that directly follows the restored snapshot, although this node's log already has
// later entries. The library looks in its log for the entry before the append. That entry is only in the snapshot, so the library
// refuses. The leader then sends the same snapshot, and the same append, for ever (RAFT P4d).
// The snapshot proves that the two logs agree up to its end, so this node tells raft to skip the comparison. Raft still compares
// each entry of the append with its own.
func (n *Node) matchSnapshotEnd(request any) any {
	r, isAppend := request.(*raft.AppendEntriesRequest)
	end := n.restores.end.Load()
	followsSnapshot := isAppend && end != nil && *end == (snapshotEnd{r.PrevLogEntry, r.PrevLogTerm})
	if !followsSnapshot || n.history.stored(end.index) != nil {
		return request
	}
	// If the log goes on after the snapshot in an older term, those entries never committed. The request then stays as it is, and
	// clearDivergentLog removes them at the next start.
	if next := n.history.stored(end.index + 1); next == nil || next.Term < end.term {
		return request
	}
	matched := *r
	matched.PrevLogEntry, matched.PrevLogTerm = 0, 0
	return &matched
}

// takesAppendAfter tells whether this node can accept an append that follows the entry at index. It needs that entry in its log,
// or as the end of its snapshot. Otherwise a leader that is asked to resend from there falls back to a snapshot, which may be too
// old to help.
func (n *Node) takesAppendAfter(index uint64) bool {
	end := n.restores.end.Load()
	endsSnapshot := end != nil && end.index == index
	return index == 0 || n.history.stored(index) != nil || endsSnapshot
}
