package node

import "io"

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
