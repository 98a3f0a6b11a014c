package node

import (
	"errors"
	"math/rand/v2"
	"slices"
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
// Unless an operator has asked for more entries, it is also bounded by the size of the snapshot, from leastTrailingBytes on:
// that is the cheaper thing to send to a node that lags by more.
const (
	trailingBytes      = 1 << 30
	leastTrailingBytes = 64 << 20
)

// behind is how many entries stay behind a snapshot: no more than most, nor than fit into trailingBytes if
// they are as large as those that came last.
func (g logGrowth) behind(most uint64) uint64 { return g.fitting(most, trailingBytes) }

func (g logGrowth) fitting(most, bytes uint64) uint64 {
	if g.entries == 0 || g.bytes == 0 {
		return most
	}
	return max(1, min(most, bytes/max(1, g.bytes/g.entries)))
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

// Work and the number of entries say nothing of the bytes that a snapshot writes. So beyond a size, snapshots for those
// reasons keep to a pace: a state of 3 GB is written for them every 11 minutes at most.
const (
	unpacedBytes        = 256 << 20
	pacedBytesPerSecond = 4 << 20
)

// tooSoon tells that a snapshot must wait; size and age are the newest one's.
func (g logGrowth) tooSoon(size uint64, age time.Duration) bool {
	return g.bytes < size/snapshotShare && size > unpacedBytes+uint64(age.Seconds()*pacedBytesPerSecond)
}

// holdsPurgedData tells that a kept snapshot is more than twice as large as the next would be. The node then takes
// snapshots until that one and its log have gone, even if nothing is written any more.
func holdsPurgedData(kept []*raft.SnapshotMeta, next uint64) bool {
	return slices.ContainsFunc(kept, func(meta *raft.SnapshotMeta) bool { return uint64(meta.Size) > 2*next+largeLog })
}

// tightShare is the part of its own size that a snapshot must free, for a node that is short of space to take it early.
const tightShare = 8

// freesSpace compares the newest snapshot and the log behind it with the next snapshot.
func (g logGrowth) freesSpace(size, next uint64) bool {
	return size+g.bytes >= next+max(next/tightShare, smallSnapshot)
}

// snapshotMark is where the node stood at its newest snapshot.
type snapshotMark struct {
	index    uint64
	logBytes uint64
	work     time.Duration
	at       time.Time
	busy     busyWork // since then
	warned   bool     // that the next one does not fit
}

// snapshotLoop takes snapshots.
func (n *Node) snapshotLoop() {
	newest := snapshotMark{at: time.Now()}
	for {
		began, before := time.Now(), n.workApplied()
		if !n.awaitSnapshotLook() {
			return
		}
		kept, err := n.cuts.snaps.List()
		if err != nil {
			continue // the guard has said so
		}
		now := snapshotMark{logBytes: n.cuts.bytes.Load(), work: n.workApplied(), at: time.Now()}
		var size uint64
		if len(kept) > 0 {
			if newest.index != kept[0].Index && newest.index > 0 { // an operator asked for one, or the leader sent it
				newest = now
			}
			newest.index, size = kept[0].Index, uint64(kept[0].Size)
		}
		last := n.raft.LastIndex()
		grown := logGrowth{entries: last - min(newest.index, last), bytes: now.logBytes - newest.logBytes}
		stateBytes, next := n.fsm.View().DiskUsed(), n.nextSnapshotBytes(kept)
		saves := newest.busy.dueAtRest(now.work-before, time.Since(began), max(stateBytes, size)) || savesWork(now.work-newest.work, stateBytes)
		shortensReplay := grown.entries > 0 && (saves || grown.due(n.cfg.SnapshotThreshold, int64(size)))
		trailing := grown.behind(n.cfg.TrailingLogs)
		if n.cfg.TrailingLogs <= defaultTrailingLogs {
			trailing = grown.fitting(trailing, max(next, leastTrailingBytes))
		}
		switch {
		case holdsPurgedData(kept, next):
			trailing = 1 + n.shortTail(last) // guardedLog ends this cut at the oldest kept snapshot
		case shortensReplay && !grown.tooSoon(size, time.Since(newest.at)):
		case n.isTight() && grown.freesSpace(size, next):
		default:
			continue
		}
		fits := n.makeRoomForSnapshot(next)
		if !fits && !newest.warned {
			n.log.Warn("a snapshot is due and does not fit, so the log is not cut", "directory", n.stores.Where, "bytes", next, "hint", spaceHint)
			newest.warned = true
		}
		if !fits || n.takeSnapshot(trailing) != nil {
			continue
		}
		if kept, err = n.cuts.snaps.List(); err == nil && len(kept) > 0 {
			now.index = kept[0].Index
			newest = now
		}
	}
}

// lockSnapshots lets the node write one snapshot of its own accord at a time, because each checks only its own need of space.
// It is false if the node stops.
func (n *Node) lockSnapshots() bool {
	select {
	case n.snapshotLock <- struct{}{}:
		return true
	case <-n.stop:
		return false
	}
}

func (n *Node) unlockSnapshots() { <-n.snapshotLock }

// takeSnapshot leaves so many entries in the log at least.
func (n *Node) takeSnapshot(trailing uint64) error {
	if !n.lockSnapshots() {
		return raft.ErrRaftShutdown
	}
	defer n.unlockSnapshots()
	if config := n.raft.ReloadableConfig(); config.TrailingLogs != trailing {
		config.TrailingLogs = trailing
		if err := n.raft.ReloadConfig(config); err != nil {
			n.log.Warn("the log behind a snapshot stays longer than it should", "error", err)
		}
	}
	n.spareReadableSnapshots()
	before := n.space.snapshotted.Load()
	n.space.optionalSnapshot.Store(true)
	err := errorOrAbandoned(n.raft.Snapshot(), n.raftEnded) // an error of the disk ends the goroutine that would answer
	n.space.optionalSnapshot.Store(false)
	if err != nil {
		n.space.snapshotted.Store(before)
	}
	if err != nil && !errors.Is(err, raft.ErrRaftShutdown) && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		n.log.Warn("no snapshot was taken", "error", err)
	}
	return err
}
