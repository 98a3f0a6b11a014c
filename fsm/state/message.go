package state

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
)

var messageTable = new(plainTable[*boardpb.Posted]) // constant: by number

// messagePrefix makes the name of a message where keys stand. No key holds a colon.
const messagePrefix = "msg:"

// MessageKey names a message where keys stand: in events, answers and refs.
func MessageKey(sequence uint64) string { return messagePrefix + strconv.FormatUint(sequence, 10) }

// MessageOf is the sequence that such a key names, if it is one.
func MessageOf(key string) (sequence uint64, ok bool) {
	digits, ok := strings.CutPrefix(key, messagePrefix)
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, ok && err == nil && n > 0 && MessageKey(n) == key
}

// generalDesk is the desk that several names mean (SPEC TR-4).
const generalDesk = "General"

// DeskOf is the id of the desk that a name means.
func DeskOf(name string) string {
	if name == "" || strings.EqualFold(name, "main") || strings.EqualFold(name, generalDesk) {
		return generalDesk
	}
	return name
}

// The orders that messages are read in. A place in one is its name and the message's number, so that
// a walk costs what it looks at.
func deskOrder(desk string) string          { return "d" + desk + "\x00" } // all of a desk
func chatOrder(desk string) string          { return "t" + desk + "\x00" } // without events and digests
func channelOrder(desk string) string       { return "c" + desk + "\x00" } // what opens a thread, and the first reply to it
func threadOrder(desk string) string        { return "l" + desk + "\x00" } // the latest reply of each thread
func replyOrder(to uint64) string           { return "r" + revKey(to, "") }
func supersedeOrder(of uint64) string       { return "s" + revKey(of, "") } // what takes it back
func placeIn(order string, n uint64) string { return order + revKey(n, "") }

// NextSequence is the number that the next message gets.
func (x *Txn) NextSequence() uint64 {
	return max(x.b.lastMessage(), x.floor(messagePrefix).GetVersion()) + uint64(len(messageTable.staged(x).list)) + 1
}

// lastMessage is the highest number of a message; 0: there is none.
func (b *board) lastMessage() uint64 {
	_, r, _ := messageTable.on(b).index.Max()
	if r == nil {
		return 0
	}
	return r.newest().Message.Sequence
}

// Message returns a message by its number, or nil.
func (x *Txn) Message(sequence uint64) *boardpb.Posted {
	p, _ := lookup(x, messageTable, revKey(sequence, ""))
	return p
}

func (b *board) message(sequence uint64) *boardpb.Posted {
	p, _ := messageTable.on(b).get(revKey(sequence, ""))
	return p
}

// MessageEntry is a message by its ref, as a record without a value, or nil.
func (x *Txn) MessageEntry(ref string) *boardpb.Entry {
	n, _ := MessageOf(ref)
	if p := x.Message(n); p != nil {
		return messageEntry(p.Message)
	}
	return nil
}

// HasDesk tells whether anything was said on a desk.
func (x *Txn) HasDesk(desk string) bool {
	return anyWithPrefix(&x.b.said, deskOrder(desk)) || slices.ContainsFunc(messageTable.staged(x).list, func(ch stagedChange[*boardpb.Posted]) bool { return ch.v.Message.Desk == desk })
}

// PutMessage adds a message. Its number, its place among replies, who and when are filled in here.
func (x *Txn) PutMessage(p *boardpb.Posted) {
	m := p.Message
	m.Sequence = x.NextSequence()
	if m.Parent > 0 {
		m.Nth = x.replies(m.Parent)
		if m.Kind == boardpb.MessageKind_MESSAGE_KIND_CHAT {
			m.Nth++
		}
	}
	m.ActingFor, m.Loop = x.actingBy(), x.cmd.GetLoop()
	m.TMs, m.WallMs, m.Rev, m.Execution = x.T(), x.Wall(), x.Rev(), x.head.execution
	x.head.liveBytes += MessageBytes(p)
	messageTable.put(x, revKey(m.Sequence, ""), p, false)
}

// replies is that of the board, with those that this Txn makes.
func (x *Txn) replies(to uint64) uint64 {
	for i := len(messageTable.staged(x).list) - 1; i >= 0; i-- {
		if m := messageTable.staged(x).list[i].v.Message; m.Parent == to {
			return m.Nth
		}
	}
	return x.b.replies(to)
}

