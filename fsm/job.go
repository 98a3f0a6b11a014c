package fsm

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

// These entries are not split into steps, so their work grows with their data:
//   - deleting an append key; a node's first unique append to a key: the items of that key
//   - the first claim with a new pattern: the items under the pattern's prefix
//   - a pattern's first queue rule, or lifting its last: the items under its prefix, and the ready items of the namespaces that
//     it meets
//   - retrying an item that comes after a pattern; also, for each such pattern, loading a snapshot: the keys under its prefix
//   - queue open and queue finish: the entries of after on the board
//   - a transaction that claims or deletes an item: all the items that its operations block or unblock
//   - a step of cancel --dependents or retry in a long chain: a walk along the chain, and a sixteenth of its items
//   - a dry run of cancel --dependents that meets a dependent: the whole selection and its dependents
//   - the check for a cycle: the items that wait for those that change, once for a whole post
//   - a batch that completes items with many needs: one move in an index for each of those needs
//   - the last step of an import: one record for each part of 256 KiB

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
