package jsonform

import (
	"strings"

	"raftboard/client/queuetext"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// Readers lists who was shown a record.
func Readers(rev uint64, w *wirepb.WhoReadAnswer) Object {
	o := Obj("rev", rev, "ref", w.GetRef(), "readers", Each(w.GetReaders(), readerObject))
	o.AddSet("forgotten", w.GetForgotten())
	o.AddSet("dropped", w.GetDropped())
	return o
}

func readerObject(row *wirepb.ReaderRow) Object {
	r := row.GetReader()
	o := Obj("principal", r.GetPrincipal())
	o.AddSet("loop", r.GetLoop())
	o.Add("lowest_version", r.GetLowestVersion())
	o.Add("highest_version", r.GetHighestVersion())
	o.Add("reads", r.GetCount())
	o.Add("time", Time(r.GetWallMs()))
	o.AddSet("perhaps", row.GetPerhaps())
	return o
}

// Trace shows what a record cites, what cites it, and who read it.
func Trace(rev uint64, t *wirepb.TraceAnswer) Object {
	const withValue = false
	self := Entry(t.GetEntry(), withValue)
	AddMark(&self, t.GetMark())
	o := Obj("rev", rev, "record", self, "rows", Each(t.GetRows(), traceRow), "readers", Each(t.GetReaders(), readerObject))
	o.AddSet("next", t.GetNext())
	o.AddSet("truncated", t.GetTruncated())
	return o
}

func traceRow(row *wirepb.TraceRow) Object {
	o := Obj("ref", row.GetRef(), "cites_it", row.GetCitesIt(), "distance", row.GetDistance())
	switch e := row.GetEntry(); {
	// A phase or a lease never has an entry, so a missing entry does not mean that it is gone.
	case strings.HasPrefix(row.GetRef(), "phase:"), strings.HasPrefix(row.GetRef(), "lease:"):
	case e == nil:
		o.Add("gone", true)
	default:
		o.Add("author", e.GetAuthor())
		o.Add("time", Time(e.GetWallMs()))
		o.Add("rev", e.GetRev())
		o.AddSet("source", e.GetSource())
	}
	if row.GetInvalidation() != nil {
		o.Add("invalidated", invalidationObject(row.GetInvalidation()))
	}
	return o
}

// Why explains the state of a key or a phase.
// commandOf returns the command to suggest for a row.
func Why(rev uint64, key string, answer *wirepb.WhyAnswer, commandOf func(*wirepb.WhyRow) string) Object {
	o := Obj("rev", rev, "key", key, "rows", Each(answer.GetRows(), func(r *wirepb.WhyRow) Object { return whyRow(r, commandOf(r)) }))
	o.AddSet("running", attempt(answer.GetRunning()))
	addSums(&o, answer)
	o.AddSet("landings", Each(answer.GetLandings(), func(l *wirepb.Landing) Object {
		row := landing(l)
		row.AddSet("sent_back", queuetext.Superseded(l, answer))
		return row
	}))
	return o
}

func whyRow(r *wirepb.WhyRow, command string) Object {
	o := Obj("what", r.GetWhat(), "who", r.GetWho(), "about", r.GetAbout(), "since", Time(r.GetSinceWallMs()))
	o.AddSet("ends_in_ms", r.GetEndsInMs())
	o.AddSet("command", command)
	o.AddSet("route", hint.HTTP(hint.Behind(r.GetCommand(), r.GetCommandWording())))
	return o
}
