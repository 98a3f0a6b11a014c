package jsonform

import (
	"math"
	"strings"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Hits is the answer to a ranked search.
func Hits(rev uint64, found *wirepb.FindAnswer) Object {
	o := Obj("rev", rev, "hits", Each(found.GetHits(), Hit), "total", found.GetTotal(), "searched", found.GetSearched(),
		"left_out", append([]string{}, found.GetLeftOut()...))
	o.AddSet("unmatched", found.GetUnmatched())
	return o
}

// Hit is one record that a search found.
func Hit(h *wirepb.Hit) Object {
	o := Obj("ref", h.Ref, "kind", h.Kind, "key", h.Key, "author", h.Author, "time", Time(h.WallMs), "score", math.Round(h.Score*1e6)/1e6,
		"snippet", h.Snippet, "bytes", h.Bytes)
	o.AddSet("truncated", h.Truncated)
	o.AddSet("summary", h.Summary)
	o.AddSet("source", h.Source)
	o.AddSet("superseded", h.Superseded)
	AddMark(&o, h.Mark)
	return o
}

// HitWord says in a few words why not to rely on a hit, or is empty.
func HitWord(h *wirepb.Hit) string {
	if h.Superseded && h.Mark.GetInvalidation() == nil {
		return "superseded"
	}
	return MarkWord(h.Mark)
}

// Triggers lists the triggers of a board.
func Triggers(rev uint64, rows []*wirepb.TriggerRow) Object {
	return Obj("rev", rev, "triggers", Each(rows, Trigger))
}

// Trigger is one trigger or schedule.
func Trigger(row *wirepb.TriggerRow) Object {
	t := row.GetTrigger()
	o := Obj("name", t.GetName(), "on", t.GetOn(), "event", t.GetEvent().Word(), "post", t.GetPost(), "items", t.GetPost()+"*",
		"max_depth", t.GetMaxDepth(), "author", t.GetAuthor(), "time", Time(t.GetWallMs()), "posted", t.GetPosted(), "waiting", row.GetWaiting())
	o.AddSet("existing", t.GetExisting())
	o.AddSet("catching_up", t.GetCatchingUp())
	o.AddSet("removed", row.GetRemoved())
	o.AddSet("stalled_for_ms", t.GetStalledForMs())
	if s := t.GetStall(); s.GetCause() != "" {
		o = append(o, Obj("cause", s.Cause, "reason", s.Reason, "stalled_since", Time(s.SinceWallMs))...)
	}
	o.addSchedule(row)
	o.AddSet("warning", row.GetWarning())
	return o
}

// TriggerChanged answers the adding or removing of a trigger.
func TriggerChanged(name string, res *boardpb.Result) Object {
	o := Obj("outcome", "ok", "rev", res.GetRev(), "name", name, "items", res.GetKey(), "changed", res.GetTally() == nil || res.Tally.Changed > 0)
	o.AddSet("replayed", res.GetReplayed())
	return o
}

// TriggerEvent reads the name of an event. It returns 0 for any other word.
func TriggerEvent(word string) boardpb.TriggerEvent {
	return boardpb.TriggerEvent(boardpb.TriggerEvent_value["TRIGGER_EVENT_"+strings.ToUpper(word)])
}
