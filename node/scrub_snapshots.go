package node

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/internal/testing/planted"
)

// clockTickMost is longer than one step of any wall clock. That of Windows may take 16 ms.
const clockTickMost = 20 * time.Millisecond

// keptSnapshots lists the snapshots that the node can use, the newest first.
func (n *Node) keptSnapshots() ([]*raft.SnapshotMeta, error) {
	kept, err := n.snapshots.readable()
	if err != nil {
		return nil, n.scrubError("the snapshots cannot be listed", err)
	}
	return kept, nil
}

// snapshotFrom returns a snapshot of an index or a later one, which it has just read back. It takes one if there is none.
func (n *Node) snapshotFrom(index uint64) (*raft.SnapshotMeta, error) {
	if stored, err := n.newestSnapshotFrom(index); err == nil {
		return stored, nil
	}
	n.scrubber.isSnapshotting.Store(true)
	err := n.takeSnapshot(n.raft.ReloadableConfig().TrailingLogs)
	n.scrubber.isSnapshotting.Store(false)
	if err != nil {
		return nil, n.scrubError("no snapshot was taken", err)
	}
	planted.Point("scrub-snapshot")
	return n.newestSnapshotFrom(index)
}

func (n *Node) newestSnapshotFrom(index uint64) (*raft.SnapshotMeta, error) {
	kept, err := n.keptSnapshots()
	if err != nil {
		return nil, err
	}
	// A snapshot beyond raft's applied index has come from the leader, and is not yet the state.
	if len(kept) == 0 || kept[0].Index < index || kept[0].Index > n.raft.AppliedIndex() {
		return nil, errScrubOvertaken
	}
	if err := n.cuts.verify(kept[0].ID); err != nil {
		// The store keeps three snapshots, so those of the next tries would push out the last that can be read.
		err = errors.Join(err, n.removeIfSpare(kept[0].ID, kept[0].Index))
		return nil, n.scrubError("the new snapshot cannot be read back, so the older ones and the log stay", err)
	}
	n.cuts.proved.Store(&kept[0].ID)
	return kept[0], nil
}

// keepOnlySnapshot removes all snapshots but one that was read back, and those that are newer. restored is the end of the
// snapshot that the state came from when the scrub began.
func (n *Node) keepOnlySnapshot(snapshot *raft.SnapshotMeta, restored *snapshotEnd) error {
	// From here on the node installs no older snapshot, and needs no entry up to this end to follow a leader.
	end := &snapshotEnd{snapshot.Index, snapshot.Term}
	if !n.restores.end.CompareAndSwap(restored, end) {
		return errScrubOvertaken
	}
	// A snapshot that is listed here and is still being written will be finished or given up before the second list.
	ids, err := n.stores.Scrub.SnapshotIDs()
	if err != nil {
		return n.scrubError("the snapshots cannot be listed", err)
	}
	for n.restores.arriving.Load() > 0 || n.snapshots.writers.Load() > 0 {
		if !n.pause(scrubPoll) {
			return n.ctx.Err()
		}
	}
	kept, err := n.keptSnapshots()
	if err != nil {
		return err
	}
	at := slices.IndexFunc(kept, func(meta *raft.SnapshotMeta) bool { return meta.ID == snapshot.ID })
	if at < 0 || n.restores.end.Load() != end {
		return errScrubOvertaken
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return hasSnapshot(kept[:at+1], id) })
	if err := n.stores.Scrub.RemoveSnapshots(ids); err != nil {
		return n.scrubError("an older snapshot cannot be removed", err)
	}
	return nil
}

func hasSnapshot(list []*raft.SnapshotMeta, id string) bool {
	return slices.ContainsFunc(list, func(meta *raft.SnapshotMeta) bool { return meta.ID == id })
}

// closeRemovedSnapshots waits for those who still read a removed snapshot, because an open file keeps its bytes on the disk.
// It takes the file from a reader that has stopped.
func (n *Node) closeRemovedSnapshots() error {
	kept, err := n.keptSnapshots()
	if err != nil {
		return err
	}
	readers := slices.DeleteFunc(n.snapshots.readers.all(), func(r *snapshotReader) bool { return hasSnapshot(kept, r.id) })
	n.awaitProgress(func() (progress uint64, done bool) {
		readers = slices.DeleteFunc(readers, (*snapshotReader).isClosed)
		for _, r := range readers {
			progress += r.bytes.Load()
		}
		return progress, len(readers) == 0
	})
	for _, r := range readers {
		select {
		case <-r.opened:
			_ = r.Close() // a file that was only read loses nothing
		case <-n.stop:
			return n.ctx.Err()
		}
	}
	return nil
}

// copySnapshot stores the only snapshot a second time, so that damage to one file does not cost the node its data (RAFT P21).
// A node that is short of space does without, as it does at other times.
func (n *Node) copySnapshot(snapshot *raft.SnapshotMeta) {
	if !n.lockSnapshots() {
		return
	}
	defer n.unlockSnapshots()
	kept, err := n.snapshots.readable()
	if err != nil || len(kept) != 1 || kept[0].ID != snapshot.ID {
		return
	}
	if free, required, known := n.Space(); known && free < required+required/2+uint64(snapshot.Size) {
		return
	}
	// The name of a snapshot ends with the millisecond in which it was begun, and must differ from that of any other.
	if !n.pause(clockTickMost) {
		return
	}
	defer n.pause(clockTickMost)
	if err := n.writeSnapshotCopy(snapshot.ID); err != nil && n.ctx.Err() == nil {
		n.log.Warn("the node has only one snapshot until it takes the next", "snapshot", snapshot.ID, "error", err, "hint", "check the disk")
	}
}

// writeSnapshotCopy passes by the guards, because the node can go on without the copy.
func (n *Node) writeSnapshotCopy(id string) error {
	meta, content, err := n.cuts.snaps.Open(id)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	sink, err := n.cuts.snaps.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, n.transport)
	if err != nil {
		return err
	}
	if sink.ID() == id { // removing the copy would remove the original
		return errors.Join(errors.New("the clock gives the copy the name of the original"), sink.Cancel())
	}
	for err == nil {
		if _, err = io.CopyN(sink, content, roomCheckBytes); err == nil && n.isTight() {
			err = errors.New("little space is left")
		}
		if err == nil {
			err = n.ctx.Err()
		}
	}
	if !errors.Is(err, io.EOF) {
		return errors.Join(err, sink.Cancel(), n.stores.Scrub.RemoveSnapshots([]string{sink.ID()})) // on a full volume, Cancel leaves it
	}
	err = sink.Close()
	if err == nil {
		err = n.cuts.verify(sink.ID())
	}
	if err != nil {
		return errors.Join(err, n.removeIfSpare(sink.ID(), meta.Index))
	}
	n.cuts.proved.Store(new(sink.ID()))
	return nil
}
