package jsonform

import (
	"math"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Preview is a part of a value or of an error, or nil.
func Preview(p *wirepb.Preview) Object {
	if p == nil {
		return nil
	}
	o := Obj("text", p.Text, "bytes", p.Bytes)
	o.AddSet("truncated", p.Truncated)
	o.AddSet("ref", p.Ref)
	o.AddSet("gone", p.Gone)
	o.AddSet("withheld", p.Withheld)
	AddMark(&o, p.Mark)
	return o
}

// Failures is the failed items of a pattern, grouped by reason.
func Failures(rev uint64, a *wirepb.FailuresAnswer, group func(*wirepb.FailureGroup) Object) Object {
	return Obj("rev", rev, "total", a.GetTotal(), "parked", a.GetParked(), "others", a.GetOthers(), "groups", Each(a.GetGroups(), group))
}

// FailureGroup is one group of items that have failed for the same reason.
func FailureGroup(g *wirepb.FailureGroup) Object {
	o := Obj("id", g.Id, "reason", g.Reason, "count", g.Count, "parked", g.Parked,
		"example", Obj("key", g.ExampleKey, "reason", g.ExampleReason))
	o.AddSet("time", Time(g.NewestWallMs))
	return o
}

// Graph is the prerequisites and dependents of an item.
func Graph(rev uint64, a *wirepb.GraphAnswer) Object {
	return Obj("rev", rev, "nodes", Each(a.GetNodes(), graphNode), "edges", Each(a.GetEdges(), func(e *wirepb.GraphEdge) Object {
		kind := "needs"
		if e.After {
			kind = "after"
		}
		return Obj("from", e.From, "to", e.To, "kind", kind)
	}))
}

func graphNode(n *wirepb.GraphNode) Object {
	o := Obj("key", n.Key, "level", int(n.Level))
	switch {
	case n.Counts != nil:
		o.Add("counts", Counts(n.Counts))
	case n.Status == boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED:
		o.Add("status", "removed")
	default:
		o.Add("status", n.Status.Word())
	}
	o.AddSet("standing", n.Standing)
	o.AddSet("incomplete", n.Incomplete)
	o.AddSet("more_prerequisites", n.MorePrerequisites)
	o.AddSet("more_dependents", n.MoreDependents)
	return o
}

// Workers is who works on the items of a pattern.
func Workers(rev uint64, a *wirepb.WorkersAnswer) Object {
	answer := Obj("rev", rev, "from", Time(a.GetFromWallMs()), "time", Time(a.GetNowWallMs()), "total", a.GetTotal(),
		"workers", Each(a.GetWorkers(), func(w *wirepb.WorkerRow) Object {
			o := Obj("name", w.Name, "held", w.Held, "waiting", w.Waiting, "done", w.Done, "failed", w.Failed, "per_second", roundRate(w.PerSecond))
			o.AddSet("last_seen", Time(w.LastSeenWallMs))
			if w.LastError != nil {
				o.Add("last_error", append(Obj("key", w.LastErrorKey, "time", Time(w.LastErrorWallMs)), Preview(w.LastError)...))
			}
			o.AddSet("processes", Each(w.Processes, processRow))
			return o
		}))
	answer.AddSet("unserved", Each(a.GetUnserved(), func(u *wirepb.Unserved) Object {
		o := Obj("pattern", u.Pattern, "items", u.Items, "first_key", u.FirstKey)
		o.AddSet("for", u.Assignee)
		return o
	}))
	answer.AddSet("unserved_unlisted", a.GetUnservedUnlisted())
	return answer
}

// Activity is a time series of what happened to items.
func Activity(rev uint64, a *wirepb.ActivityAnswer) Object {
	return Obj("rev", rev, "from", Time(a.GetFromWallMs()), "time", Time(a.GetNowWallMs()), "step_ms", a.GetStepMs(), "truncated", a.GetTruncated(),
		"points", Each(a.GetPoints(), func(p *wirepb.ActivityPoint) Object {
			return Obj("time", Time(p.WallMs), "span_ms", p.SpanMs, "posted", p.Posted, "done", p.Done, "failed", p.Failed,
				"parked", p.Parked, "cancelled", p.Cancelled, "waiting", p.Waiting, "held", p.Held)
		}))
}

// Forecast is the time that is left for some queues.
func Forecast(rev uint64, a *wirepb.ForecastAnswer) Object {
	return Obj("rev", rev, "queues", Each(a.GetQueues(), func(f *wirepb.Forecast) Object {
		o := Obj("pattern", f.Pattern, "left", f.Left, "per_second", roundRate(f.PerSecond))
		o.AddSet("time_left_ms", f.TimeLeftMs)
		o.AddSet("unknown", f.Unknown)
		o.AddSet("partly", f.Partly)
		o.AddSet("rule", f.Rule)
		o.AddSet("held_back", f.HeldBack)
		o.AddSet("open", f.Open)
		return o
	}))
}

// roundRate rounds to six decimals, so that a rate of one item a week does not become 0.
func roundRate(perSecond float64) float64 { return math.Round(perSecond*1e6) / 1e6 }
