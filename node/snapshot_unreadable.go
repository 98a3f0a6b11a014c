package node

import (
	"slices"

	"github.com/hashicorp/raft"
)

// spareReadableSnapshots comes before each snapshot that the node takes. The store drops its oldest one for the new one, and on
// a disk that spoils what is written, that may be the last which can be read. So an unreadable newest one goes in its place.
func (n *Node) spareReadableSnapshots() {
	kept, err := n.cuts.snaps.List()
	if canRemove := n.stores.Scrub != nil; err != nil || !canRemove || len(kept) < snapshotsKept {
		return
	}
	newest := kept[0]
	if proved := n.cuts.proved.Load(); proved != nil && *proved == newest.ID {
		return
	}
	unreadable := n.cuts.verify(newest.ID)
	if unreadable == nil {
		return
	}
	n.log.Warn("the newest snapshot cannot be read back", "snapshot", newest.ID, "error", unreadable, "hint", "check the disk")
	if err := n.removeIfSpare(newest.ID, newest.Index); err != nil {
		n.log.Warn("the unreadable snapshot cannot be removed", "snapshot", newest.ID, "error", err, "hint", "check the disk")
	}
}

// removeIfSpare removes a snapshot that could not be read back, if another one and the log hold all that it does. Otherwise it
// stays, because the read may have failed only this once.
func (n *Node) removeIfSpare(id string, index uint64) error {
	n.space.files.Lock() // or keepOneSnapshot could remove the other one
	defer n.space.files.Unlock()
	kept, err := n.snapshots.readable()
	replacesIt := func(other *raft.SnapshotMeta) bool {
		return other.ID != id && n.cuts.verify(other.ID) == nil && contiguous(n.cuts.inner, other.Index+1, index) == nil
	}
	if err != nil || !slices.ContainsFunc(kept, replacesIt) {
		return err
	}
	return n.stores.Scrub.RemoveSnapshots([]string{id})
}
