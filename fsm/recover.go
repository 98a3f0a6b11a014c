package fsm

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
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
	s.SetCluster(func(c *boardpb.ClusterRecord) { c.Nodes, c.LeaderId = []*boardpb.Node{r.Self}, "" })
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
