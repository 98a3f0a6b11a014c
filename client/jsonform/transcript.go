package jsonform

import (
	"encoding/hex"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Conversation is the newest messages of a desk or a thread.
func Conversation(rev uint64, got *wirepb.ProjectAnswer) Object {
	o := Obj("rev", rev, "messages", Each(got.GetRows(), message),
		"truncation", EnumWord(got.GetTruncation().String(), "TRUNCATION_"), "oldest_included", got.GetOldestIncluded())
	o.AddSet("token", got.GetToken())
	o.AddSet("text", got.GetText())
	return o
}

// message is one message. Its parent is null if it answers none.
func message(row *wirepb.ProjectRow) Object {
	m := row.GetMessage()
	var parent any
	if m.GetParent() > 0 {
		parent = m.GetParent()
	}
	author := Obj("kind", EnumWord(m.GetAuthor().GetKind().String(), "AUTHOR_KIND_"), "id", m.GetAuthor().GetId())
	author.AddSet("label", m.GetAuthor().GetLabel())
	o := Obj("sequence", m.GetSequence(), "parent", parent, "author", author, "content", m.GetContent(), "desk", m.GetDesk(),
		"kind", EnumWord(m.GetKind().String(), "MESSAGE_KIND_"), "time", Time(m.GetWallMs()), "rev", m.GetRev(), "replies", row.GetReplies())
	o.AddSet("superseded_by", row.GetSupersededBy())
	o.AddSet("archived_by", row.GetArchivedBy())
	o.AddSet("cites", m.GetCites())
	o.AddSet("acting_for", m.GetActingFor())
	o.AddSet("execution", m.GetExecution())
	AddMark(&o, row.GetMark())
	if d := row.GetDigest(); d != nil {
		digest := Obj("from", d.GetFrom(), "through", d.GetThrough(), "rows", d.GetRows(), "generation", d.GetGeneration(),
			"evidence", append([]uint64{}, d.GetEvidence()...), "pinned", append([]uint64{}, d.GetPinned()...), "produced_by", d.GetProducedBy())
		digest.AddSet("evidence_omitted", d.GetEvidenceOmitted())
		o.Add("digest", digest)
	}
	if s := row.GetSidecar(); s != nil {
		o.Add("sidecar", sidecarObject(s))
	}
	return o
}

func sidecarObject(s *boardpb.Sidecar) Object {
	traces, mentions, parts := []Object{}, []Object{}, []Raw{}
	for _, t := range s.GetTraces() {
		traces = append(traces, traceObject(t))
	}
	for _, m := range s.GetMentions() {
		o := Obj("offset", m.GetOffset(), "text", m.GetText())
		o.AddSet("name", m.GetName())
		o.AddSet("desk", m.GetDesk())
		o.AddSet("quiet", m.GetQuiet())
		mentions = append(mentions, o)
	}
	for _, p := range s.GetParts() {
		parts = append(parts, p)
	}
	o := Obj("traces", traces, "mentions", mentions, "parts", parts)
	o.AddSet("sidecar_discarded", s.GetDiscarded())
	return o
}

func traceObject(t *boardpb.Trace) Object {
	o := Obj("offset", t.GetOffset(), "kind", EnumWord(t.GetKind().String(), "TRACE_KIND_"))
	o.AddSet("topic", t.GetTopic())
	o.AddSet("target", t.GetTarget())
	o.AddSet("cites", t.GetCites())
	o.AddSet("text", t.GetText())
	return o
}

// Answering makes a post the answer to an earlier message, or with 0 to none.
func Answering(o *boardpb.Post, to uint64) *boardpb.Post {
	o.Under = &boardpb.Post_NoParent{NoParent: true}
	if to > 0 {
		o.Under = &boardpb.Post_Parent{Parent: to}
	}
	return o
}

// Threads is a page of the threads that were answered last.
func Threads(rev uint64, page *wirepb.ThreadsAnswer) Object {
	o := Obj("rev", rev, "threads", Each(page.GetThreads(), threadObject))
	o.AddSet("next", page.GetNext())
	return o
}

func threadObject(t *wirepb.ThreadRow) Object {
	o := Obj("root", t.GetRoot(), "author", t.GetAuthor(), "opening", t.GetOpening(), "replies", t.GetReplies(),
		"latest", t.GetLatest(), "latest_author", t.GetLatestAuthor(), "latest_time", Time(t.GetLatestWallMs()))
	AddMark(&o, t.GetMark())
	return o
}

// Delta is the messages that the caller has not accepted yet.
func Delta(rev uint64, got *wirepb.DeltaAnswer) Object {
	o := Obj("rev", rev, "messages", Each(got.GetRows(), message), "token", got.GetToken(), "more", got.GetMore())
	o.AddSet("text", got.GetText())
	return o
}

// Watermarks says how far the caller has read each conversation.
func Watermarks(rev uint64, all []*boardpb.Watermark) Object {
	return Obj("rev", rev, "state", Raw(client.FormatWatermarks(all)))
}

// DigestPlan names the messages that the next digest should cover.
func DigestPlan(rev uint64, plan *wirepb.PlanAnswer) Object {
	o := Obj("rev", rev, "due", plan.GetDue(), "from", plan.GetFrom(), "through", plan.GetThrough(),
		"rows", plan.GetRows(), "hash", hex.EncodeToString(plan.GetSourceHash()))
	o.AddSet("text", plan.GetText())
	return o
}

// Citation says what a cited message means to the reader of a conversation.
func Citation(rev uint64, got *wirepb.CitationAnswer) Object {
	o := Obj("rev", rev, "meaning", EnumWord(got.GetMeaning().String(), "MEANING_"))
	o.AddSet("by", got.GetBy())
	o.AddSet("archived", got.GetArchived())
	if kind := got.GetKind(); kind != boardpb.MessageKind_MESSAGE_KIND_UNSPECIFIED {
		o.Add("kind", EnumWord(kind.String(), "MESSAGE_KIND_"))
	}
	if row := got.GetRow(); row != nil {
		o.Add("message", message(row))
	}
	return o
}

// ArchivedMessage is one line of an archive.
func ArchivedMessage(row *wirepb.ProjectRow, digest uint64) Object {
	o := message(row)
	o.AddSet("loop", row.Message.Loop)
	o.Add("archived_by", digest)
	return o
}
