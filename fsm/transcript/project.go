package transcript

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	defaultWindow = 30
	digestsAbove  = 8 // digests that a page has beside its window
	pageSize      = 512
	scanLimit     = 2048    // messages looked at for one answer
	pageBytes     = 1 << 20 // of one answer; a message that is larger travels alone
)

// Truncation is why a projection does not reach back to the first message.
type Truncation uint8

// A projection is whole, or it is full, or as much was looked at as may be.
const (
	Whole Truncation = iota
	WindowFull
	ScanLimit
)

// Query asks for a conversation.
type Query struct {
	Desk   string
	Thread uint64  // what was said under this message; 0: the channel of the desk
	Before uint64  // only earlier messages; 0: all
	Window *uint32 // so many messages, the newest; nil: 30
	Raw    bool    // of a channel every message of the desk, events too
}

// Row is a message with what became of it since.
type Row struct {
	Posted       *boardpb.Posted
	Replies      uint64
	SupersededBy uint64
	Mark         *boardpb.Mark // it was invalidated, or rests on what was
}

// Page is a part of a conversation in the order it was said in.
type Page struct {
	Rows      []Row
	Truncated Truncation
	Oldest    uint64 // what was said earlier is before it; 0: nothing was said
}

// Project shows a conversation (SPEC TR-6, TR-7). A channel is what opens a thread and the first
// reply to each, however long ago its thread began. A thread is its
// first message and what answers that directly. It answers bad_key, or not_found for a thread that
// the desk does not have.
func Project(b *state.Board, q Query) (Page, *boardpb.Result) {
	if r := board.CheckDesk(q.Desk); r != nil {
		return Page{}, r
	}
	desk := state.DeskOf(q.Desk)
	if q.Thread > 0 && b.Message(q.Thread).GetMessage().GetDesk() != desk {
		return Page{}, board.Explain(board.MissingMessage(b, q.Thread))
	}
	w := &window{most: defaultWindow}
	if q.Window != nil {
		w.most = int(min(*q.Window, pageSize))
	}
	w.collect(b, q)
	if w.why == Whole {
		b.NeedMessages(desk, q.Thread)
	} else {
		b.NeedMessages(desk, w.last)
	}
	slices.Reverse(w.found)
	page := Page{Truncated: w.why}
	for _, p := range w.found {
		page.Rows = append(page.Rows, rowOf(b, p))
	}
	if !q.Raw {
		page.Rows = digested(b, desk, q.Thread, page.Rows)
	}
	if page.Truncated == ScanLimit {
		page.Oldest = w.last // the next page goes on there, also where nothing was to be shown
	}
	if len(page.Rows) > 0 {
		oldest := page.Rows[0].Posted
		page.Oldest = oldest.Message.Sequence
		if oldest.Digest != nil {
			page.Oldest = oldest.Digest.From
		}
	}
	if page.Truncated == WindowFull && !q.Raw && !fullPagesOmitDigests(b) {
		page.addDigests(b, q)
	}
	return page, nil
}

// addDigests puts the digests of earlier messages above a full page, which then begins where they do. The
// default view also gets those beyond a gap. Other pages do not, so that paging returns each row once.
func (page *Page) addDigests(b *state.Board, q Query) {
	acrossGap, added := q.Window == nil && q.Before == 0, 0
	previous := func() uint64 {
		w := &window{most: 1}
		w.collect(b, Query{Desk: q.Desk, Thread: q.Thread, Before: page.Oldest})
		if len(w.found) > 0 {
			return w.found[0].Message.Sequence
		}
		if w.why == Whole {
			return 0
		}
		return w.last
	}
	b.SummariesBefore(state.DeskOf(q.Desk), q.Thread, page.Oldest, func(p *boardpb.Posted) bool {
		if p.Erased {
			return acrossGap
		}
		adjoins := previous() <= p.Digest.Through
		if !b.Shows(p) || !adjoins && !acrossGap {
			return false
		}
		if adjoins {
			page.Oldest = p.Digest.From
		}
		page.Rows = slices.Insert(page.Rows, 0, rowOf(b, p))
		added++
		return added < digestsAbove
	})
	if previous() == 0 {
		page.Truncated = Whole
	}
}

