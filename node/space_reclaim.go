package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/internal/platform"
)

// A node needs only its newest snapshot and the log after it. The older snapshots guard against damage to the newest. A node whose
// volume gets tight gives them up, because it would otherwise stop for certain.

const (
	fitShare       = 16      // a snapshot begins only if its estimated size and a sixteenth more are free
	roomCheckBytes = 1 << 20 // so much of a snapshot is written between two checks of the free space
	abandonBelow   = 4 << 20 // with fewer free bytes, a running snapshot is given up

	recheckAfter = 5 * time.Minute // a failed read of a snapshot may have had a temporary cause, such as too many open files
)

func (s Stores) snapshotsDir() string { return filepath.Join(s.raftDir, "snapshots") }

// reclaimLoop frees space while the volume is tight, and sets some aside while it is not.
func (n *Node) reclaimLoop() {
	if n.stores.raftDir == "" {
		return
	}
	every := time.NewTicker(housekeepEach)
	defer every.Stop()
	for failedBefore := false; ; {
		select {
		case <-n.stop:
			return
		case <-every.C:
		}
		act := n.growReserve
		if n.isTight() {
			act = n.giveUpSpares
		}
		err := act()
		if err != nil && !failedBefore && !n.closing.Load() {
			n.log.Warn("space cannot be freed or set aside", "directory", n.stores.Where, "error", err, "hint", "check the disk")
		}
		failedBefore = err != nil
	}
}

// isTight tells that the node refuses writes for lack of space, or is close to that.
func (n *Node) isTight() bool {
	free, required, known := n.Space()
	return known && n.stores.raftDir != "" && free < required+required/2
}

// passingBytes is the space that the unfinished and the older snapshots take. A node that is short of space soon frees these bytes.
func (n *Node) passingBytes() uint64 {
	if n.stores.raftDir == "" {
		return 0
	}
	kept, err := n.cuts.snaps.List()
	if err != nil {
		return 0
	}
	bytes := platform.DirBytes(n.stores.snapshotsDir())
	if len(kept) > 0 {
		bytes -= min(bytes, uint64(kept[0].Size))
	}
	return bytes
}

// makeRoomForSnapshot tells whether a snapshot of about this size fits. One that filled the volume would end the node.
func (n *Node) makeRoomForSnapshot(bytes uint64) bool {
	// The margin is for roomToGoOn, which gives a snapshot up when little space is left. A small snapshot needs less of it.
	margin := min(bytes+roomCheckBytes, abandonBelow)
	needed := bytes + bytes/fitShare + margin
	free, _, known := n.Space()
	if !known || free >= needed {
		return true
	}
	if free+reserveBytes >= needed { // the reserve is a file that only holds space for such a case
		n.dropReserve()
	}
	free, _, _ = n.Space()
	return free >= needed
}

// roomToGoOn returns an error if a snapshot that snapshotLoop is writing must be given up, so that it does not fill the volume.
// The snapshot did fit at its beginning, but other nodes on the volume may have begun theirs at the same time.
func (n *Node) roomToGoOn() error {
	if !n.space.optionalSnapshot.Load() || !n.isTight() {
		return nil
	}
	n.keepOneSnapshot() // reclaimLoop alone could be too slow
	if free, _, known := n.Space(); known && free < abandonBelow {
		return errors.New("the volume has filled up meanwhile")
	}
	return nil
}

// giveUpSpares frees all that a tight node can do without.
func (n *Node) giveUpSpares() error {
	oldestSnapshot := n.keepOneSnapshot()
	err := n.cutLogBefore(oldestSnapshot)
	// Until the log is replayed, the file of large values may need all blocks that it had before the restart.
	isReplayed := n.Replaying() == nil
	if n.stores.Values != nil && isReplayed {
		err = errors.Join(err, n.stores.Values.TrimShortGaps())
	}
	return err
}

// notingDamage wraps the function that restores a snapshot at the start. It notes the snapshots that fail, so that
// keepOneSnapshot never relies on one of them.
func (s *space) notingDamage(restore func(id string) error) func(id string) error {
	return func(id string) error {
		err := restore(id)
		if err != nil {
			s.files.Lock()
			defer s.files.Unlock()
			s.unloadable = append(s.unloadable, id)
		}
		return err
	}
}

