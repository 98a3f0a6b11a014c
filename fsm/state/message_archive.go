package state

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// Archiving frees the messages that a summary covers. That summary is a message too, and is called a digest here.
// A desk is one of a board's channels of messages.
//
// Archiving runs in rounds of one commit each. A round removes most of its messages and reduces the
// others to stubs without text. Its last message always stays as a stub and lists the removed numbers,
// so that a lookup of one still leads to the digest. That stub is called the round's record.
// A removed message counts for 8 bytes against its board, and a stub for about 330.

// The index board.said holds sorted lists of message numbers, called orders. The keys of one order share a prefix, which names it.
// Views hold a copy of the index, board.talked, so each change of the index sets that copy to nil.

// roundOrder names the order that lists the records of a desk's rounds.
func roundOrder(desk string) string { return "a" + desk + "\x00" }

// removalOrder names the order that lists the records of the rounds that removed a message in this number's block of 1,024.
func removalOrder(sequence uint64) string { return "b" + numberKey(sequence>>10) }

// ascendNumbers calls each for the message numbers in an order, starting at from, until each returns false.
func ascendNumbers(said *stringSet, order string, from uint64, each func(n uint64) bool) {
	if said == nil {
		return
	}
	said.Ascend(placeIn(order, from), func(at string) bool {
		number, is := strings.CutPrefix(at, order)
		if !is {
			return false
		}
		n, _ := splitRevKey(number)
		return each(n)
	})
}

// ArchiveMessages frees messages that a digest covers. They must be in order, and not yet archived.
func (x *Txn) ArchiveMessages(digest *boardpb.Posted, messages []*boardpb.Posted) {
	removable := x.removable(digest.Digest, messages)
	const drop = true
	var removed []uint64
	for i, p := range messages {
		n := p.Message.Sequence
		x.head.liveBytes -= MessageBytes(p)
		if removable[n] {
			removed = append(removed, n)
			messageTable.put(x, numberKey(n), p, drop)
			readerTable.put(x, MessageKey(n), nil, drop)
			continue
		}
		stub := withoutText(p)
		stub.Archived = &boardpb.Archived{Digest: digest.Message.Sequence, Rev: x.Rev()}
		if i == len(messages)-1 {
			stub.Archived.Removed = removed
		}
		x.head.liveBytes += MessageBytes(stub)
		messageTable.put(x, numberKey(n), stub, !drop)
	}
}

// withoutText makes a stub of a message. It drops the text, and keeps what is needed to show threads, to follow invalidations and
// to tell whether a message still stands.
func withoutText(p *boardpb.Posted) *boardpb.Posted {
	stub := proto.CloneOf(&boardpb.Posted{Message: p.Message, Sidecar: &boardpb.Sidecar{Traces: p.Sidecar.GetTraces()}, Erased: p.Erased})
	stub.Message.Content, stub.Message.ToItems = "", nil
	for _, t := range stub.Sidecar.Traces {
		t.Topic, t.Text = strings.Clone(t.Topic), "" // the topic shares its memory with the content
	}
	return stub
}

