package transcript

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Meaning is what "^N" means to somebody who was shown a conversation (SPEC TR-34). It is always
// exactly one of seven.
type Meaning uint8

// The first that holds, from the last on, is the answer.
const (
	Shown Meaning = iota
	OutsideWindow
	Digested
	Superseded
	AnEvent
	OtherConversation
	NeverExisted
)

// Citation is the answer: what it means, the digest or the message that took its place, and the
// message itself, or nil.
type Citation struct {
	Meaning Meaning
	By      uint64
	Row     *Row

	Archived bool // its text has left the board
}

// ResolveCitation tells what a citation means to somebody who was shown what the query asks for. It
// answers as Project does.
func ResolveCitation(b *state.Board, q Query, sequence uint64) (Citation, *boardpb.Result) {
	page, r := Project(b, q)
	p := b.Message(sequence)
	if step := b.RemovalOf(sequence); r == nil && step != nil {
		return Citation{Meaning: Digested, By: digestFor(b, step).Message.Sequence, Archived: true}, nil
	}
	if r != nil || p == nil {
		return Citation{Meaning: NeverExisted}, r
	}
	row := rowOf(b, p)
	c := Citation{Row: &row, Archived: p.Archived != nil}
	digest := b.SummaryOf(state.DeskOf(q.Desk), q.Thread, sequence)
	switch {
	case c.Archived && row.SupersededBy == 0:
		c.Meaning, c.By = Digested, digestFor(b, p).Message.Sequence
	case !c.Archived && !belongs(b, p, state.DeskOf(q.Desk), q.Thread):
		c.Meaning = OtherConversation
	case !c.Archived && p.Message.Kind == event:
		c.Meaning = AnEvent
	case row.SupersededBy > 0:
		c.Meaning, c.By = Superseded, row.SupersededBy
	case slices.ContainsFunc(page.Rows, func(r Row) bool { return r.Posted.Message.Sequence == sequence }):
		c.Meaning = Shown
	case digest != nil && !digest.Erased:
		c.Meaning, c.By = Digested, digest.Message.Sequence
	default:
		c.Meaning = OutsideWindow
	}
	return c, nil
}

// belongs tells whether a message is of a conversation. What lies deeper in a thread is not of the
// channel.
func belongs(b *state.Board, p *boardpb.Posted, desk string, thread uint64) bool {
	m := p.Message
	switch {
	case m.Desk != desk:
		return false
	case m.Kind == summary:
		return p.Digest.Thread == thread
	case thread > 0:
		return m.Sequence == thread || m.Parent == thread
	case m.Kind == event || m.Parent == 0:
		return true
	}
	return m.Nth == 1 && b.Message(m.Parent).GetMessage().GetParent() == 0
}
