package node

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"raftboard/internal/hint"
)

const unappliedHint = "try again, or at another node; if the majority is lost for good, see raftboard recover --help"

// Snapshot takes a snapshot of the state and opens it. The caller closes the reader.
func (n *Node) Snapshot(ctx context.Context) (r io.ReadCloser, index, term uint64, err error) {
	// While disk space is low, low holds the error that says so. A snapshot that fills the disk would end the node.
	if low := n.space.low.Load(); low != nil {
		if free, err := n.stores.Free(); err == nil && free < 2*n.View().DiskUsed()+bytesPerMiB {
			return nil, 0, 0, notDoneWith("a snapshot may not fit: "+(*low).Error(), *low,
				hint.New("take it at another node with --node, or use {board-snapshot}, which needs no space on the node"))
		}
	}
	n.spareReadableSnapshots()
	future := n.raft.Snapshot()
	open := future.Open
	if err := n.await(ctx, future); errors.Is(err, raft.ErrNothingNewToSnapshot) {
		open = n.openStoredSnapshot
	} else if err != nil {
		return nil, 0, 0, &NotDone{Why: "no snapshot was taken: " + err.Error(), Cause: err}
	}
	meta, r, err := open()
	if err != nil {
		return nil, 0, 0, &NotDone{Why: "no snapshot can be opened: " + err.Error(), Cause: err,
			Hint: unappliedHint}
	}
	return r, meta.Index, meta.Term, nil
}

// openStoredSnapshot opens the newest stored snapshot, for a node that has applied nothing since its start. It refuses if the log
// holds a later write, because the snapshot would then be an incomplete backup.
func (n *Node) openStoredSnapshot() (*raft.SnapshotMeta, io.ReadCloser, error) {
	metas, err := n.stores.Snapshots.List()
	if err != nil {
		return nil, nil, err
	}
	if len(metas) == 0 {
		return nil, nil, errors.New("this node has not applied its log yet")
	}
	for i := n.raft.LastIndex(); i > metas[0].Index; i-- {
		var entry raft.Log
		if err := n.stores.Log.GetLog(i, &entry); err != nil || entry.Type == raft.LogCommand {
			return nil, nil, errors.Join(fmt.Errorf("this node has not applied its log yet, from entry %d on", metas[0].Index+1), err)
		}
	}
	return n.stores.Snapshots.Open(metas[0].ID)
}

// Replaying returns a *NotDone while the state is older than it was before this node restarted. A node applies its
// log only when a leader has told it to.
func (n *Node) Replaying() error {
	committed := n.marker.mark.Load().Index // the mark records how far the log is known to be committed
	if applied := n.fsm.Applied(); applied < committed {
		return &NotDone{Why: fmt.Sprintf("this node has not applied its log yet, from entry %d on", applied+1), Hint: unappliedHint}
	}
	return nil
}

// WriteSnapshot streams the state that this node has applied, while later entries are applied. Unlike Snapshot, it
// stores nothing in the data directory.
func (n *Node) WriteSnapshot(w io.Writer) error {
	snapshot, err := n.fsm.Snapshot()
	if err != nil {
		return err
	}
	defer snapshot.Release()
	return snapshot.Persist(writerSink{w})
}

// writerSink is a raft.SnapshotSink that leaves closing and cleaning up to the owner of the writer.
type writerSink struct{ io.Writer }

func (writerSink) ID() string    { return "" }
func (writerSink) Cancel() error { return nil }
func (writerSink) Close() error  { return nil }
