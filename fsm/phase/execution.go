package phase

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// begin begins an execution (SPEC X-8). Keys stay; phases go on, or start fresh: pending, without
// data, owner, lock and open conflicts. What they were stays with the execution that left them.
func begin(x *state.Txn, o *boardpb.ExecutionBegin) *boardpb.Result {
	if o.Id == x.Execution() {
		return &boardpb.Result{Code: boardpb.Code_CODE_EXISTS, Field: "execution " + o.Id}
	}
	if o.FreshPhases {
		if r := leaveBehind(x); r != nil {
			return r
		}
	}
	x.BeginExecution(o.Id, o.FreshPhases)
	if o.FreshPhases {
		x.Phases(func(p *boardpb.Phase) { refresh(x, p) })
	}
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_EXECUTION_BEGIN, Surface: boardpb.Surface_SURFACE_BOARD, Reason: o.Id})
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// leaveBehind keeps the phases for the execution that ends, and closes what waits for a
// supervisor.
func leaveBehind(x *state.Txn) (r *boardpb.Result) {
	x.Phases(func(p *boardpb.Phase) {
		x.OpenConflicts(p.Id, func(c *boardpb.PhaseConflict) {
			x.PutPhaseConflict(closedConflict(x, c, "execution_ended"))
		})
		if r == nil {
			r = board.RoomFor(x, state.PhaseKey(p.Id), state.PastPhaseBytes(&boardpb.PastPhase{Data: x.PhaseData(p.Id, p.Version)}))
		}
		if r == nil {
			x.PutPastPhase(p)
		}
	})
	x.TrimPastPhases()
	return r
}

// refresh is a phase as its definition left it. That its data goes is a change of data, so its
// version rises: what an earlier version says is never said by a later one (SPEC F-29).
func refresh(x *state.Txn, p *boardpb.Phase) {
	board.EndLock(x, state.PhaseKey(p.Id), boardpb.EndedBy_ENDED_BY_EXECUTION)
	next := &boardpb.Phase{Id: p.Id, Name: p.Name, Status: pending, Version: p.Version, Dependencies: p.Dependencies,
		Expected: p.Expected, Strict: p.Strict, CreatedWallMs: p.CreatedWallMs}
	if len(parse(x.PhaseData(p.Id, p.Version))) > 0 {
		next.Version = x.NextPhaseVersion(p)
		x.PutPhaseData(&boardpb.PhaseData{Phase: p.Id, Version: next.Version, Data: []byte("{}")}, nil)
	}
	x.PutPhase(next)
}
