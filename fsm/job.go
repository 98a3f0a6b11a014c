package fsm

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

// A job in this file is a long command on a whole board, such as a fork, an import or a compaction. It runs over many
// log entries, so that other writes need not wait for it. (It is not the job that a worker runs for an item.)
//
// Some other commands are not split up, so the work of their log entry grows with their data:
//   - Deleting an append key reads all its items, and so does a node's first unique append to it.
//   - The first claim with a new pattern visits the items under the pattern's prefix.
//   - So does making a pattern's first queue rule or lifting its last. Both also sort the ready items of its namespaces again.
//   - Retrying an item that comes after a pattern visits the keys under its prefix. Loading a snapshot does so for each such pattern.
//   - "queue open" and "queue finish" visit everything that an item of the board was posted to come after.
//   - A transaction that claims or deletes an item also changes all the items that its operations block or unblock.
//   - In a long chain of prerequisites, one round of "cancel --dependents" or "retry" walks along the chain, and changes a
//     sixteenth of its items.
//   - A dry run of cancel --dependents that meets a dependent visits the whole selection and its dependents.
//   - The check for a cycle visits the items that wait for those that change, once for a whole post.
//   - A batch that completes items moves one index entry for each of their prerequisites.
//   - The last step of an import handles one record for each part of 256 KiB.

// advanceJob gives the running job one step. Most jobs first prepare a new board, a little in each tick, and then run their
// command to finish. The leader says in a tick when the board is prepared, so nodes need not agree on how they count work. A
// compaction prepares nothing: its command runs in every tick, and drops some more history each time.
func (m *machine) advanceJob(tick *boardpb.Tick) {
	s := m.state
	j := s.Job()
	// A job's id is the index of the entry that began it. It gets no step in that entry, because its input is fixed only at
	// the entry's end.
	if j == nil || j.Id == s.Applied() {
		return
	}
	if tick.GetFinishJob() != j.Id && j.Command.GetBoardCompact() == nil {
		s.PutJob(&boardpb.Job{Id: j.Id, Command: j.Command, Cluster: j.Cluster, Steps: j.Steps + 1})
		board.PrepareJob(s)
		return
	}
	if r := board.Manage(s, j.Command); !r.RunsAsJob() { // the job has ended
		m.remember(j.Command, r, s.BodyHash(j.Command))
		r.TMs, r.WallMs = s.T(), s.Wall()
		s.EndJob(board.Explain(r))
	}
}

// Close frees what a running job holds on this node. Nothing may be applied meanwhile.
func (f *FSM) Close() { machineOf(f).state.AbandonPreparation() }
