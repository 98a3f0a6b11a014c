package query

import (
	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/transcript"
	"raftboard/fsm/view"
	wirepb "raftboard/transport/pb"
)

// This file answers two queries about the transcript: what a cited message number stands for, and which messages the next digest
// (a summary of older messages) should cover.

// citation tells what has become of a cited message. The message itself comes along only if the query sets raw.
func citation(b *state.Board, q *wirepb.CitationQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	found, refused := transcript.ResolveCitation(b, transcript.Query{Desk: q.Desk, Thread: q.Thread, Before: q.Before, Window: q.Window}, q.Sequence)
	if refused != nil {
		return refused
	}
	out := &wirepb.CitationAnswer{Meaning: meaning(found.Meaning), By: found.By, Archived: found.Archived}
	if found.Row != nil {
		out.Kind = found.Row.Posted.Message.Kind
		if q.Raw {
			out.Row = projected(*found.Row)
		}
	}
	answer.Answer = &wirepb.ReadResponse_Citation{Citation: out}
	return nil
}

func meaning(m transcript.Meaning) wirepb.Meaning {
	switch m {
	case transcript.Shown:
		return wirepb.Meaning_MEANING_MESSAGE
	case transcript.OutsideWindow:
		return wirepb.Meaning_MEANING_OUTSIDE_WINDOW
	case transcript.Digested:
		return wirepb.Meaning_MEANING_DIGESTED
	case transcript.Superseded:
		return wirepb.Meaning_MEANING_SUPERSEDED
	case transcript.AnEvent:
		return wirepb.Meaning_MEANING_EVENT
	case transcript.OtherConversation:
		return wirepb.Meaning_MEANING_OTHER_CONVERSATION
	}
	return wirepb.Meaning_MEANING_NEVER_EXISTED
}

func digestPlan(b *state.Board, q *wirepb.PlanQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	plan, refused := transcript.PlanDigest(b, q.Desk, q.Thread, q.FoldAfter, q.FoldChars)
	if refused != nil {
		return refused
	}
	out := &wirepb.PlanAnswer{Due: plan.Due, Rows: uint64(len(plan.Rows)), SourceHash: plan.Source}
	for _, row := range plan.Rows {
		out.Messages = append(out.Messages, row.Posted.Message.Sequence)
	}
	if len(out.Messages) > 0 {
		out.From, out.Through = out.Messages[0], out.Messages[len(out.Messages)-1]
	}
	if q.Text {
		if out.Text, refused = view.Said(b, sayings(plan.Rows), false, q.Nonce); refused != nil {
			return board.Explain(refused)
		}
	}
	answer.Answer = &wirepb.ReadResponse_Plan{Plan: out}
	return nil
}
