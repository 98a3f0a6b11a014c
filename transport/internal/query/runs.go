package query

import (
	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

func readRuns(b *state.Board, q *wirepb.RunsQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	runs, next, refused := insight.RunsOf(b, q.GetPattern(), q.GetAfter(), q.GetLimit(), q.GetFlat())
	if refused != nil {
		return refused
	}
	out := &wirepb.RunsAnswer{Next: next}
	for _, run := range runs {
		out.Runs = append(out.Runs, &wirepb.RunRow{Counts: run.Counts, Sums: run.Sums, BeganWallMs: run.BeganWallMs, EndedWallMs: run.EndedWallMs,
			Removed: run.Removed, PerhapsRemoved: run.PerhapsRemoved})
	}
	answer.Answer = &wirepb.ReadResponse_Runs{Runs: out}
	return nil
}
