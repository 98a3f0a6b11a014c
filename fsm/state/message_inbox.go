package state

import (
	"cmp"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// The inbox of a name has the messages that mention it or reply to it. An inbox stores nothing: it is one more index of the
// messages. The board stores how far a name has read its inbox, and how far it has read its news, which are reports of changes on
// the board. Each of these read positions is a Watermark record. Its Principal is inboxReader or newsReader, which no real name
// can be, and its field Desk holds the reader's name. Its thread is always 0.
//
// All indexes of messages share the sorted set board.said. An "order" is the prefix of one index in that set, and a "place" is the
// key of one message in an order.

const (
	inboxReader = "@inbox"
	newsReader  = "@news"

	questionOrder = "?" // messages to "human" that no person has answered
)

func inboxOrder(name string) string { return "@" + name + "\x00" }

// isInboxName tells whether a name can have an inbox. A name with a NUL cannot, because its index keys would mix with those of
// another name. Only an imported board can hold such a name.
func isInboxName(name string) bool { return name != "" && !strings.Contains(name, "\x00") }

// answers tells whether a reply comes from somebody other than the author of its parent. A person may post under an agent's name.
// So under the same name, a reply that is not from an agent counts if its kind of author or its session (Loop) differs.
func answers(reply, parent *boardpb.Message) bool {
	r, p := reply.GetAuthor(), parent.GetAuthor()
	if parent == nil || reply.Kind != boardpb.MessageKind_MESSAGE_KIND_CHAT {
		return false
	}
	if r.GetId() != p.GetId() {
		return true
	}
	isOtherSender := r.GetKind() != p.GetKind() || reply.Loop != parent.Loop
	return r.GetKind() != boardpb.AuthorKind_AUTHOR_KIND_AGENT && isOtherSender
}

// Reaches tells whether a reply goes to the inbox of its parent's author. It does if it comes from somebody else, and also if it
// comes from another session or job of the same name.
func Reaches(reply, parent *boardpb.Message) bool {
	if answers(reply, parent) {
		return true
	}
	if parent == nil || reply.Kind != boardpb.MessageKind_MESSAGE_KIND_CHAT {
		return false
	}
	if isOtherSession := reply.Loop != "" && parent.Loop != "" && reply.Loop != parent.Loop; isOtherSession {
		return true
	}
	// If a job wrote the parent, a reply from outside that job reaches it. The exception is a reply that belongs to no job and
	// comes from the job's own session.
	isFromOutsideJob := parent.FromItem != nil && reply.FromItem.GetKey() != parent.FromItem.Key
	isFromJobsSession := reply.FromItem == nil && reply.Loop != "" && reply.Loop == parent.Loop
	return isFromOutsideJob && !isFromJobsSession
}

// inboxPlaces lists the index keys of a message in inboxes and among the open questions. An archived or erased one has none.
func (b *board) inboxPlaces(p *boardpb.Posted) (places []string) {
	m := p.Message
	if p.Archived != nil || p.Erased {
		return nil
	}
	for _, mention := range p.Sidecar.GetMentions() {
		if isInboxName(mention.Name) {
			places = append(places, placeIn(inboxOrder(mention.Name), m.Sequence))
		}
	}
	for _, item := range m.ToItems {
		places = append(places, placeIn(string(AddressOfItem(item)), m.Sequence))
	}
	if m.ToAll {
		places = append(places, placeIn(string(AddressOfAll), m.Sequence))
	}
	if IsQuestion(p) {
		places = append(places, placeIn(questionOrder, m.Sequence))
	}
	if parent := b.parentOf(m); Reaches(m, parent) && isInboxName(parent.Author.GetId()) {
		places = append(places, placeIn(inboxOrder(parent.Author.GetId()), m.Sequence))
	}
	return places
}

// IsQuestion tells whether a message asks a person.
func IsQuestion(p *boardpb.Posted) bool {
	return p.Message.Author.GetKind() != boardpb.AuthorKind_AUTHOR_KIND_PERSON &&
		slices.ContainsFunc(p.Sidecar.GetMentions(), func(m *boardpb.Mention) bool { return m.Name == boardpb.Human })
}

// OpenQuestions is Board.Questions from a message on. What this Txn staged does not show.
func (x *Txn) OpenQuestions(from uint64, each func(*boardpb.Posted) bool) {
	ascendNumbers(&x.b.said, questionOrder, from, func(n uint64) bool {
		takenBack := false
		ascendNumbers(&x.b.said, supersedeOrder(n), 0, func(uint64) bool { takenBack = true; return false })
		return takenBack || each(x.b.message(n))
	})
}

func (b *board) parentOf(m *boardpb.Message) *boardpb.Message {
	if m.Parent == 0 {
		return nil
	}
	return b.message(m.Parent).GetMessage()
}

// closes tells whether a reply closes a question. An agent's reply does not, or the person would never see the question.
func closes(reply, question *boardpb.Message) bool {
	return reply.Author.GetKind() != boardpb.AuthorKind_AUTHOR_KIND_AGENT && answers(reply, question)
}

// answersQuestion tells whether a message closes a question that is not archived.
func (b *board) answersQuestion(m *boardpb.Message) bool {
	parent := b.message(m.Parent)
	return closes(m, parent.GetMessage()) && slices.Contains(b.inboxPlaces(parent), placeIn(questionOrder, m.Parent))
}

// deliver puts a new message into its inboxes, and closes the question that it answers.
func (b *board) deliver(p *boardpb.Posted) {
	for _, place := range b.inboxPlaces(p) {
		b.said.Insert(place)
	}
	if closes(p.Message, b.parentOf(p.Message)) {
		b.said.Delete(placeIn(questionOrder, p.Message.Parent))
	}
}

// withdrawArchived takes the messages that this Txn archives or erases out of the inboxes. It must run before their parents are removed.
func (x *Txn) withdrawArchived() {
	for _, ch := range messageTable.staged(x).list {
		if old, known := messageTable.on(x.b).get(ch.key); known {
			for _, place := range x.b.inboxPlaces(old) {
				x.b.said.Delete(place)
			}
			x.b.talked = nil // said has changed, so the next View needs a new copy of it
		}
	}
}

// Inbox calls each for the messages to a name that have a number above after, the oldest first.
func (b *Board) Inbox(name string, after uint64, each func(*boardpb.Posted) bool) {
	b.forward(inboxOrder(name), after, each)
}

// Questions is Inbox for the messages to "human" that no person has answered, and nobody has taken back.
func (b *Board) Questions(after uint64, each func(*boardpb.Posted) bool) {
	b.forward(questionOrder, after, func(p *boardpb.Posted) bool { return b.SupersededBy(p.Message.Sequence) > 0 || each(p) })
}

// RepliesAfter is Inbox for the replies to one message.
func (b *Board) RepliesAfter(to, after uint64, each func(*boardpb.Posted) bool) {
	b.forward(replyOrder(to), after, each)
}

func (b *Board) forward(order string, after uint64, each func(*boardpb.Posted) bool) {
	// No message's number is above the constant most, which keeps the addition from overflowing.
	ascendNumbers(treesOf(b).said, order, min(after, most)+1, func(n uint64) bool {
		p := b.Message(n)
		return p == nil || each(p)
	})
}

// ReadPositions returns the number of the message up to which a name has read its inbox, and the rev up to which it has read its
// news.
func (b *Board) ReadPositions(name string) (message, rev uint64) {
	marks := watermarkTable.in(b.published)
	inbox, _ := marks.get(watermarkKey(inboxReader, name, 0), b.at)
	news, _ := marks.get(watermarkKey(newsReader, name, 0), b.at)
	return inbox.GetSequence(), news.GetVersion()
}

// NewsPosition returns the rev up to which a name has read its news.
func (x *Txn) NewsPosition(name string) uint64 { return x.Watermark(newsReader, name, 0).GetVersion() }

// ReadAhead lists the messages that a name has read although they come after its read position. Do not change the list.
func (b *Board) ReadAhead(name string) []uint64 {
	inbox, _ := watermarkTable.in(b.published).get(watermarkKey(inboxReader, name, 0), b.at)
	return inbox.GetPresentAbove()
}

// ReadAheadWith is what ReadAhead becomes if the name reads all messages up to through, and some others.
func (x *Txn) ReadAheadWith(name string, through uint64, others []uint64) []uint64 {
	return readAheadWith(x.Watermark(inboxReader, name, 0), through, others)
}

func readAheadWith(inbox *boardpb.Watermark, through uint64, others []uint64) []uint64 {
	ahead := slices.DeleteFunc(slices.Concat(inbox.GetPresentAbove(), others), func(n uint64) bool { return n <= max(through, inbox.GetSequence()) })
	slices.Sort(ahead)
	return slices.Compact(ahead)
}

// PutReadAhead replaces the list that ReadAhead returns.
func (x *Txn) PutReadAhead(name string, ahead []uint64) {
	if inbox := x.Watermark(inboxReader, name, 0); !slices.Equal(inbox.GetPresentAbove(), ahead) {
		x.PutWatermark(&boardpb.Watermark{Principal: inboxReader, Desk: name, Sequence: inbox.GetSequence(), PresentAbove: slices.Clone(ahead)})
	}
}

// ReadPositionBytes is the room that MarkRead needs for positions that a name does not have yet.
func (x *Txn) ReadPositionBytes(name string, message, rev uint64) (bytes uint64) {
	if message > 0 && x.Watermark(inboxReader, name, 0) == nil {
		bytes += WatermarkBytes
	}
	if rev > 0 && x.Watermark(newsReader, name, 0) == nil {
		bytes += WatermarkBytes
	}
	return bytes
}

// MarkRead moves a name's read positions forward. Clients make up new names all the time, so the board keeps a position in the
// news only for the MaxNewsPositions names that have read furthest. A name that has lost its position hears old news again, and
// misses none.
func (x *Txn) MarkRead(name string, message, rev uint64) {
	if message > x.Watermark(inboxReader, name, 0).GetSequence() {
		x.PutWatermark(&boardpb.Watermark{Principal: inboxReader, Desk: name, Sequence: message})
	}
	old := x.Watermark(newsReader, name, 0)
	if rev <= old.GetVersion() {
		return
	}
	if old == nil {
		if all := x.Watermarks(newsReader); len(all) >= MaxNewsPositions {
			x.DropWatermark(slices.MinFunc(all, func(a, b *boardpb.Watermark) int { return cmp.Compare(a.Version, b.Version) }))
		}
	}
	x.PutWatermark(&boardpb.Watermark{Principal: newsReader, Desk: name, Version: rev})
}

// followSentBack updates the index of the results that a retry has sent back, which is sorted by worker and rev.
func (b *board) followSentBack(key string, old, next *boardpb.Retried) {
	if old.GetRev() == next.GetRev() {
		return
	}
	if old.GetRev() > 0 {
		b.sentBack.remove(old.Worker, revKey(old.Rev, key))
	}
	if next.GetRev() > 0 {
		b.sentBack.add(next.Worker, revKey(next.Rev, key))
	}
}

// SentBack calls each for the items whose results were sent back to a worker after a rev, and are not done again.
func (b *Board) SentBack(worker string, afterRev uint64, each func(key string) bool) {
	if treesOf(b).sentBack == nil {
		return
	}
	treesOf(b).sentBack.Ascend(worker+"\x00"+revKey(min(afterRev, most)+1, ""), func(pair string) bool {
		place, mine := strings.CutPrefix(pair, worker+"\x00")
		if !mine {
			return false
		}
		_, key := splitRevKey(place)
		return each(key)
	})
}
