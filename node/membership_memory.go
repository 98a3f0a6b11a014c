package node

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// The default memory budget and disk budget follow the smallest member. So the leader asks each member for its memory and the
// size of its volume, and keeps them in that member's record.

const (
	askCapacityEach = 10 * time.Second // a member may have restarted with other limits, and volumes fill and grow
	// firstAskAgain is the first pause after this node begins to lead, or the level changes. It doubles up to housekeepEach.
	firstAskAgain = 10 * time.Millisecond

	// Other writers change the free space of a volume all the time. So its record changes only when driftAnswers answers in a
	// row have differed from it in the same direction, each by more than 1/driftShare of it and by more than driftBytes.
	driftAnswers = 3
	driftShare   = 16
	driftBytes   = 16 << 20
)

// capacityWatch is what a leader remembers of its questions to one member.
type capacityWatch struct {
	asked           time.Time
	larger, smaller int // the answers in a row in which the volume was clearly larger or smaller than its record
}

// followCapacity keeps the records current while this node leads. It asks at once after an election or a rise of the feature
// level, because the first write may be a large one.
func (n *Node) followCapacity() {
	if n.cfg.CapacityOf == nil && n.cfg.MemoryOf == nil {
		return
	}
	watches := map[string]*capacityWatch{}
	var level uint32
	for pause := housekeepEach; ; pause = min(2*pause, housekeepEach) {
		changed := n.LeaderChanged()
		before := level
		level = n.fsm.View().Cluster().GetLevel()
		// This node writes the records only while it leads, the voters agree on the state's digest, and the cluster serves its boards.
		mayWrite := n.IsLeader() && n.doubt.Load() == nil && level >= LowestServedLevel
		if !mayWrite || level != before {
			clear(watches)
		}
		if mayWrite {
			if len(watches) == 0 {
				pause = firstAskAgain
			}
			n.askCapacities(watches)
		}
		select {
		case <-n.stop:
			return
		case <-changed:
		case <-n.levelRose:
		case <-time.After(pause):
		}
	}
}

func (n *Node) askCapacities(watches map[string]*capacityWatch) {
	for _, s := range n.servers() {
		id := string(s.ID)
		if watches[id] == nil {
			watches[id] = &capacityWatch{}
		}
		watch := watches[id]
		if time.Since(watch.asked) < askCapacityEach || !n.alive(s.ID) {
			continue
		}
		if err := n.recordCapacity(id, watch); err != nil {
			n.log.Debug("the memory and the volume of a member are not recorded yet", "id", id, "error", err)
			continue
		}
		watch.asked = time.Now()
	}
}

func (n *Node) capacityOf(ctx context.Context, id string) (*boardpb.Node, error) {
	if n.cfg.CapacityOf != nil {
		return n.cfg.CapacityOf(ctx, id)
	}
	memory, err := n.cfg.MemoryOf(ctx, id)
	return &boardpb.Node{MemoryBytes: memory}, err
}

// recordCapacity writes a member's memory and volume in one command, because a record with memory but no volume switches the
// disk budget off.
func (n *Node) recordCapacity(id string, watch *capacityWatch) error {
	ctx, cancel := context.WithTimeout(n.ctx, dutyTimeout)
	defer cancel()
	told, err := n.capacityOf(ctx, id)
	if err != nil || told.GetMemoryBytes() == 0 && told.GetVolumeBytes() == 0 {
		return err
	}
	// Without the lock, this write could undo another change of the same record.
	unlock, err := n.lockLevel(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	cluster := n.fsm.View().Cluster()
	rec := proto.CloneOf(recordOf(cluster, id))
	if rec == nil {
		rec = n.knownNode(id)
	}
	if rec == nil || rec.Removed {
		return nil
	}
	rec.MemoryBytes = cmp.Or(told.MemoryBytes, rec.MemoryBytes)
	if watch.volumeChanged(rec, told) {
		rec.VolumeBytes, rec.VolumeCopies = told.VolumeBytes, told.VolumeCopies
	}
	return n.writeNode(ctx, rec)
}

// volumeChanged takes a member's answer, and tells whether its record should follow it.
func (w *capacityWatch) volumeChanged(rec, told *boardpb.Node) bool {
	switch slack := max(rec.VolumeBytes/driftShare, driftBytes); {
	case told.VolumeBytes > rec.VolumeBytes+slack:
		w.larger, w.smaller = w.larger+1, 0
	case told.VolumeBytes+slack < rec.VolumeBytes:
		w.larger, w.smaller = 0, w.smaller+1
	default:
		w.larger, w.smaller = 0, 0
	}
	cameOrWent := (told.VolumeBytes == 0) != (rec.VolumeBytes == 0)
	changed := cameOrWent || told.VolumeCopies != rec.VolumeCopies || max(w.larger, w.smaller) >= driftAnswers
	if changed {
		w.larger, w.smaller = 0, 0
	}
	return changed
}