// replies is how many replies a message has: the last one knows.
func (b *board) replies(to uint64) (n uint64) {
	order := replyOrder(to)
	b.said.Descend(placeIn(order, 1<<64-1), func(at string) bool {
		if number, is := strings.CutPrefix(at, order); is {
			last, _ := splitRevKey(number)
			n = b.message(last).Message.Nth
		}
		return false
	})
	return n
}

// MessageBytes is what a message counts for against the board's cap.
func MessageBytes(p *boardpb.Posted) uint64 {
	m := p.Message
	n := messageOverhead + len(m.Content) + len(m.Desk) + len(m.Author.GetId()) + len(m.Author.GetLabel()) + textBytes(m.Cites)
	for _, t := range p.Sidecar.GetTraces() {
		n += traceOverhead + len(t.Topic) + len(t.Text) + 8*len(t.Cites)
	}
	for _, m := range p.Sidecar.GetMentions() {
		n += traceOverhead + len(m.Text) + len(m.Name) + len(m.Desk)
	}
	n += itemRefBytes(m)
	for _, part := range p.Sidecar.GetParts() {
		n += len(part)
	}
	n += 8 * (len(p.Digest.GetEvidence()) + len(p.Digest.GetPinned()) + len(p.Digest.GetReplaces()) + len(p.Archived.GetRemoved()))
	return uint64(n)
}

func (x *Txn) commitMessages(at uint64) {
	x.withdrawArchived()
	last := x.b.lastMessage()
	commitPlain(x, at, messageTable, (*encoder).posted)
	for _, ch := range messageTable.staged(x).list {
		switch {
		case ch.drop:
			x.b.unindexMessage(ch.v.Message)
		case ch.v.Message.Sequence <= last: // a message that has lost its text keeps its places
			x.b.indexStep(ch.v)
		default:
			x.b.followMessage(ch.v)
		}
	}
}

// followMessage gives a message its places in the orders, and to what it cites the knowledge of it.
// It must be the newest.
func (b *board) followMessage(p *boardpb.Posted) {
	m := p.Message
	b.said.Insert(placeIn(deskOrder(m.Desk), m.Sequence))
	b.talked = nil
	if m.Parent > 0 {
		b.said.Insert(placeIn(replyOrder(m.Parent), m.Sequence))
	}
	chat := m.Kind == boardpb.MessageKind_MESSAGE_KIND_CHAT
	if chat {
		b.said.Insert(placeIn(chatOrder(m.Desk), m.Sequence))
	}
	if chat && (m.Parent == 0 || m.Nth == 1 && b.message(m.Parent).GetMessage().GetParent() == 0) {
		b.said.Insert(placeIn(channelOrder(m.Desk), m.Sequence))
	}
	if chat && m.Parent > 0 && b.message(m.Parent).GetMessage().GetParent() == 0 {
		b.indexLatestReply(m)
	}
	b.indexStep(p)
	b.followSummary(p)
	b.deliver(p)
	EachSuperseded(p, func(n uint64) {
		if MaySupersede(m, b.message(n).GetMessage()) {
			b.said.Insert(placeIn(supersedeOrder(n), m.Sequence))
		}
	})
	b.cite(messageEntry(m), true)
}

// indexLatestReply puts a reply in the place of the previous one of its thread.
func (b *board) indexLatestReply(m *boardpb.Message) {
	order, previous := replyOrder(m.Parent), uint64(0)
	b.said.Descend(placeIn(order, m.Sequence-1), func(at string) bool {
		number, is := strings.CutPrefix(at, order)
		if is {
			previous, _ = splitRevKey(number)
		}
		return is && b.message(previous).Message.Kind != boardpb.MessageKind_MESSAGE_KIND_CHAT
	})
	b.said.Delete(placeIn(threadOrder(m.Desk), previous))
	b.said.Insert(placeIn(threadOrder(m.Desk), m.Sequence))
}

