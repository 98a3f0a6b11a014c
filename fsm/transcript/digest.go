package transcript

import (
	"bytes"
	"fmt"
	"slices"
	"unicode/utf8"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

const (
	summary = boardpb.MessageKind_MESSAGE_KIND_SUMMARY

	keepLive      = 30  // the newest messages of a conversation are never digested
	digestMost    = 256 // messages and smaller digests that one takes up
	evidenceMost  = 512 // messages with evidence that one names
	stepMost      = 60  // messages that a plan proposes
	foldAfter     = 20
	foldChars     = 400_000
	digestProduct = "digest" // the part of the system that digests are from
)

// material is what a digest is made from: messages, and smaller digests in the place of theirs.
type material struct {
	source   state.Source
	taken    int
	rows     uint64
	last     uint64 // where the digest taken last ends
	evidence []uint64
	replaces []uint64
	height   uint64 // generation of the highest of those
	omitted  uint64 // messages with evidence that those digests do not name
	bytes    uint64 // of the messages that no digest covered before
}

// take adds a message, or the digest that stands for it.
func (m *material) take(p, digest *boardpb.Posted) {
	n := p.Message.Sequence
	switch {
	case n <= m.last || p.Message.Kind != chat:
		return
	case digest != nil:
		d := digest.Digest
		m.source.Add(digest)
		m.omitted += d.EvidenceOmitted
		m.rows, m.last, m.height = m.rows+d.Rows, d.Through, max(m.height, d.Generation)
		m.evidence, m.replaces = append(m.evidence, d.Evidence...), append(m.replaces, digest.Message.Sequence)
	default:
		m.source.Add(p)
		m.rows++
		m.bytes += state.MessageBytes(p)
		if slices.ContainsFunc(p.Sidecar.GetTraces(), func(t *boardpb.Trace) bool { return t.Kind == evidence }) {
			m.evidence = append(m.evidence, n)
		}
	}
	m.taken++
}

// postDigest adds a summary of a part of a conversation (SPEC TR-31). Nothing of the part changes.
func postDigest(x *state.Txn, o *boardpb.PostDigest) *boardpb.Result {
	desk := state.DeskOf(o.Desk)
	older, r := inTheWay(x, desk, o)
	if r != nil {
		return r
	}
	m, first, last, live := material{}, uint64(0), uint64(0), 0
	x.Since(desk, o.Thread, o.From-1, func(p *boardpb.Posted) bool {
		n := p.Message.Sequence
		switch {
		case p.Message.Kind != chat:
		case n > o.Through:
			live++
		default:
			i := slices.IndexFunc(older, func(d *boardpb.Posted) bool { return d.Digest.From <= n && n <= d.Digest.Through })
			if i < 0 {
				m.take(p, nil)
			} else {
				m.take(p, older[i])
			}
			if first == 0 {
				first = n
			}
			last = n
		}
		return live < keepLive && m.taken <= digestMost
	})
	switch {
	case m.taken > digestMost:
		return refuseDigest("through", fmt.Sprintf("more than %d messages and smaller digests", digestMost))
	case first != o.From || last != o.Through:
		return refuseDigest("from", "it begins and ends with a message of the conversation")
	case live < keepLive:
		return refuseDigest("through", fmt.Sprintf("the newest %d messages stay as they are", keepLive))
	case !bytes.Equal(m.source.Hash(), o.SourceHash):
		return refuseDigest("source_hash", "it was made from something else")
	}
	d := &boardpb.Digest{Thread: o.Thread, From: o.From, Through: o.Through, Rows: m.rows, SourceHash: o.SourceHash, Generation: m.height + 1,
		Evidence: m.evidence[max(0, len(m.evidence)-evidenceMost):], Pinned: o.Pinned, Replaces: m.replaces, ProducedBy: board.Caller(x)}
	if !digestsDropEvidenceSilently(x) {
		d.EvidenceOmitted = m.omitted + uint64(len(m.evidence)-len(d.Evidence))
	}
	said := &boardpb.Posted{Digest: d, Message: &boardpb.Message{Desk: desk, Kind: summary, Content: o.Text,
		Author: &boardpb.Author{Kind: boardpb.AuthorKind_AUTHOR_KIND_SYSTEM, Id: digestProduct}}}
	key := state.MessageKey(x.NextSequence())
	if r := board.RoomForDigest(x, key, state.MessageBytes(said), m.bytes); r != nil {
		return r
	}
	x.PutMessage(said)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_DIGEST, Surface: boardpb.Surface_SURFACE_TRANSCRIPT, Key: key, Reason: desk})
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key, Version: said.Message.Sequence}
}

