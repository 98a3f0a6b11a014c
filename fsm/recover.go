package fsm

import (
	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Recovery describes the first entry of a cluster that is founded on one surviving node's state.
type Recovery struct {
	Index, Term uint64
	Self        *boardpb.Node // the only member
	WallMs      int64
	Entropy     uint64 // for the boards' incarnations
}

// Recover makes this node the only member of a new cluster that goes on from its state. It changes the state outside the
// log, so Raft must not be running. Nodes that join later get the result as a snapshot.
func (f *FSM) Recover(r Recovery) {
	s, last := machineOf(f).state, f.View()
	s.Begin(r.Index, r.Term, f.pins.lowest())
	s.SetTime(s.T(), r.WallMs)
	self := proto.CloneOf(r.Self)
	// The memory and disk budgets follow the sizes that the nodes report. Until the survivor reports its own disk volume, it
	// takes over the sizes of the old cluster. Without a volume, large values would count as memory, and the boards would
	// drop history to make room.
	if disk := state.DiskBudgetOf(s.Cluster()); disk.Bytes > 0 && self.VolumeBytes == 0 {
		self.MemoryBytes = state.BudgetOf(s.Cluster()).Smallest.GetMemoryBytes()
		self.VolumeBytes, self.VolumeCopies = disk.Smallest.VolumeBytes, disk.Smallest.VolumeCopies
	}
	s.SetCluster(func(c *boardpb.ClusterRecord) { c.Nodes, c.LeaderId = []*boardpb.Node{self}, "" })
	// Future lease generations must lie above all that the lost cluster may have granted. Cancel a running fork or restore
	// first, because it would build its board with the old generations.
	s.EndJob(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CANCELLED})
	s.LiftGenerations(r.WallMs)
	for i, name := range last.BoardNames() {
		if s.BoardExists(name) {
			board.Recover(s, name, r.Entropy+uint64(i))
		}
	}
	s.End()
	f.publish(last)
}
