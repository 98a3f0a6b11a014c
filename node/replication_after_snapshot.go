package node

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"
)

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
	if !isAppend || end == nil {
		return request
	}
	r = n.withoutSnapshotted(r, *end)
	followsSnapshot := *end == (snapshotEnd{r.PrevLogEntry, r.PrevLogTerm})
	if !followsSnapshot || n.history.stored(end.index) != nil {
		return r
	}
	matched := *r
	matched.PrevLogEntry, matched.PrevLogTerm = 0, 0
	return &matched
}

// dropContradictedLog empties a log whose entry at the end of an installed snapshot is not the snapshot's. Nothing from there on
// can ever commit. Raft would compare the next append with that entry, refuse it, and get the same snapshot for ever (RAFT P4).
func (n *Node) dropContradictedLog(end snapshotEnd) error {
	if ours := n.history.stored(end.index); ours == nil || ours.Term == end.term {
		return nil
	}
	next := n.history.stored(end.index + 1)
	first, firstErr := n.cachedLog.FirstIndex()
	last, lastErr := n.cachedLog.LastIndex()
	if err := errors.Join(firstErr, lastErr); err != nil {
		return err
	}
	if err := n.cachedLog.DeleteRange(first, last); err != nil || next == nil {
		return err
	}
	// Raft still believes in the deleted entries, until it finds one that differs from the leader's. So the first of them stays,
	// without its data, which may hold text that has been erased since.
	return n.cachedLog.StoreLog(&raft.Log{Index: next.Index, Term: next.Term, Type: raft.LogNoop})
}

// withoutSnapshotted shortens an append that begins where this node has cut its log, to the entries after its snapshot. A leader
// sends such an append when it has missed this node's answers. The library would refuse it, and every earlier one (RAFT P42).
// All that a snapshot holds is committed, so each leader has the same entries.
func (n *Node) withoutSnapshotted(r *raft.AppendEntriesRequest, end snapshotEnd) *raft.AppendEntriesRequest {
	if r.PrevLogEntry >= end.index || isHeartbeat(r) || n.history.stored(max(r.PrevLogEntry, 1)) != nil {
		return r
	}
	shortened, covered := *r, end.index-r.PrevLogEntry
	switch {
	case uint64(len(r.Entries)) < covered:
		shortened.PrevLogEntry, shortened.PrevLogTerm, shortened.Entries = 0, 0, nil
	case r.Entries[covered-1].Term == end.term:
		shortened.PrevLogEntry, shortened.PrevLogTerm, shortened.Entries = end.index, end.term, r.Entries[covered:]
	}
	return &shortened
}

// skipOlderSnapshot acknowledges a leader's snapshot that is older than this node's own, and reports whether it did. The library
// would install it: the state would go back to where the log no longer reaches, and erased text would return (RAFT P42).
func (n *Node) skipOlderSnapshot(rpc *raft.RPC) bool {
	r, isSnapshot := rpc.Command.(*raft.InstallSnapshotRequest)
	if !isSnapshot {
		return false
	}
	// It is counted before the end is read. So a scrub that moves the end either stops this snapshot, or waits for it.
	n.restores.arriving.Add(1)
	end := n.restores.end.Load()
	if end != nil && r.LastLogIndex < end.index && r.Term >= n.raft.CurrentTerm() {
		n.restores.arriving.Add(-1)
		skipped := *rpc
		n.transport.running.Go(func() {
			_, err := io.Copy(io.Discard, skipped.Reader)
			skipped.Respond(&raft.InstallSnapshotResponse{RPCHeader: n.transport.header(), Term: r.Term, Success: err == nil}, err)
		})
		return true
	}
	toLeader, fromRaft := rpc.RespChan, make(chan raft.RPCResponse, 1)
	rpc.RespChan = fromRaft
	n.transport.running.Go(func() {
		defer n.restores.arriving.Add(-1)
		select {
		case answer := <-fromRaft:
			toLeader <- answer
		case <-n.raftEnded:
		}
	})
	return false
}

// takesAppendAfter tells whether this node can accept an append that follows the entry at index. It needs that entry in its log,
// or in its snapshot. Otherwise a leader that is asked to resend from there falls back to a snapshot, which may be too
// old to help.
func (n *Node) takesAppendAfter(index uint64) bool {
	end := n.restores.end.Load()
	isSnapshotted := end != nil && index <= end.index
	return index == 0 || n.history.stored(index) != nil || isSnapshotted
}