// LatestReplies is Desk of the latest reply in each thread. The index describes the whole board as it is
// now, so a read of an earlier rev or of one execution walks the desk.
func (b *Board) LatestReplies(desk string, before uint64, each func(p *boardpb.Posted) bool) {
	if b.past == nil && b.execution == "" {
		b.back(threadOrder(desk), before, each)
		return
	}
	seen := map[uint64]bool{}
	b.Chat(desk, 0, func(p *boardpb.Posted) bool {
		m := p.Message
		if m.Parent == 0 || seen[m.Parent] || !b.Shows(p) {
			return true
		}
		seen[m.Parent] = true
		root := b.Message(m.Parent)
		return before > 0 && m.Sequence >= before || root == nil || root.Message.Parent > 0 || each(p)
	})
}

// EachSuperseded calls each for the messages that one says it supersedes.
func EachSuperseded(p *boardpb.Posted, each func(sequence uint64)) {
	for _, t := range p.GetSidecar().GetTraces() {
		if t.Kind == boardpb.TraceKind_TRACE_KIND_SUPERSEDE {
			for _, n := range t.Cites {
				each(n)
			}
		}
	}
}

// MaySupersede tells whether a message may take back what an earlier one of its desk said: that of
// the same author, or for who leads, any (SPEC TR-38).
func MaySupersede(m, earlier *boardpb.Message) bool {
	return earlier != nil && m.Desk == earlier.Desk && (m.Supervises || m.Author.GetId() == earlier.Author.GetId())
}

// messageEntry is a message as a record among others: what it cites, whose it is, without its text.
func messageEntry(m *boardpb.Message) *boardpb.Entry {
	return &boardpb.Entry{Key: MessageKey(m.Sequence), Author: m.Author.GetId(), ActingFor: m.ActingFor, Loop: m.Loop, TMs: m.TMs,
		WallMs: m.WallMs, Rev: m.Rev, Cites: m.Cites, Execution: m.Execution}
}

// loadMessage adds a message; they come in the order of their numbers.
func loadMessage(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
	p := r.GetPosted()
	sum := s.enc.posted(b.name, p)
	messageTable.on(b).put(0, revKey(p.Message.Sequence, ""), p, sum)
	b.followMessage(p)
	return sum
}

// talk is the orders of messages as Views hold them.
func (b *board) talk() *stringSet {
	if b.talked == nil {
		b.talked = b.said.Copy()
	}
	return b.talked
}

// Message returns a message by its number, or nil.
func (b *Board) Message(sequence uint64) *boardpb.Posted {
	p, _ := messageTable.in(b.published).get(revKey(sequence, ""), b.at)
	if p == nil || p.Message.Rev > b.Rev() {
		return nil
	}
	return p
}

// Shows tells whether a message is of the execution that the board shows alone, if it does.
func (b *Board) Shows(p *boardpb.Posted) bool {
	return b.execution == "" || p.Message.Execution == b.execution
}

// LastMessage is the number of the newest message that the board shows, over all desks.
func (b *Board) LastMessage() uint64 {
	upTo := func(n uint64) (last *boardpb.Message) {
		messageTable.in(b.published).descend(numberKey(n), b.at, func(_ string, p *boardpb.Posted) bool { last = p.Message; return false })
		return last
	}
	last := upTo(math.MaxUint64).GetSequence()
	if b.past == nil {
		return last
	}
	n := sort.Search(int(last), func(n int) bool { return upTo(uint64(n+1)).GetRev() > b.past.rev })
	return upTo(uint64(n)).GetSequence()
}

// Desk calls each for the messages of a desk that stand before a number, the newest first, until it
// answers false; 0 is the end. Those of all executions are among them. Chat leaves out events, Channel
// is only what opens a thread and the first reply to each, and Replies what answers one message.
func (b *Board) Desk(desk string, before uint64, each func(p *boardpb.Posted) bool) {
	b.back(deskOrder(desk), before, each)
}

// Chat is Desk without events and digests.
func (b *Board) Chat(desk string, before uint64, each func(p *boardpb.Posted) bool) {
	b.back(chatOrder(desk), before, each)
}

// Channel is Desk without what lies deeper in threads, and without events.
func (b *Board) Channel(desk string, before uint64, each func(p *boardpb.Posted) bool) {
	b.back(channelOrder(desk), before, each)
}

// Replies is Desk of what answers one message.
func (b *Board) Replies(to, before uint64, each func(p *boardpb.Posted) bool) {
	b.back(replyOrder(to), before, each)
}