func rowOf(b *state.Board, p *boardpb.Posted) Row {
	n := p.Message.Sequence
	return Row{Posted: readable(b, p), Replies: b.CountReplies(n), SupersededBy: b.SupersededBy(n), Mark: b.Mark(b.EntryByRef(state.MessageKey(n)))}
}

// window collects messages from the newest back.
type window struct {
	found  []*boardpb.Posted
	most   int
	bytes  int
	looked int
	last   uint64 // the message that was looked at last
	why    Truncation
}

// collect fills the window from a conversation.
func (w *window) collect(b *state.Board, q Query) {
	desk := state.DeskOf(q.Desk)
	switch {
	case w.most == 0:
	case q.Thread > 0:
		b.Replies(q.Thread, q.Before, func(p *boardpb.Posted) bool {
			return w.look(p) && (!b.Shows(p) || !q.Raw && p.Message.Kind != chat || w.take(p))
		})
		if root := b.Message(q.Thread); w.why == Whole && b.Shows(root) && (q.Before == 0 || q.Thread < q.Before) {
			w.take(root)
		}
	case q.Raw:
		b.Desk(desk, q.Before, func(p *boardpb.Posted) bool { return w.look(p) && (!b.Shows(p) || w.take(p)) })
	default:
		b.Channel(desk, q.Before, func(p *boardpb.Posted) bool { return w.look(p) && (!b.Shows(p) || w.take(p)) })
	}
}

// look counts a message that is looked at, if another one may be.
func (w *window) look(p *boardpb.Posted) bool {
	if w.looked == scanLimit {
		w.why = ScanLimit
		return false
	}
	w.looked++
	w.last = p.Message.Sequence
	return true
}

// take adds a message, if there is room; the first always has.
func (w *window) take(p *boardpb.Posted) bool {
	size := proto.Size(p)
	if len(w.found) == w.most || len(w.found) > 0 && w.bytes+size > pageBytes {
		w.why = WindowFull
		return false
	}
	w.bytes += size
	w.found = append(w.found, p)
	return true
}

const (
	threadsDefault = 5
	threadsMost    = 50
	openingChars   = 60
)

// Thread is a line of the index of a desk.
type Thread struct {
	Root    *boardpb.Message
	Opening string // the beginning of what its first message says
	Replies uint64
	Latest  *boardpb.Message
}

// Threads lists those of a desk that were answered last, the newest first (SPEC TR-9). Limit nil is
// five.
func Threads(b *state.Board, desk string, limit *uint32) (all []Thread, r *boardpb.Result) {
	all, _, r = ThreadsBefore(b, desk, limit, 0)
	return all, r
}

// ThreadsBefore is a page of Threads: those whose latest reply is before a number. Pass next as before
// for the following page; 0 says that there is none.
func ThreadsBefore(b *state.Board, desk string, limit *uint32, before uint64) (all []Thread, next uint64, r *boardpb.Result) {
	if r := board.CheckDesk(desk); r != nil {
		return nil, 0, r
	}
	most := threadsDefault
	if limit != nil {
		most = int(min(*limit, threadsMost))
	}
	if most == 0 {
		return nil, 0, nil
	}
	b.LatestReplies(state.DeskOf(desk), before, func(p *boardpb.Posted) bool {
		if len(all) == most {
			next = all[most-1].Latest.Sequence
			return false
		}
		root := readable(b, b.Message(p.Message.Parent)).Message
		all = append(all, Thread{Root: root, Opening: opening(root.Content), Replies: p.Message.Nth, Latest: p.Message})
		return true
	})
	b.NeedMessages(state.DeskOf(desk), next)
	return all, next, nil
}

// opening is the first characters of a text, without line breaks.
func opening(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	n := 0
	for i := range text {
		if n == openingChars {
			return text[:i] + "…"
		}
		n++
	}
	return text
}
