package node

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	boardpb "raftboard/fsm/pb"
)

// defaultMinFree is what has to stay free on the volume of the log, beside room for a snapshot:
// more than a second of writes at the rate a board takes them.
const defaultMinFree = 64 << 20

// space watches the room that is left on the volume (RAFT P16). A full volume ends the process;
// before that, a node takes no more writes and does not lead, so that what a majority can still
// store is not decided by the fullest disk.
type space struct {
	low atomic.Pointer[error]
	// Since space became low: another node took the leadership; the log says that none did.
	handedOver, warned bool

	volume           atomic.Uint64             // the last measurement of Node.Volume
	snapshotted      atomic.Pointer[stateSize] // the state that the newest snapshot holds
	optionalSnapshot atomic.Bool               // snapshotLoop is taking one, which nobody waits for
	cutBefore        uint64                    // the last index of cutLogBefore; only reclaimLoop uses it

	files      sync.Mutex // held while the reserve or the older snapshots change
	checked    string     // the snapshot that keepOneSnapshot last read back,
	checkedAt  time.Time  // when,
	damage     error      // and what it found
	unloadable []string   // the snapshots that the start could not load, even if they match their CRC
}

// Space returns the free bytes on the log's volume, and how many the node requires to accept writes.
// The last result is false if the volume cannot be measured.
func (n *Node) Space() (free, required uint64, ok bool) {
	if n.stores.Free == nil {
		return 0, 0, false
	}
	free, err := n.stores.Free()
	return free, n.requiredSpace(), err == nil
}

// SpareSpace is how many bytes others may take before the node refuses writes. It is negative once they have taken too many.
func (n *Node) SpareSpace() (spare int, ok bool) {
	free, required, ok := n.Space()
	if n.isTight() {
		required = n.lessPassingBytes(required)
	}
	return int(free) - int(required), ok
}

// lessPassingBytes lets unfinished and older snapshots count as free space.
func (n *Node) lessPassingBytes(required uint64) uint64 {
	return required - min(required, n.passingBytes(), n.fsm.View().DiskUsed())
}

func (n *Node) requiredSpace() uint64 {
	required := n.cfg.MinFree + n.fsm.View().DiskUsed() // a snapshot has to fit, or the log is never cut
	if n.space.low.Load() != nil {
		required += required / 4 // without this margin, writes would stop and resume in turn
	}
	return required
}

// checkSpace is called by housekeep, once a second.
func (n *Node) checkSpace() {
	n.measureSpace()
	if n.space.low.Load() == nil {
		n.space.handedOver, n.space.warned = false, false
	}
	n.leaveForSpace()
}

// measureSpace decides whether this node takes writes.
func (n *Node) measureSpace() {
	if n.stores.Free == nil {
		return
	}
	free, err := n.stores.Free()
	if err != nil {
		n.log.Warn("the free space cannot be measured", "directory", n.stores.Where, "error", err)
		return
	}
	need, was := n.requiredSpace(), n.space.low.Load() != nil
	if free < need {
		need = n.lessPassingBytes(need)
	}
	switch {
	case free < need:
		low := fmt.Errorf("%d MiB are free on the volume of %s; below %d MiB no writes are taken, but purges and deletes still work",
			free>>20, n.stores.Where, need>>20)
		n.space.low.Store(&low)
		if !was {
			n.log.Error("little space is left: this node takes no writes", "directory", n.stores.Where, "free", free, "needed", need,
				"hint", spaceHint)
		}
	case was:
		n.log.Info("there is space again: this node takes writes", "directory", n.stores.Where, "free", free)
		n.space.low.Store(nil)
	}
}

const spaceHint = "free space on that volume, or give it more; nothing acknowledged is lost"

// leaveForSpace offers the leadership until a ready voter takes it. A voter that is short of space
// is not ready, so the leadership does not go round when all of them are.
func (n *Node) leaveForSpace() {
	if n.space.low.Load() == nil || !n.IsLeader() || n.space.handedOver && n.cfg.PeerReady == nil {
		return
	}
	voters, _ := n.otherVoters()
	err := n.transferToOneOf(n.ctx, voters, true)
	if err != nil && !n.space.warned {
		n.log.Warn("this leader is short of space and keeps looking for a successor", "error", err)
	}
	n.space.handedOver, n.space.warned = err == nil, err != nil
}

// roomToWrite says why there is none for a command, or nil.
func (n *Node) roomToWrite(cmd *boardpb.Command) error {
	if low := n.space.low.Load(); low != nil && !helpsToFreeSpace(cmd) {
		return &NotDone{Why: (*low).Error(), Hint: spaceHint, Cause: *low}
	}
	return nil
}

// helpsToFreeSpace tells the small commands by which a cluster whose volumes are all full gets out of that.
func helpsToFreeSpace(cmd *boardpb.Command) bool {
	switch op := cmd.Op.(type) {
	case *boardpb.Command_Purge, *boardpb.Command_Delete, *boardpb.Command_FileDelete, *boardpb.Command_ArchiveMessages,
		*boardpb.Command_BoardDelete, *boardpb.Command_BoardCompact, *boardpb.Command_AttachmentSweep:
		return true
	case *boardpb.Command_Erase, *boardpb.Command_Scrub:
		return true
	case *boardpb.Command_CancelItems: // a waiting item can be purged only after that
		return true
	case *boardpb.Command_LoopOpen, *boardpb.Command_LoopKeepalive, *boardpb.Command_LoopClose: // clients purge in a loop
		return true
	case *boardpb.Command_ClusterSet, *boardpb.Command_CredentialRevoke: // they keep the space from filling again
		return true
	case *boardpb.Command_Txn:
		stores := func(o *boardpb.TxnOp) bool { return o.GetDelete() == nil && o.GetFileDelete() == nil }
		return !slices.ContainsFunc(op.Txn.GetOps(), stores)
	}
	return false
}