// removable finds the messages of a round that need no stub.
func (x *Txn) removable(d *boardpb.Digest, messages []*boardpb.Posted) map[uint64]bool {
	removable := map[uint64]bool{}
	// A conversation is a thread, or the desk's main channel (see InChannel). The round's last message in each conversation stays
	// as a stub. It shows readers where messages are missing, and it holds the number of replies so far.
	lastReply := map[uint64]uint64{} // by the number of its parent
	lastInChannel := uint64(0)
	for _, p := range messages {
		if m := p.Message; m.Kind == boardpb.MessageKind_MESSAGE_KIND_CHAT {
			lastReply[m.Parent] = m.Sequence
			if x.InChannel(m) {
				lastInChannel = m.Sequence
			}
		}
	}
	// A message can be removed only if all its replies can, so the newest messages are judged first.
	for _, p := range slices.Backward(messages[:len(messages)-1]) {
		m := p.Message
		free := m.Sequence != lastInChannel && !isEndOf(d, m) && !x.isNeeded(p)
		ascendNumbers(&x.b.said, replyOrder(m.Sequence), 0, func(reply uint64) bool {
			free = free && removable[reply]
			return free
		})
		removable[m.Sequence] = free
	}
	// Under a parent that stays, two replies stay too: the last one, and the first one that answers a question.
	answered := map[uint64]bool{}
	for _, p := range messages {
		m := p.Message
		if m.Parent == 0 || removable[m.Parent] {
			continue
		}
		// Without a stub of its answer, a question would be open again on a node that loads a snapshot.
		closes := !archivesDropAnswers(x) && !answered[m.Parent] && x.b.answersQuestion(m)
		if closes {
			answered[m.Parent] = true
		}
		if closes || lastReply[m.Parent] == m.Sequence {
			removable[m.Sequence] = false
		}
	}
	return removable
}

// isEndOf tells whether m is the first or the last message that a digest covers. Those two fix the digest's place in a
// conversation.
func isEndOf(d *boardpb.Digest, m *boardpb.Message) bool {
	return m.Sequence == d.GetFrom() || m.Sequence == d.GetThrough()
}

// isNeeded tells whether an invalidation, a citation, a retraction or the digest of its thread depends on a message.
func (x *Txn) isNeeded(p *boardpb.Posted) bool {
	m := p.Message
	ref := MessageKey(m.Sequence)
	retracts := false
	EachSuperseded(p, func(uint64) { retracts = true })
	return retracts || anyWithPrefix(&x.b.said, supersedeOrder(m.Sequence)) ||
		x.Invalidation(ref) != nil || anyWithPrefix(&x.b.citing, ref+"\x00") ||
		m.Parent > 0 && isEndOf(x.SummaryOf(m.Desk, m.Parent, m.Sequence).GetDigest(), m)
}

func anyWithPrefix(set *stringSet, prefix string) (found bool) {
	set.Ascend(prefix, func(at string) bool {
		found = strings.HasPrefix(at, prefix)
		return false
	})
	return found
}

// unindexMessage takes a removed message out of the orders.
func (b *board) unindexMessage(m *boardpb.Message) {
	for _, order := range []string{deskOrder(m.Desk), chatOrder(m.Desk), channelOrder(m.Desk), threadOrder(m.Desk), replyOrder(m.Parent)} {
		b.said.Delete(placeIn(order, m.Sequence))
	}
	b.talked = nil
	b.cite(messageEntry(m), false)
}

// indexStep adds a round's record to the orders. It does nothing for any other message.
func (b *board) indexStep(p *boardpb.Posted) {
	removed := p.Archived.GetRemoved()
	if len(removed) == 0 {
		return
	}
	b.talked = nil
	b.said.Insert(placeIn(roundOrder(p.Message.Desk), p.Message.Sequence))
	for _, n := range removed {
		b.said.Insert(placeIn(removalOrder(n), p.Message.Sequence))
	}
}

func removalOf(said *stringSet, sequence uint64, message func(uint64) *boardpb.Posted) (found *boardpb.Posted) {
	ascendNumbers(said, removalOrder(sequence), sequence, func(n uint64) bool {
		if _, is := slices.BinarySearch(message(n).Archived.Removed, sequence); is {
			found = message(n)
		}
		return found == nil
	})
	return found
}

// RemovalOf is the record of the round that removed a message, or nil. It names the desk and the digest.
func (x *Txn) RemovalOf(sequence uint64) *boardpb.Posted {
	return removalOf(&x.b.said, sequence, x.b.message)
}

// RemovalOf is the record of the round that removed a message, or nil. It names the desk and the digest.
func (b *Board) RemovalOf(sequence uint64) *boardpb.Posted {
	p := removalOf(treesOf(b).said, sequence, b.Today().Message)
	b.NeedText(p)
	return p
}