// keepOneSnapshot reads the newest snapshot back, and removes the older ones if it is whole. It returns the index of
// the oldest that stays, or 0 if the node cannot rely on the newest.
func (n *Node) keepOneSnapshot() uint64 {
	n.space.files.Lock()
	defer n.space.files.Unlock()
	kept, err := n.cuts.snaps.List()
	if err != nil || len(kept) == 0 || slices.Contains(n.space.unloadable, kept[0].ID) {
		return 0
	}
	newest := kept[0]
	isRecheckDue := n.space.damage != nil && time.Since(n.space.checkedAt) >= recheckAfter
	if n.space.checked != newest.ID || isRecheckDue { // the check when it was written may be weeks old
		n.space.damage = n.cuts.verify(newest.ID)
		n.space.checked = newest.ID
		n.space.checkedAt = time.Now()
		if n.space.damage != nil {
			n.log.Warn("the newest snapshot cannot be read back, so the older ones stay", "snapshot", newest.ID, "error", n.space.damage)
		}
	}
	if n.space.damage != nil {
		return 0
	}
	oldest := newest.Index
	for _, older := range kept[1:] {
		if err := removeSnapshot(filepath.Join(n.stores.snapshotsDir(), older.ID)); err == nil {
			n.log.Info("removed an older snapshot, because little space is left", "snapshot", older.ID, "bytes", older.Size)
		} else if !errors.Is(err, os.ErrNotExist) {
			oldest = older.Index
			if !platform.IsInUse(err) {
				n.log.Warn("an older snapshot cannot be removed", "snapshot", older.ID, "error", err)
			}
		}
	}
	return oldest
}

// removeSnapshot first renames the snapshot as if it were unfinished, so that the next start removes whatever a crash leaves of
// it.
func removeSnapshot(path string) error {
	if err := platform.Rename(path, path+unfinishedSuffix); err != nil {
		return err
	}
	return os.RemoveAll(path + unfinishedSuffix)
}

// cutLogBefore deletes the log entries before an index, but for a short tail. It keeps what a running follower still lacks,
// because that follower may have no room to receive a snapshot.
func (n *Node) cutLogBefore(index uint64) error {
	for _, follower := range n.Status().Contacts {
		if follower.Alive {
			index = min(index, follower.LastLog)
		}
	}
	first, firstErr := n.cachedLog.FirstIndex()
	last, lastErr := n.cachedLog.LastIndex()
	index = min(index, last)
	if err := errors.Join(firstErr, lastErr); err != nil || index == n.space.cutBefore {
		return err
	}
	n.space.cutBefore = index
	if keepFrom := index - n.shortTail(index); keepFrom > first {
		return n.cachedLog.DeleteRange(first, keepFrom-1)
	}
	return nil
}

// shortTail is how many entries before an index stay in a log that is cut to free space. A follower that has restarted asks
// for the last entries that it knows again (see wantsOverlap), and would get a whole snapshot if they were gone.
func (n *Node) shortTail(index uint64) (entries uint64) {
	const leastEntries, mostBytes = 2, 2 << 20
	for bytes := 0; entries < index; entries++ {
		isEnough := bytes >= mostBytes || entries >= n.cfg.TrailingLogs
		if isEnough && entries >= leastEntries {
			break
		}
		var entry raft.Log
		if n.cachedLog.GetLog(index-entries-1, &entry) != nil {
			break
		}
		bytes += len(entry.Data)
	}
	return entries
}

// relieveFullVolume frees space for a node that cannot go on without it. It may be called while Open is still running.
func (n *Node) relieveFullVolume() {
	n.measureSpace() // so that new writes do not take what is freed here
	if n.stores.raftDir == "" {
		return
	}
	_, err := os.Stat(n.stores.reservePath())
	hadReserve := err == nil
	n.dropReserve()
	// Until a snapshot has loaded, the node may need an older one. So before then, older snapshots are removed only if the reserve
	// file was already gone.
	if !hadReserve || n.fsm.Applied() > 0 {
		n.keepOneSnapshot()
	}
}
