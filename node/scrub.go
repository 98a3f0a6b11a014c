package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/internal/platform"
	"raftboard/internal/testing/planted"
	"raftboard/node/wal"
)

// A scrub removes from the data directory what the state no longer has. A snapshot alone does not: the text stays in the older
// snapshots, and in the file to which the log is being written. Nothing goes before the snapshot that replaces it has been read back.

// ScrubStep removes from one more place, such as an index or a cache on disk, all that the state no longer had at an entry.
// The node has applied that entry, and its log and older snapshots are gone. An error fails the scrub, which is tried again,
// so it should say the next step. The context ends when the node stops.
type ScrubStep func(ctx context.Context, index uint64) error

// ScrubState says how far a node has removed from its disk what the state no longer has.
type ScrubState struct {
	Index   uint64    // the disk holds nothing that was gone at this entry
	At      time.Time // when the last scrub ended; zero: there was none
	Count   uint64    // of scrubs since the start
	Failure string    // why the last try failed, with the next step; "": it did not
}

// ScrubStore removes bytes from a node's stores. What a method has removed stays removed after a power loss.
type ScrubStore interface {
	// RotateLog separates the entries before an index from those that follow. It returns the entry through which the log must
	// be cut for DropCutEntries, which may be a later one.
	RotateLog(from uint64) (through uint64, err error)
	// DropCutEntries removes the bytes of all entries that were stored before RotateLog, and are no longer in the log.
	DropCutEntries() error
	// SnapshotIDs lists all snapshots, including the unfinished and the damaged ones.
	SnapshotIDs() ([]string, error)
	// RemoveSnapshots makes sure that the other snapshots survive a power loss, and then removes these.
	RemoveSnapshots(ids []string) error
	// RemoveCopies removes what interrupted commands have left of the log and the snapshots, and on request the data that
	// recoveries have put aside.
	RemoveCopies(beforeRecoveries bool) error
}

// scrubber holds what a node knows of its scrubs. Only scrubLoop changes it.
type scrubber struct {
	stable  raft.StableStore // without its guard
	state   atomic.Pointer[ScrubState]
	cleared scrubRecord // how far the log and the snapshots are clean; ahead of state until the further steps have succeeded
	begun   *begunScrub // nil once its log is cleared

	isSnapshotting atomic.Bool // see scrubPace
}

// begunScrub is a scrub that has begun its segment of the log. If it fails, the next try goes on with it. A segment for each try
// would fill the volume, because none goes before the log is cut.
type begunScrub struct {
	scrubRecord
	through uint64 // the entry through which the log must be cut
	isAsked bool   // it covers a scrub point that no earlier one did
}

// ScrubState returns Status.Scrub without reading the disk.
func (n *Node) ScrubState() ScrubState {
	if state := n.scrubber.state.Load(); state != nil {
		return *state
	}
	return ScrubState{}
}

func (n *Node) setScrubFailure(why string) {
	state := n.ScrubState()
	state.Failure = why
	n.scrubber.state.Store(&state)
}

// errScrubOvertaken ends a scrub whose snapshot may no longer be the one that the node's state comes from.
var errScrubOvertaken = errors.New("another snapshot arrived meanwhile; the node scrubs again")

// clearLog removes the log up to the entry that was applied when the scrub began, and all snapshots from before it. It also tells
// whether it came as far as the snapshot, which is what makes a scrub expensive.
func (n *Node) clearLog() (wasCostly bool, err error) {
	if err := n.makeRoomForScrub(); err != nil {
		return false, err
	}
	restored := n.restores.end.Load()
	if n.scrubber.begun == nil {
		if err := n.beginScrub(); err != nil {
			return false, err
		}
	}
	scrub := n.scrubber.begun
	through, err := n.awaitApplied(scrub.through)
	if err != nil {
		return false, err
	}
	planted.Point("scrub-rotated")
	snapshot, err := n.snapshotFrom(max(scrub.Index, through))
	if err != nil {
		return true, err
	}
	if err := n.keepOnlySnapshot(snapshot, restored); err != nil {
		return true, err
	}
	planted.Point("scrub-snapshots-removed")
	err = n.removeReplaced(through, scrub.isAsked)
	n.copySnapshot(snapshot) // also after a failure, which may last for days
	if err == nil {
		n.scrubber.cleared, n.scrubber.begun = scrub.scrubRecord, nil
	}
	return true, err
}

// removeReplaced removes the log through an entry, and what else still holds the bytes of the older data.
func (n *Node) removeReplaced(through uint64, beforeRecoveries bool) error {
	if err := n.cutLogThrough(through); err != nil {
		return err
	}
	planted.Point("scrub-cut")
	if err := n.stores.Scrub.DropCutEntries(); err != nil {
		return n.scrubError("the old entries of the log cannot be removed", err)
	}
	if err := n.stores.Scrub.RemoveCopies(beforeRecoveries); err != nil {
		return n.scrubError("an old copy of the data cannot be removed", err)
	}
	return n.closeRemovedSnapshots()
}

// beginScrub fixes the entry that a scrub covers, and separates the log up to it from what follows, so that it can go as whole files.
func (n *Node) beginScrub() error {
	n.padLog()
	view := n.fsm.View()
	record := scrubRecord{Index: view.Applied(), BeganMs: n.clock.source.Wall().UnixMilli()}
	through, err := n.rotateLog(record.Index)
	if err != nil {
		return n.scrubError("the log cannot begin a new segment", err)
	}
	n.scrubber.begun = &begunScrub{scrubRecord: record, through: through, isAsked: view.Cluster().GetScrubIndex() > n.scrubber.cleared.Index}
	return nil
}

// makeRoomForScrub fails unless a snapshot and a new segment of the log fit, because a full volume would end the node.
func (n *Node) makeRoomForScrub() error {
	kept, err := n.keptSnapshots()
	if err != nil {
		return err
	}
	if bytes := n.nextSnapshotBytes(kept) + wal.DefaultSegment; !n.makeRoomForSnapshot(bytes) {
		return fmt.Errorf("a scrub needs more than %d MiB on the volume of %s; %s", bytes/bytesPerMiB, n.stores.Where, spaceHint)
	}
	return nil
}

// finishScrub runs the further steps, and only then records how far the node is. So a node that crashes earlier scrubs again.
func (n *Node) finishScrub() error {
	record := n.scrubber.cleared
	for _, step := range n.cfg.ScrubSteps {
		if err := step(n.ctx, record.Index); err != nil {
			return err
		}
	}
	planted.Point("scrub-record-before")
	record.EndedMs = n.clock.source.Wall().UnixMilli()
	if err := n.saveScrubRecord(record); err != nil {
		return n.scrubError("the end of the scrub cannot be recorded", err)
	}
	n.scrubber.state.Store(&ScrubState{Index: record.Index, At: time.UnixMilli(record.EndedMs), Count: n.ScrubState().Count + 1})
	n.log.Info("scrubbed the data directory", "index", record.Index, "ms", record.EndedMs-record.BeganMs)
	return nil
}

// scrubError adds the next step to an error of the disk.
func (n *Node) scrubError(what string, err error) error {
	next := "check the disk of " + n.stores.Where
	switch {
	case platform.IsDiskFull(err):
		next = "free space on the volume of " + n.stores.Where
	case platform.IsInUse(err):
		next = "close the program that has this file open"
	}
	return fmt.Errorf("%s: %w; %s", what, err, next)
}
