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

// Recover changes the state outside the log, so Raft must not be running. Other nodes get the result as a snapshot.
func (f *FSM) Recover(r Recovery) {
	s, last := machineOf(f).state, f.View()
	s.Begin(r.Index, r.Term, f.pins.lowest())
	s.SetTime(s.T(), r.WallMs)
	self := proto.CloneOf(r.Self)
	// The survivor takes over the old cluster's sizes until it reports its own volume. Without a volume, large values
	// would count as memory, and the boards would drop history to make room.
	if disk := state.DiskBudgetOf(s.Cluster()); disk.Bytes > 0 && self.VolumeBytes == 0 {
		self.MemoryBytes = state.BudgetOf(s.Cluster()).Smallest.GetMemoryBytes()
		self.VolumeBytes, self.VolumeCopies = disk.Smallest.VolumeBytes, disk.Smallest.VolumeCopies
	}
	s.SetCluster(func(c *boardpb.ClusterRecord) { c.Nodes, c.LeaderId = []*boardpb.Node{self}, "" })
	// A running fork or restore would build its board with the old generations.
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
