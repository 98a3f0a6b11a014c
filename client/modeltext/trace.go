package modeltext

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/fence"
	wirepb "raftboard/transport/pb"
)

// namedSources is how many invalidated sources a mark names.
const namedSources = 4

// Ref spells a stored ref as the tools show it.
func Ref(stored string) string { return strings.TrimPrefix(stored, "kv:") }

// Mark returns the warning that follows the ref of a record which is or may be wrong, or "". The warning may hold an agent's
// reason, so the caller must quote it.
func Mark(m *boardpb.Mark) string {
	switch {
	case m.GetInvalidation() != nil:
		return " [invalidated by " + m.Invalidation.Author + labelled("reason", fence.Line(m.Invalidation.Reason)) + "]"
	case len(m.GetRestsOn()) > 0:
		var refs []string
		for _, ref := range m.RestsOn[:min(len(m.RestsOn), namedSources)] {
			refs = append(refs, Ref(ref))
		}
		if m.More || len(refs) < len(m.RestsOn) {
			refs = append(refs, "…")
		}
		return " [rests on invalidated " + strings.Join(refs, ", ") + "]"
	case m.GetOutdated():
		return " [outdated]"
	case m.GetMore():
		return " [validity of its sources not known]"
	}
	return ""
}

// Trace words what a record rests on and what rests on it. skipped is how many rows the earlier
// pages had.
func Trace(trace *wirepb.TraceAnswer, skipped int) string {
	ref := trace.GetEntry().GetKey()
	if !strings.HasPrefix(ref, "msg:") {
		ref += fmt.Sprint("@", trace.GetEntry().GetVersion())
	}
	return Shrink(len(trace.GetRows()), 1, func(shown int) string {
		rows := []string{describeTraced(ref, trace.GetEntry(), trace.GetMark())}
		for _, row := range trace.GetRows()[:shown] {
			relation := "- cites "
			if row.CitesIt {
				relation = "- is cited by "
			}
			if row.Distance > 1 {
				relation += fmt.Sprintf("(in %d steps) ", row.Distance)
			}
			rows = append(rows, relation+describeTraced(Ref(row.Ref), row.Entry, &boardpb.Mark{Invalidation: row.Invalidation}))
		}
		text := Fence(strings.Join(rows, "\n"))
		switch {
		case shown < len(trace.GetRows()) || trace.GetNext() > 0:
			text += fmt.Sprintf("\nFor more, call bb_read with key %s, trace true, from_line %d", ref, skipped+shown+1)
		case trace.GetTruncated():
			text += "\nMore is connected than one trace can follow. To go further, call bb_read with trace on the last of these."
		case shown+skipped == 0:
			text += "\n" + ref + " cites nothing, and nothing cites it."
		}
		return text
	})
}

// describeTraced words one record. e is nil for what is no entry, such as a grant, and for an entry
// that is gone.
func describeTraced(ref string, e *boardpb.Entry, mark *boardpb.Mark) string {
	if e != nil {
		ref += " by " + e.Author
	}
	return fence.Line(ref + Mark(mark) + labelled("source", e.GetSource()) + labelled("summary", e.GetSummary()))
}
