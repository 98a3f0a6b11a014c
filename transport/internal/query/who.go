package query

import (
	"time"

	"raftboard/fsm/insight"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	wirepb "raftboard/transport/pb"
)

func readWho(b *state.Board, q *wirepb.WhoQuery) *wirepb.WhoAnswer {
	agents, total := insight.Who(b, q.GetLimit(), time.Now().UnixMilli())
	out := &wirepb.WhoAnswer{Total: total}
	for _, a := range agents {
		out.Rows = append(out.Rows, &wirepb.WhoRow{Name: a.Name, Status: a.Status(), Items: a.Items, Held: a.Held, Paths: a.Paths, Locks: a.Locks,
			WaitsFor: a.WaitsFor, WaitsForPaths: a.WaitsForPaths, Question: a.Question, Unread: transcript.Unread(b, a.Name),
			Sessions: a.Sessions, LastSeenWallMs: a.LastSeenWallMs})
	}
	return out
}
