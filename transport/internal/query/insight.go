package query

import (
	"cmp"
	"time"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

func readFailures(b *state.Board, q *wirepb.FailuresQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	found, refused := insight.FailuresOf(b, q.Pattern, q.Limit)
	if refused != nil {
		return refused
	}
	out := &wirepb.FailuresAnswer{Total: found.Total, Parked: found.Parked, Others: found.Others}
	for _, g := range found.Groups {
		out.Groups = append(out.Groups, &wirepb.FailureGroup{Id: g.ID, Reason: g.Reason, Count: g.Count, Parked: g.Parked,
			ExampleKey: g.ExampleKey, ExampleReason: g.ExampleReason, NewestWallMs: g.NewestWallMs})
	}
	answer.Answer = &wirepb.ReadResponse_Failures{Failures: out}
	return nil
}

func readGraph(b *state.Board, actor *boardpb.Actor, q *wirepb.GraphQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	found, refused := insight.GraphOf(b, q.Key, q.Depth, q.Limit, func(key string) bool { return mayReadKey(b, actor, key) == nil })
	if refused != nil {
		return refused
	}
	out := &wirepb.GraphAnswer{}
	for _, n := range found.Nodes {
		out.Nodes = append(out.Nodes, &wirepb.GraphNode{Key: n.Key, Level: int32(n.Level), Status: n.Status, Counts: n.Counts,
			MorePrerequisites: n.MorePrerequisites, MoreDependents: n.MoreDependents, Standing: standingOfNode(b, n), Incomplete: hasIncompleteResult(n.Item())})
	}
	for _, e := range found.Edges {
		out.Edges = append(out.Edges, &wirepb.GraphEdge{From: e.From, To: e.To, After: e.After})
	}
	answer.Answer = &wirepb.ReadResponse_Graph{Graph: out}
	return nil
}

func readWorkers(b *state.Board, q *wirepb.WorkersQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	found, refused := insight.WorkersOf(b, q.Pattern, q.WindowMs, q.Limit, time.Now().UnixMilli())
	if refused != nil {
		return refused
	}
	out := &wirepb.WorkersAnswer{Total: found.Total, FromWallMs: found.FromMs, NowWallMs: found.NowMs, RetryWaits: retryWaits(b, q.Pattern)}
	processes := insight.ProcessesOf(b, q.Pattern)
	for _, w := range found.Rows {
		row := &wirepb.WorkerRow{Name: w.Name, Held: w.Held, Waiting: w.Waiting, Done: w.Done, Failed: w.Failed,
			PerSecond: w.PerSecond, LastSeenWallMs: w.LastSeenWallMs, Processes: processRows(processes[w.Name])}
		if e := w.LastError; e != nil {
			row.LastErrorKey, row.LastErrorWallMs, row.LastError = e.Key, e.WallMs, preview(e.Preview)
			row.LastError.Gone = e.Text == ""
		}
		out.Workers = append(out.Workers, row)
	}
	if q.Unserved {
		var groups []*insight.Unserved
		groups, out.UnservedUnlisted = insight.UnservedOf(b, q.Pattern, found.NowMs)
		for _, g := range groups {
			out.Unserved = append(out.Unserved, &wirepb.Unserved{Pattern: g.Pattern, Assignee: g.Assignee, Items: g.Items, FirstKey: g.FirstKey})
		}
	}
	answer.Answer = &wirepb.ReadResponse_Workers{Workers: out}
	return nil
}

func readActivity(b *state.Board, q *wirepb.ActivityQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	found, refused := insight.ActivityOf(b, q.Pattern, q.WindowMs, q.Points, time.Now().UnixMilli())
	if refused != nil {
		return refused
	}
	out := &wirepb.ActivityAnswer{FromWallMs: found.FromMs, NowWallMs: found.NowMs, StepMs: found.StepMs, Truncated: found.Truncated}
	for _, p := range found.Points {
		out.Points = append(out.Points, &wirepb.ActivityPoint{WallMs: p.WallMs, SpanMs: p.SpanMs, Posted: p.Posted, Done: p.Done,
			Failed: p.Failed, Parked: p.Parked, Cancelled: p.Cancelled, Waiting: p.Waiting, Held: p.Held})
	}
	answer.Answer = &wirepb.ReadResponse_Activity{Activity: out}
	return nil
}

// forecastPatterns returns the query's patterns, with "**" in place of a missing or empty one. The check of the caller's
// credential and the read both use it, so they agree on that default.
func forecastPatterns(q *wirepb.ForecastQuery) []string {
	patterns := make([]string, max(1, len(q.Patterns)))
	copy(patterns, q.Patterns)
	for i := range patterns {
		patterns[i] = cmp.Or(patterns[i], "**")
	}
	return patterns
}

func readForecast(b *state.Board, q *wirepb.ForecastQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	found, refused := insight.Forecasts(b, forecastPatterns(q), time.Now().UnixMilli())
	if refused != nil {
		return refused
	}
	out := &wirepb.ForecastAnswer{}
	for _, f := range found {
		out.Queues = append(out.Queues, &wirepb.Forecast{Pattern: f.Pattern, Left: f.Left, PerSecond: f.PerSecond, TimeLeftMs: f.TimeLeftMs,
			Unknown: f.Unknown, Partly: f.Partly, Rule: f.Rule, HeldBack: f.HeldBack, Open: f.Open})
	}
	answer.Answer = &wirepb.ReadResponse_Forecast{Forecast: out}
	return nil
}