// NeedText makes a read of an earlier rev fail (see Lack) if the message was archived after that rev.
func (b *Board) NeedText(p *boardpb.Posted) {
	if b.past != nil {
		b.past.miss(p.GetArchived().GetRev())
	}
}

// NeedMessages makes a read of an earlier rev fail if messages of a desk, from a number on, were
// removed after that rev.
func (b *Board) NeedMessages(desk string, from uint64) {
	if b.past != nil {
		b.rounds(desk, from, b.NeedText)
	}
}

// rounds calls each for the record of every round that removed a message of the desk whose number is from or higher.
func (b *Board) rounds(desk string, from uint64, each func(record *boardpb.Posted)) {
	today := b.Today()
	ascendNumbers(treesOf(b).said, roundOrder(desk), from, func(n uint64) bool {
		if p := today.Message(n); slices.Max(p.Archived.Removed) >= from {
			each(p)
		}
		return true
	})
}

// LastRemoved is the highest number of a desk's removed messages within a range, or 0. If b shows only one execution (one run
// of a team that uses the board repeatedly), the messages from before that execution do not count.
func (b *Board) LastRemoved(desk string, from, through uint64) (last uint64) {
	began := uint64(0) // the rev at which that execution began
	if b.execution != "" {
		executionTable.in(b.published).ascend("", b.at, func(_ string, e *boardpb.Execution) bool {
			if e.Id == b.execution {
				began = e.Rev
			}
			return began == 0
		})
	}
	b.rounds(desk, from, func(p *boardpb.Posted) {
		for _, n := range p.Archived.Removed {
			if from <= n && n <= through && p.Message.Rev > began {
				last = max(last, n)
			}
		}
	})
	return last
}

// InChannel tells whether a message opens a thread or is the first reply to one that does.
func (x *Txn) InChannel(m *boardpb.Message) bool {
	return x.b.said.Contains(placeIn(channelOrder(m.Desk), m.Sequence))
}

// InChannel tells whether a message opens a thread or is the first reply to one that does.
func (b *Board) InChannel(m *boardpb.Message) bool {
	return treesOf(b).said.Contains(placeIn(channelOrder(m.Desk), m.Sequence))
}

// Forward calls each for the replies to a thread, or with thread 0 for all messages of a desk, starting
// at a number. What this Txn staged does not show.
func (x *Txn) Forward(desk string, thread, from uint64, each func(p *boardpb.Posted) bool) {
	forward(&x.b.said, desk, thread, from, x.b.message, each)
}

// Forward is Txn.Forward for a reader.
func (b *Board) Forward(desk string, thread, from uint64, each func(p *boardpb.Posted) bool) {
	forward(treesOf(b).said, desk, thread, from, b.Message, each)
}

func forward(said *stringSet, desk string, thread, from uint64, message func(uint64) *boardpb.Posted, each func(*boardpb.Posted) bool) {
	order := deskOrder(desk)
	if thread > 0 {
		order = replyOrder(thread)
	}
	ascendNumbers(said, order, from, func(n uint64) bool {
		p := message(n)
		return p != nil && each(p)
	})
}

// isSoundStub checks a stub that came from a file.
func (b *board) isSoundStub(p *boardpb.Posted) bool {
	m, a, digest := p.Message, p.Archived, b.message(p.Archived.Digest)
	if p.Digest != nil || digest.GetDigest() == nil {
		return false
	}
	digestCoversIt := digest.Message.Desk == m.Desk && a.Digest > m.Sequence
	hasSoundRev := digest.Message.Rev < a.Rev && a.Rev <= b.head.rev
	if !digestCoversIt || !hasSoundRev {
		return false
	}
	cannotBeRemoved := func(n uint64) bool { return n == 0 || n >= m.Sequence || b.message(n) != nil }
	return len(a.Removed) < ArchivePerStep && slices.IsSorted(a.Removed) && !slices.ContainsFunc(a.Removed, cannotBeRemoved)
}
