package jsonform

import (
	"fmt"

	boardpb "raftboard/fsm/pb"
)

// AddMark adds what a reader must know of a record.
func AddMark(o *Object, m *boardpb.Mark) {
	if m.GetInvalidation() != nil {
		o.Add("invalidated", invalidationObject(m.GetInvalidation()))
	}
	if len(m.GetRestsOn()) > 0 {
		o.Add("rests_on_invalidated", m.GetRestsOn())
	}
	o.AddSet("rests_on_more", m.GetMore())
	o.AddSet("rests_on_unknown", MarkWord(m) == SourcesUnknown)
}

func invalidationObject(v *boardpb.Invalidation) Object {
	o := Obj("by", v.GetAuthor())
	o.AddSet("acting_for", v.GetActingFor())
	o.Add("time", Time(v.GetWallMs()))
	o.Add("rev", v.GetRev())
	o.AddSet("reason", v.GetReason())
	return o
}

// SourcesUnknown is said of a record whose citations cannot be followed to their end.
const SourcesUnknown = "validity of its sources not known"

// MarkWord describes a mark in a few words.
func MarkWord(m *boardpb.Mark) string {
	switch {
	case m.GetInvalidation() != nil:
		return "invalidated"
	case len(m.GetRestsOn()) > 0:
		return "rests on invalidated"
	case m.GetMore():
		return SourcesUnknown
	}
	return ""
}

// MarksByRef makes a page's marks ready to look up.
func MarksByRef(marks []*boardpb.Mark) map[string]*boardpb.Mark {
	out := make(map[string]*boardpb.Mark, len(marks))
	for _, m := range marks {
		out[m.GetRef()] = m
	}
	return out
}

// MarkOf finds the mark of one version.
func MarkOf(marks map[string]*boardpb.Mark, e *boardpb.Entry) *boardpb.Mark {
	return marks[fmt.Sprintf("kv:%s@%d", e.GetKey(), e.GetVersion())]
}
