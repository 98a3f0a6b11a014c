package query

import (
	"fmt"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// maxPhaseWait bounds how long a read of a phase waits for its completion.
const maxPhaseWait = time.Minute

func phaseAnswer(b *state.Board, row phase.Row) *wirepb.PhaseAnswer {
	out := &wirepb.PhaseAnswer{Phase: row.Phase, Data: row.Data, NotReady: row.NotReady, LockedBy: row.LockedBy, LockGeneration: row.Generation}
	if row.LockedBy != "" {
		out.LockedUntilTMs, out.LockedUntilWallMs = row.LockedUntil, b.Wall()+row.LockedUntil-b.T()
	}
	return out
}

func readPhase(b *state.Board, actor *boardpb.Actor, q *wirepb.PhaseQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	row, refused := phase.Read(b, actor, q.Phase)
	if refused != nil {
		return board.Explain(refused)
	}
	answer.Answer = &wirepb.ReadResponse_Phase{Phase: phaseAnswer(b, row)}
	return nil
}

func listPhases(b *state.Board, actor *boardpb.Actor, q *wirepb.PhasesQuery, answer *wirepb.ReadResponse) {
	// The actor decides whose data the list includes. Without an actor it includes none.
	if !q.Data {
		actor = nil
	}
	rows, next := phase.List(b, actor, q.After, q.Limit)
	out := &wirepb.PhasesAnswer{Next: next}
	for _, row := range rows {
		out.Phases = append(out.Phases, phaseAnswer(b, row))
	}
	answer.Answer = &wirepb.ReadResponse_Phases{Phases: out}
}

func phaseConflicts(b *state.Board, actor *boardpb.Actor, q *wirepb.ConflictsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	rows, next, refused := phase.Conflicts(b, actor, phase.ConflictFilter{Phase: q.Phase, Decided: q.Decided, After: q.After, Limit: q.Limit})
	if refused != nil {
		return board.Explain(refused)
	}
	out := &wirepb.ConflictsAnswer{Conflicts: rows, Next: next}
	if q.Decided {
		out.ForgottenRev = b.Head().GetForgottenConflictsRev()
	}
	answer.Answer = &wirepb.ReadResponse_Conflicts{Conflicts: out}
	return nil
}

func audit(b *state.Board, q *wirepb.AuditQuery, answer *wirepb.ReadResponse) {
	rows, next, oldest := phase.AuditOf(b, phase.AuditFilter{Phase: q.Phase, After: q.After, Limit: q.Limit})
	answer.Answer = &wirepb.ReadResponse_Audit{Audit: &wirepb.AuditAnswer{Records: rows, Next: next, Oldest: oldest}}
}

func executions(b *state.Board, answer *wirepb.ReadResponse) {
	out := &wirepb.ExecutionsAnswer{}
	b.Executions(func(v *boardpb.Execution) bool {
		out.Executions = append(out.Executions, v)
		return true
	})
	answer.Answer = &wirepb.ReadResponse_Executions{Executions: out}
}

func detect(b *state.Board, actor *boardpb.Actor, q *wirepb.DetectQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	found, refused := phase.Detect(b, actor, q.Phase, q.VersionRead, q.Keys)
	if refused != nil {
		return board.Explain(refused)
	}
	out := &wirepb.DetectAnswer{VersionRead: q.VersionRead, VersionCurrent: found.Phase.GetVersion(), NotReady: found.NotReady}
	if !found.NotReady {
		out.Conflict, out.Mergeable = len(found.Overlap) > 0, len(found.Overlap) == 0
		out.ModifiedBy, out.Theirs, out.Overlap = found.ModifiedBy, found.Theirs, found.Overlap
		switch {
		case out.Conflict:
			out.Suggested = "escalate"
		case len(found.Theirs) > 0:
			out.Suggested = "merge"
		default:
			out.Suggested = "write"
		}
	}
	answer.Answer = &wirepb.ReadResponse_Detect{Detect: out}
	return nil
}

func checkPhaseWait(request *wirepb.ReadRequest) *boardpb.Result {
	q, ok := request.Query.(*wirepb.ReadRequest_Phase)
	if !ok || q.Phase.GetWaitMs() >= 0 && q.Phase.GetWaitMs() <= maxPhaseWait.Milliseconds() {
		return nil
	}
	return refusal.BadField("wait_ms", fmt.Sprintf("a read of a phase waits from 0 to %d ms", maxPhaseWait.Milliseconds()), "wait for less, and repeat the read")
}
