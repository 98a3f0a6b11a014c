package fsm

import (
	"cmp"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// lead opens a leadership. It carries no time: board time stands where the last leader
// left it, and from there every deadline gets the grace (DESIGN 7).
func (m *machine) lead(term uint64, c *boardpb.Command, o *boardpb.Lead) *boardpb.Result {
	if r := board.Permit(c); r != nil {
		return r
	}
	m.state.SetCluster(func(rec *boardpb.ClusterRecord) {
		rec.GraceUntilMs = rec.TMs + rec.GraceMs
		if planted.Bug("M27") {
			rec.GraceUntilMs = rec.TMs
		}
		rec.LeaderTerm, rec.LeaderId = term, o.NodeId
		rec.Leaderships = append(rec.Leaderships, &boardpb.Leadership{
			Term: term, NodeId: o.NodeId, TMs: rec.TMs, WallMs: rec.WallMs, Resumed: o.Resumed,
		})
		if n := len(rec.Leaderships); n > state.MaxLeaderships {
			rec.Leaderships = rec.Leaderships[n-state.MaxLeaderships:]
		}
	})
	return ok()
}

func ok() *boardpb.Result { return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK} }

// onCluster runs a command that belongs to no board. Those of clients may carry an
// idempotency key, remembered beside the cluster.
func (m *machine) onCluster(c *boardpb.Command) *boardpb.Result {
	s := m.state
	hash := m.bodyHash(c)
	if r := cmp.Or(board.MayAct(s.Cluster(), c), board.Check(c), board.RepeatsJob(s, c, hash)); r != nil {
		return r
	}
	x := s.BeginTxn(state.ClusterBoard, c)
	r := board.Identity(x, hash)
	x.Commit()
	if r != nil {
		return r
	}
	if r = cmp.Or(board.Permit(c), board.DisturbsJob(s, c), putOffManaging(s, c)); r == nil {
		if tick := c.GetTick(); tick != nil {
			m.settleAll()
			s.Budget().Unbounded(func() { m.advanceJob(tick) })
		}
		s.Budget().Unbounded(func() { r = board.Manage(s, c) }) // a board must be settled when it is closed or forked
	}
	m.remember(c, r, hash)
	return r
}

func (m *machine) remember(c *boardpb.Command, r *boardpb.Result, hash [16]byte) {
	if board.Keeps(c, r) && !r.WaitsForJob() {
		x := m.state.BeginTxn(state.ClusterBoard, c)
		board.Remember(x, r, hash)
		x.Commit()
	}
}
