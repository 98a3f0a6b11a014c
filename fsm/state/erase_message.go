package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// An erased message keeps its number, its author's name, its place in a thread and what it cites, so that replies, watermarks
// and digests need no change. It loses all that its author wrote, and leaves the inboxes.

// ErasedText stands in the place of an erased message's text, and of an erased phase's name.
const ErasedText = "[erased]"

// messageSource reads the messages of a Txn or a Board, so that an erasure and its preview find the same.
type messageSource struct {
	said    *stringSet
	message func(sequence uint64) *boardpb.Posted
}

func (x *Txn) messageSource() messageSource { return messageSource{&x.b.said, x.Message} }

// messageSourceOf is no method, because no method of a Board may mention a tree (see publishedTrees).
func messageSourceOf(b *Board) messageSource {
	return messageSource{treesOf(b).said, b.Today().Message}
}

// EraseMessage removes the text of a message, and returns how many bytes that frees. It does nothing if archiving has left no
// record of the message.
func (x *Txn) EraseMessage(sequence uint64) (bytes uint64) {
	p := x.Message(sequence)
	if p == nil || p.Erased {
		return 0
	}
	bytes = x.messageSource().textBytes(p)
	x.replaceMessage(p, x.messageSource().erased(p))
	// A retraction that was erased earlier may have kept a topic of this message.
	ascendNumbers(&x.b.said, supersedeOrder(sequence), 0, func(n uint64) bool {
		x.Budget().Spend(limits.KeyWork)
		if by := x.Message(n); by.Erased {
			x.replaceMessage(by, x.messageSource().erased(by))
		}
		return true
	})
	return bytes
}

// MessageTextBytes is what EraseMessage would return.
func (b *Board) MessageTextBytes(sequence uint64) uint64 {
	if p := b.Message(sequence); p != nil && !p.Erased {
		return messageSourceOf(b).textBytes(p)
	}
	return 0
}

func (s messageSource) textBytes(p *boardpb.Posted) uint64 {
	before := MessageBytes(p)
	return before - min(before, MessageBytes(s.erased(p)))
}

func (x *Txn) replaceMessage(old, p *boardpb.Posted) {
	x.Budget().Spend(limits.ChangeWork)
	x.head.liveBytes += MessageBytes(p) - MessageBytes(old)
	const drop = false
	messageTable.put(x, numberKey(p.Message.Sequence), p, drop)
}

// erased is what stays of a message.
func (s messageSource) erased(p *boardpb.Posted) *boardpb.Posted {
	m := proto.CloneOf(p.Message)
	m.Content, m.Author.Label, m.ToItems = "", "", nil
	return &boardpb.Posted{Message: m, Sidecar: s.retractions(p), Digest: p.Digest, Archived: p.Archived, Erased: true}
}

// retractions is the part of a sidecar that outlasts an erasure, or nil. What the message took back must not count again. To
// take back only one topic needs its name, which stays only while a retracted message has that name too.
func (s messageSource) retractions(p *boardpb.Posted) *boardpb.Sidecar {
	var kept []*boardpb.Trace
	for _, trace := range p.Sidecar.GetTraces() {
		if trace.Kind != boardpb.TraceKind_TRACE_KIND_SUPERSEDE {
			continue
		}
		withoutEffect := func(n uint64) bool {
			return !s.said.Contains(placeIn(supersedeOrder(n), p.Message.Sequence))
		}
		retracted := slices.DeleteFunc(slices.Clone(trace.Cites), withoutEffect)
		if len(retracted) == 0 {
			continue
		}
		topic := ErasedText // no trace can have this topic
		if trace.Topic == "" || slices.ContainsFunc(retracted, func(n uint64) bool { return speaksOf(s.message(n), trace.Topic) }) {
			topic = strings.Clone(trace.Topic) // it shares its memory with the content
		}
		// The offset only tells the traces apart. The real one would give away the length of the text before it.
		kept = append(kept, &boardpb.Trace{Offset: uint64(len(kept)), Kind: trace.Kind, Topic: topic, Cites: retracted})
	}
	if kept == nil {
		return nil
	}
	return &boardpb.Sidecar{Traces: kept}
}

