package node

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// A snapshot writes the whole state, and the log behind it is what a restart replays. So a large
// state waits until the log has grown by a part of it: however fast entries come, what is written
// to snapshots is then at most so many times what is written to the log.
const (
	snapshotShare  = 2        // of the newest snapshot's bytes, one in so many
	smallSnapshot  = 4 << 20  // bytes: it costs nothing, and entries alone decide
	largeLog       = 16 << 20 // bytes of few entries that are enough for a snapshot of a small state: a third of a second to replay
	manyThresholds = 64       // times the threshold are enough entries, however small they are
)

// Few and small entries can still take long to replay, as batches of items do. So a snapshot is also due when applying
// them has taken about ten times as long as writing it will.
const (
	leastWork   = 250 * time.Millisecond
	workPerByte = 100 * time.Nanosecond // of the state as it is now
	lull        = time.Second           // in which a node that applies for less than lullWork counts as idle
	lullWork    = lull / 100
)

func savesWork(work time.Duration, stateBytes uint64) bool {
	return work >= max(leastWork, time.Duration(stateBytes)*workPerByte)
}

// A node at rest delays nobody with a snapshot, and may keep its log for days. So it takes one as soon as the replay
// would last about as long as loading the state. The work of intervals at rest does not count for that, or a trickle of
// writes would have the whole state written every few minutes.
const (
	restShare   = 500 // a node rests if it applies for less than one part in so many of a whole interval
	loadPerByte = 3 * time.Nanosecond
)

// busyWork is what a node has applied since its last snapshot, in the intervals in which it did not rest.
type busyWork time.Duration

// dueAtRest takes the work of the interval since the last look, and tells whether a snapshot is due.
func (w *busyWork) dueAtRest(recent, interval time.Duration, stateBytes uint64) bool {
	if recent >= interval/restShare {
		*w += busyWork(recent)
		return false
	}
	return time.Duration(*w) >= max(leastWork, time.Duration(stateBytes)*loadPerByte)
}

func (n *Node) workApplied() time.Duration { return time.Duration(n.restores.work.Load()) }

// awaitSnapshotLook waits for one to two intervals, so that nodes do not write their snapshots at one time. It returns
// earlier when a burst of work has ended, because a snapshot then delays nobody. It is false if the node stops.
func (n *Node) awaitSnapshotLook() bool {
	regular := time.After(n.cfg.SnapshotInterval + rand.N(n.cfg.SnapshotInterval))
	for busy := false; ; {
		before := n.workApplied()
		select {
		case <-n.stop:
			return false
		case <-regular:
			return true
		case <-time.After(lull):
		}
		wasBusy := busy
		if busy = n.workApplied()-before >= lullWork; wasBusy && !busy {
			return true
		}
	}
}

// trailingBytes bounds what stays in the log behind a snapshot, for nodes that lag (RAFT P15): as a number
// of entries alone it could be gigabytes, since an entry may hold a megabyte.
const trailingBytes = 1 << 30

// behind is how many entries stay behind a snapshot: no more than most, nor than fit into trailingBytes if
// they are as large as those that came last.
func (g logGrowth) behind(most uint64) uint64 {
	if g.entries == 0 || g.bytes == 0 {
		return most
	}
	return max(1, min(most, trailingBytes/max(1, g.bytes/g.entries)))
}

// logGrowth is what the log holds beyond the newest snapshot.
type logGrowth struct{ entries, bytes uint64 }

// due tells whether a snapshot is worth its bytes; size is the newest one's.
func (g logGrowth) due(threshold uint64, size int64) bool {
	enough := uint64(size) / snapshotShare
	switch {
	case g.entries >= threshold:
		return size <= smallSnapshot || g.bytes >= enough || g.entries/manyThresholds >= threshold
	default:
		return g.entries > 0 && g.bytes >= max(enough, largeLog)
	}
}

// snapshotLoop takes snapshots.
func (n *Node) snapshotLoop() {
	var newest, from uint64 // the index of the newest snapshot, and how many bytes the log had then
	var saved time.Duration // the work that was applied by then
	var busy busyWork
	for {
		began, before := time.Now(), n.workApplied()
		if !n.awaitSnapshotLook() {
			return
		}
		size := int64(0)
		metas, err := n.cuts.snaps.List()
		if err != nil {
			continue // the guard has said so
		}
		bytes, work := n.cuts.bytes.Load(), n.workApplied()
		if len(metas) > 0 {
			size = metas[0].Size
			if newest != metas[0].Index && newest > 0 { // an operator asked for one, or the leader sent it
				from, saved, busy = bytes, work, 0
			}
			newest = metas[0].Index
		}
		last := n.raft.LastIndex()
		grown := logGrowth{entries: last - min(newest, last), bytes: bytes - from}
		stateBytes := n.fsm.View().StateBytes()
		saves := busy.dueAtRest(work-before, time.Since(began), max(stateBytes, uint64(size))) || savesWork(work-saved, stateBytes)
		if grown.entries == 0 || !grown.due(n.cfg.SnapshotThreshold, size) && !saves {
			continue
		}
		if trail := n.raft.ReloadableConfig(); trail.TrailingLogs != grown.behind(n.cfg.TrailingLogs) {
			trail.TrailingLogs = grown.behind(n.cfg.TrailingLogs)
			if err := n.raft.ReloadConfig(trail); err != nil {
				n.log.Warn("the log behind a snapshot stays longer than it should", "error", err)
			}
		}
		f := n.raft.Snapshot()
		if err := f.Error(); err != nil {
			if !errors.Is(err, raft.ErrRaftShutdown) && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
				n.log.Warn("no snapshot was taken", "error", err)
			}
			continue
		}
		if metas, err = n.cuts.snaps.List(); err == nil && len(metas) > 0 {
			newest, from, saved, busy = metas[0].Index, bytes, work, 0
		}
	}
}