func refuseDigest(field, why string) *boardpb.Result {
	return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: field, Message: field + ": " + why}, hint.New("ask for the plan again: {transcript-digest}"))
}

// inTheWay are the digests that a wider one replaces. One that it would hide in part, or that is as
// wide, refuses it.
func inTheWay(x *state.Txn, desk string, o *boardpb.PostDigest) (older []*boardpb.Posted, r *boardpb.Result) {
	x.Summaries(desk, o.Thread, o.Through, func(p *boardpb.Posted) bool {
		d := p.Digest
		if d.Through < o.From || len(older) > digestMost {
			return false
		}
		if d.From < o.From || d.Through > o.Through || d.From == o.From && d.Through == o.Through {
			r = &boardpb.Result{Code: boardpb.Code_CODE_DIGEST_REGRESSED, Key: state.MessageKey(p.Message.Sequence), Got: d.From, Limit: d.Through}
			return false
		}
		older = append(older, p)
		return true
	})
	return older, r
}

// Plan is the part of a conversation that is due for a digest.
type Plan struct {
	Due    bool
	Rows   []Row // the oldest that no digest has, behind the newest 30
	Source []byte
}

// PlanDigest tells whether a digest is due, and what it would be made from (SPEC TR-32). after and
// chars nil are 20 messages and 400,000 characters; 0 is no reason.
func PlanDigest(b *state.Board, desk string, thread uint64, after, chars *uint64) (plan Plan, r *boardpb.Result) {
	if r := board.CheckDesk(desk); r != nil {
		return plan, r
	}
	desk = state.DeskOf(desk)
	most, large := uint64(foldAfter), uint64(foldChars)
	if after != nil {
		most = *after
	}
	if chars != nil {
		large = *chars
	}
	var rows []*boardpb.Posted
	size := uint64(0)
	b.Since(desk, thread, b.LastSummary(desk, thread).GetDigest().GetThrough(), func(p *boardpb.Posted) bool {
		if p.Message.Kind != chat {
			return true
		}
		rows = append(rows, p)
		old := len(rows) - keepLive
		if old > 0 {
			size += uint64(utf8.RuneCountInString(rows[old-1].Message.Content))
			plan.Due = most > 0 && uint64(old) > most || large > 0 && size > large
		}
		return old < stepMost || !plan.Due && (most > 0 || large > 0)
	})
	rows = rows[:max(0, len(rows)-keepLive)]
	m := material{}
	for _, p := range rows[:min(len(rows), stepMost)] {
		m.take(p, nil)
		plan.Rows = append(plan.Rows, rowOf(b, p))
	}
	plan.Source = m.source.Hash()
	return plan, nil
}

// digested puts the widest digest in the place of the rows that it stands for (SPEC TR-33). An erased digest says
// nothing of them, so they show again.
func digested(b *state.Board, desk string, thread uint64, rows []Row) (out []Row) {
	through := uint64(0)
	for _, row := range rows {
		n := row.Posted.Message.Sequence
		if n <= through {
			continue
		}
		if p := b.SummaryOf(desk, thread, n); p != nil && !p.Erased {
			row, through = rowOf(b, p), p.Digest.Through
		}
		out = append(out, row)
	}
	return out
}
