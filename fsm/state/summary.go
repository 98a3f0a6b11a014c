package state

import (
	"crypto/sha256"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// The summaries of a conversation that no wider one replaces, by where they begin. They do not
// overlap: a wider one takes up those that it meets.
func summaryOrder(desk string, thread uint64) string {
	return summaryPrefix + desk + "\x00" + revKey(thread, "")
}

const summaryPrefix = "g"

func (b *board) followSummary(p *boardpb.Posted) {
	d := p.Digest
	if d == nil {
		return
	}
	order := summaryOrder(p.Message.Desk, d.Thread)
	for _, n := range d.Replaces {
		b.said.Delete(order + revKey(b.message(n).GetDigest().GetFrom(), revKey(n, "")))
	}
	b.said.Insert(order + revKey(d.From, revKey(p.Message.Sequence, "")))
}

// summaries calls each for those of a conversation that begin at a message or before it, the last
// first, until it answers false.
func summaries(said *stringSet, desk string, thread, upTo uint64, each func(n uint64) bool) {
	order := summaryOrder(desk, thread)
	said.Descend(order+revKey(upTo, revKey(1<<64-1, "")), func(at string) bool {
		numbers, is := strings.CutPrefix(at, order)
		if !is {
			return false
		}
		_, sequence := splitRevKey(numbers)
		n, _ := splitRevKey(sequence)
		return each(n)
	})
}

// Summaries calls each for the widest summaries of a conversation that begin at a message or before
// it, as they were before this Txn, the last first.
func (x *Txn) Summaries(desk string, thread, upTo uint64, each func(p *boardpb.Posted) bool) {
	summaries(&x.b.said, desk, thread, upTo, func(n uint64) bool { return each(x.Message(n)) })
}

// SummaryOf is that of a Board, before this Txn.
func (x *Txn) SummaryOf(desk string, thread, sequence uint64) (found *boardpb.Posted) {
	x.Summaries(desk, thread, sequence, func(p *boardpb.Posted) bool {
		if sequence <= p.Digest.Through {
			found = p
		}
		return false
	})
	return found
}

// SummariesFrom calls each for the widest summaries of all conversations, by desk, thread and range. It
// starts at a given summary or the one that replaced it, or with nil at the first.
func (b *Board) SummariesFrom(start *boardpb.Posted, each func(p *boardpb.Posted) bool) {
	if treesOf(b).said == nil {
		return
	}
	from := summaryPrefix
	if d := start.GetDigest(); d != nil {
		widest := b.SummaryOf(start.Message.Desk, d.Thread, d.From)
		from = placeIn(summaryOrder(start.Message.Desk, d.Thread), widest.GetDigest().GetFrom())
	}
	treesOf(b).said.Ascend(from, func(at string) bool {
		if !strings.HasPrefix(at, summaryPrefix) {
			return false
		}
		n, _ := splitRevKey(at[len(at)-8:])
		p := b.Message(n)
		return p == nil || each(p)
	})
}

// SummaryOf is the widest summary that stands for a message of a conversation, or nil. The last one
// of all stands for what is below the highest number.
func (b *Board) SummaryOf(desk string, thread, sequence uint64) (found *boardpb.Posted) {
	if treesOf(b).said == nil {
		return nil
	}
	summaries(treesOf(b).said, desk, thread, sequence, func(n uint64) bool {
		found = b.summaryFor(n, sequence)
		return false
	})
	return found
}

// summaryFor is a summary that stands for a message, or, where the board shows an earlier commit, the
// one that it replaced since.
func (b *Board) summaryFor(n, sequence uint64) *boardpb.Posted {
	p, _ := messageTable.in(b.published).get(revKey(n, ""), b.at)
	if p == nil || sequence < p.Digest.GetFrom() || sequence > p.Digest.GetThrough() {
		return nil
	}
	if b.Message(n) != nil {
		return p
	}
	for _, older := range p.Digest.Replaces {
		if found := b.summaryFor(older, sequence); found != nil {
			return found
		}
	}
	return nil
}

// LastSummary is the summary of the newest part of a conversation, or nil.
func (b *Board) LastSummary(desk string, thread uint64) (last *boardpb.Posted) {
	if treesOf(b).said != nil {
		summaries(treesOf(b).said, desk, thread, 1<<64-1, func(n uint64) bool {
			last = b.Message(n)
			return false
		})
	}
	return last
}

// Source is the hash of what a summary is made from, message by message (SPEC TR-30).
type Source struct {
	e    encoder
	hash []byte
}

// Add takes up a message, or a summary in the place of those that it stands for.
func (s *Source) Add(p *boardpb.Posted) {
	s.e.start('S', "")
	s.e.bytes(s.hash)
	s.e.u64(p.Message.Sequence)
	s.e.str(p.Message.Author.GetId())
	s.e.str(p.Message.Content)
	s.e.bytes(p.Digest.GetSourceHash())
	sum := sha256.Sum256(s.e.b)
	s.hash = sum[:16]
}

// Hash is that of all that was added.
func (s *Source) Hash() []byte { return s.hash }