// Since calls each for the messages of a conversation, a thread or with 0 the channel, that stand
// behind one, the oldest first. A thread that the desk does not have has none.
func (b *Board) Since(desk string, thread, after uint64, each func(p *boardpb.Posted) bool) {
	if treesOf(b).said != nil {
		conversation(treesOf(b).said, desk, thread, after, b.Message, each)
	}
}

// Since is that of a Board, before this Txn.
func (x *Txn) Since(desk string, thread, after uint64, each func(p *boardpb.Posted) bool) {
	conversation(&x.b.said, desk, thread, after, x.Message, each)
}

// conversation ends at the first message that is not there: a Board that shows an earlier commit has
// the orders of now.
func conversation(said *stringSet, desk string, thread, after uint64, message func(n uint64) *boardpb.Posted, each func(p *boardpb.Posted) bool) {
	order := channelOrder(desk)
	if thread > 0 {
		order = replyOrder(thread)
		if root := message(thread); root.GetMessage().GetDesk() != desk || thread > after && !each(root) {
			return
		}
	}
	ascendNumbers(said, order, after+1, func(n uint64) bool {
		p := message(n)
		return p != nil && each(p)
	})
}

func (b *Board) back(order string, before uint64, each func(p *boardpb.Posted) bool) {
	if treesOf(b).said == nil {
		return
	}
	if b.past != nil {
		before = min(cmp.Or(before, 1<<64-1), b.LastMessage()+1)
	}
	treesOf(b).said.Descend(placeIn(order, before-1), func(at string) bool {
		number, is := strings.CutPrefix(at, order)
		if !is {
			return false
		}
		n, _ := splitRevKey(number)
		return each(b.Message(n))
	})
}

// CountReplies is how many replies a message has, events left out.
func (b *Board) CountReplies(to uint64) (n uint64) {
	b.Replies(to, 0, func(p *boardpb.Posted) bool {
		n = p.Message.Nth
		return false
	})
	return n
}

// Messages calls each for the messages of all desks, the oldest first.
func (b *Board) Messages(each func(*boardpb.Posted) bool) { messageTable.all(b.published, each) }

// SupersededBy is the first message that took back what one said, or 0.
func (b *Board) SupersededBy(sequence uint64) (by uint64) {
	b.Superseding(sequence, func(p *boardpb.Posted) bool {
		by = p.Message.Sequence
		return false
	})
	return by
}

// Superseding calls each for the messages that took back what one said, all or a part of it, the
// oldest first.
func (b *Board) Superseding(sequence uint64, each func(p *boardpb.Posted) bool) {
	ascendNumbers(treesOf(b).said, supersedeOrder(sequence), 0, func(n uint64) bool {
		p := b.Message(n)
		return p != nil && each(p)
	})
}

func (e *encoder) posted(board string, v *boardpb.Posted) Sum {
	m := v.Message
	e.start('m', board)
	e.flag(m != nil)
	e.u64s([]uint64{m.GetSequence(), m.GetParent()})
	e.flag(m.GetAuthor() != nil)
	e.u64(uint64(m.GetAuthor().GetKind()))
	e.str(m.GetAuthor().GetId())
	e.str(m.GetAuthor().GetLabel())
	e.str(m.GetContent())
	e.str(m.GetDesk())
	e.u64(uint64(m.GetKind()))
	e.u64(m.GetNth())
	e.strs(m.GetCites())
	e.flag(m.GetSupervises())
	e.str(m.GetActingFor())
	e.str(m.GetLoop())
	e.i64(m.GetTMs())
	e.i64(m.GetWallMs())
	e.u64(m.GetRev())
	e.str(m.GetExecution())
	e.flag(v.Sidecar != nil)
	if v.Sidecar != nil {
		e.message(v.Sidecar, nil)
	}
	e.flag(v.Digest != nil)
	if v.Digest != nil {
		e.message(v.Digest, nil)
	}
	if v.Archived != nil {
		e.added(4, 1)
		e.message(v.Archived, nil)
	}
	if m.GetFromItem() != nil {
		e.added(16, 1)
		e.message(m.FromItem, nil)
	}
	e.added(17, uint64(len(m.GetToItems())))
	for _, item := range m.GetToItems() {
		e.message(item, nil)
	}
	if m.GetToAll() {
		e.added(18, 1)
	}
	if v.Erased {
		e.added(19, 1)
	}
	return e.sum()
}