func speaksOf(p *boardpb.Posted, topic string) bool {
	return !p.GetErased() && slices.ContainsFunc(p.GetSidecar().GetTraces(), func(t *boardpb.Trace) bool { return t.Topic == topic })
}

// EraseSourceHashes clears the source hash of each digest that was made from a message, because one could test guesses of the
// message's text against it. If it has not finished, the entry's budget is spent, and the next call goes on.
func (x *Txn) EraseSourceHashes(sequence uint64) (finished bool) {
	cleared := 0
	for _, p := range x.messageSource().digestsOf(sequence) {
		if len(p.Digest.SourceHash) == 0 {
			continue
		}
		if cleared > 0 && x.Budget().Spent() {
			return false
		}
		next := proto.CloneOf(p)
		next.Digest.SourceHash = nil
		x.replaceMessage(p, next)
		cleared++
	}
	return true
}

// DigestsOf lists the digests that were made from a message, directly or through smaller digests. They may repeat its text.
func (b *Board) DigestsOf(sequence uint64) []*boardpb.Posted {
	return messageSourceOf(b).digestsOf(sequence)
}

func (s messageSource) digestsOf(sequence uint64) (digests []*boardpb.Posted) {
	p := s.message(sequence)
	switch m := p.GetMessage(); {
	case p == nil:
		return s.digestsOfRemoved(sequence)
	case p.Digest != nil:
		all := s.covering(m.Desk, p.Digest.Thread, p.Digest.From)
		return slices.DeleteFunc(all, func(other *boardpb.Posted) bool { return other.Message.Sequence <= sequence })
	case m.Kind == boardpb.MessageKind_MESSAGE_KIND_CHAT:
		digests = s.covering(m.Desk, sequence, sequence) // a thread begins with the message that it answers
		if m.Parent > 0 {
			digests = append(digests, s.covering(m.Desk, m.Parent, sequence)...)
		}
		if s.said.Contains(placeIn(channelOrder(m.Desk), sequence)) {
			digests = append(digests, s.covering(m.Desk, 0, sequence)...)
		}
	}
	return digests
}

// digestsOfRemoved is digestsOf for a message that archiving has removed. Its parent is no longer known. If it went with the
// channel's digest, it may also have been the first reply in a thread that has a digest and has lost that reply.
func (s messageSource) digestsOfRemoved(sequence uint64) []*boardpb.Posted {
	round := removalOf(s.said, sequence, s.message)
	if round == nil {
		return nil
	}
	desk, thread := round.Message.Desk, s.message(round.Archived.Digest).Digest.Thread
	digests := s.covering(desk, thread, sequence)
	if thread > 0 {
		return digests
	}
	ofDesk, previous := summaryPrefix+desk+"\x00", uint64(0)
	s.said.Ascend(summaryOrder(desk, 1), func(at string) bool {
		numbers, is := strings.CutPrefix(at, ofDesk)
		if !is {
			return false
		}
		root, _ := splitRevKey(numbers)
		if root != previous && !s.hasChatReplyBefore(root, sequence) {
			digests = append(digests, s.covering(desk, root, sequence)...)
		}
		previous = root
		return root < sequence
	})
	return digests
}

func (s messageSource) hasChatReplyBefore(root, sequence uint64) (has bool) {
	ascendNumbers(s.said, replyOrder(root), 0, func(n uint64) bool {
		has = n < sequence && s.message(n).Message.Kind == boardpb.MessageKind_MESSAGE_KIND_CHAT
		return n < sequence && !has
	})
	return has
}

// covering lists the digests of a conversation whose range has a message, from the widest down to the smallest that it replaces.
func (s messageSource) covering(desk string, thread, sequence uint64) (digests []*boardpb.Posted) {
	var candidates []uint64
	summaries(s.said, desk, thread, sequence, func(n uint64) bool {
		candidates = []uint64{n}
		return false
	})
	for above := uint64(most); len(candidates) > 0; {
		p := s.message(candidates[0])
		d := p.GetDigest()
		covers := d.GetFrom() <= sequence && sequence <= d.GetThrough()
		if isOlder := candidates[0] < above; !covers || !isOlder { // only an imported board can have a circle
			candidates = candidates[1:]
			continue
		}
		digests, candidates, above = append(digests, p), d.Replaces, p.Message.Sequence
	}
	return digests
}
