package jsonform

import (
	"fmt"
	"strings"

	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
)

// AddMark adds a record's mark, which warns that the record was invalidated, rests on one that was, or is outdated.
func AddMark(o *Object, m *boardpb.Mark) {
	if m.GetInvalidation() != nil {
		o.Add("invalidated", invalidationObject(m.GetInvalidation()))
	}
	if len(m.GetRestsOn()) > 0 {
		o.Add("rests_on_invalidated", m.GetRestsOn())
	}
	o.AddSet("rests_on_more", m.GetMore())
	o.AddSet("rests_on_unknown", MarkWord(m) == SourcesUnknown)
	o.AddSet("outdated", m.GetOutdated())
}

// MarkedEntry is a version with its value and its mark.
func MarkedEntry(e *boardpb.Entry, m *boardpb.Mark) Object {
	o := Entry(e, true)
	AddMark(&o, m)
	return o
}

// markObject is a mark that is listed without its record, so it includes the record's reference. It is nil for nil.
func markObject(m *boardpb.Mark) (o Object) {
	o.AddSet("ref", strings.TrimPrefix(m.GetRef(), "kv:"))
	AddMark(&o, m)
	return o
}

// addInputNotes adds what a job must know about its inputs, both in words and as data.
func addInputNotes(o *Object, notes *boardpb.InputNotes) {
	if notes == nil {
		return
	}
	o.AddSet("input_warnings", marktext.InputWarnings(notes))
	o.AddSet("input_marks", Each(notes.Marks, markObject))
	o.AddSet("more_input_marks", notes.MoreMarks)
	o.AddSet("input_gaps", gapsObject(notes.Gaps))
	o.AddSet("deleted_cause", notes.DeletedCause)
}

// gapsObject counts what an input lacks. It is nil for nil.
func gapsObject(gaps *boardpb.InputGaps) (o Object) {
	o.AddSet("gone", gaps.GetGone())
	o.AddSet("perhaps_gone", gaps.GetPerhapsGone())
	o.AddSet("parked", gaps.GetParked())
	o.AddSet("invalidated", gaps.GetInvalidated())
	o.AddSet("feeders", gaps.GetFeeders())
	o.AddSet("outdated_by", gaps.GetOutdatedBy())
	o.AddSet("doubtful_source", gaps.GetDoubtfulSource())
	return o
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
	case m.GetInvalidation().GetErased():
		return "erased"
	case m.GetInvalidation() != nil:
		return "invalidated"
	case len(m.GetRestsOn()) > 0:
		return "rests on invalidated"
	case m.GetOutdated():
		return marktext.WordOutdated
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
