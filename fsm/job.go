package fsm

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

// advanceJob gives the running job one step. The leader says when a board is prepared, so nodes need
// not agree on how they count work. A compaction prepares nothing: each run of it drops some more.
func (m *machine) advanceJob(tick *boardpb.Tick) {
	s := m.state
	j := s.Job()
	if j == nil || j.Id == s.Applied() { // its input is fixed at the end of its first entry
		return
	}
	if tick.GetFinishJob() != j.Id && j.Command.GetBoardCompact() == nil {
		s.PutJob(&boardpb.Job{Id: j.Id, Command: j.Command, Cluster: j.Cluster, Steps: j.Steps + 1})
		board.PrepareJob(s)
		return
	}
	if r := board.Manage(s, j.Command); !r.RunsAsJob() {
		m.remember(j.Command, r, s.BodyHash(j.Command))
		r.TMs, r.WallMs = s.T(), s.Wall()
		s.EndJob(board.Explain(r))
	}
}

// Close frees what a running job holds on this node. Nothing may be applied meanwhile.
func (f *FSM) Close() { machineOf(f).state.AbandonPreparation() }
