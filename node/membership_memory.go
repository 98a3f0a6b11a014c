package node

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/state"
)

// askMemoryEach is how often the leader asks again: a member may have restarted with another limit.
const askMemoryEach = 10 * time.Second

// followMemory keeps each member's memory in its record while this node leads, because the default memory
// budget follows the smallest. It starts as soon as a leadership does: the first post may be a large one.
func (n *Node) followMemory() {
	if n.cfg.MemoryOf == nil {
		return
	}
	every := time.NewTicker(housekeepEach)
	defer every.Stop()
	asked := map[string]time.Time{}
	for {
		n.seen.mu.Lock()
		changed := n.seen.changed
		n.seen.mu.Unlock()
		if _, ready := n.readyTerm(); !ready || n.doubt.Load() != nil || n.fsm.View().Cluster().GetLevel() < state.Level3 {
			clear(asked)
		} else {
			for _, s := range n.servers() {
				id := string(s.ID)
				if time.Since(asked[id]) < askMemoryEach || !n.alive(s.ID) {
					continue
				}
				if err := n.recordMemory(id); err != nil {
					n.log.Debug("the memory of a member is not recorded yet", "id", id, "error", err)
					continue
				}
				asked[id] = time.Now()
			}
		}
		select {
		case <-n.stop:
			return
		case <-changed:
		case <-every.C:
		}
	}
}

func (n *Node) recordMemory(id string) error {
	ctx, cancel := context.WithTimeout(n.ctx, dutyTimeout)
	defer cancel()
	memory, err := n.cfg.MemoryOf(ctx, id)
	if err != nil || memory == 0 {
		return err
	}
	unlock, err := n.lockLevel(ctx) // or this could undo another change of the record
	if err != nil {
		return err
	}
	defer unlock()
	rec := proto.CloneOf(recordOf(n.fsm.View().Cluster(), id))
	if rec == nil {
		rec = n.knownNode(id)
	}
	if rec == nil || rec.Removed {
		return nil
	}
	rec.MemoryBytes = memory
	return n.putNode(ctx, rec)
}
