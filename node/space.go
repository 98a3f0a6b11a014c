package node

import (
	"fmt"
	"sync/atomic"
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

func (n *Node) requiredSpace() uint64 {
	required := n.cfg.MinFree + n.fsm.View().StateBytes() // a snapshot has to fit, or the log is never cut
	if n.space.low.Load() != nil {
		required += required / 4 // without this margin, writes would stop and resume in turn
	}
	return required
}

// checkSpace is called by housekeep, once a second.
func (n *Node) checkSpace() {
	if n.stores.Free == nil {
		return
	}
	free, err := n.stores.Free()
	if err != nil {
		n.log.Warn("the free space cannot be measured", "directory", n.stores.Where, "error", err)
		return
	}
	need, was := n.requiredSpace(), n.space.low.Load() != nil
	switch {
	case free < need:
		low := fmt.Errorf("%d MiB are free on the volume of %s; below %d MiB no writes are taken",
			free>>20, n.stores.Where, need>>20)
		n.space.low.Store(&low)
		if !was {
			n.log.Error("little space is left: this node takes no writes", "directory", n.stores.Where, "free", free, "needed", need,
				"hint", spaceHint)
		}
	case was:
		n.log.Info("there is space again: this node takes writes", "directory", n.stores.Where, "free", free)
		n.space.low.Store(nil)
		n.space.handedOver, n.space.warned = false, false
	}
	n.leaveForSpace()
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

// roomToWrite says why there is none, or nil.
func (n *Node) roomToWrite() error {
	if low := n.space.low.Load(); low != nil {
		return &NotDone{Why: (*low).Error(), Hint: spaceHint, Cause: *low}
	}
	return nil
}
