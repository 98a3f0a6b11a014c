package transcript

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Why is the reason that no delta can be given, so that the conversation must be projected anew.
type Why uint8

// A delta is given, or the participant does not know this desk but others, or too much was said
// since, or the board does not hold the message that the watermark stands at (SPEC TR-27).
const (
	Given Why = iota
	ConversationChanged
	GapTooLarge
	WatermarkUnavailable
)

// Delta is what a participant was not yet shown of a conversation.
type Delta struct {
	Rows  []Row
	Token string // commits it; "": there is nothing to commit
	More  bool   // of one answer's size: the next delta goes on
	Why   Why
}

// DeltaQuery asks for a delta.
type DeltaQuery struct {
	Participant string
	Desk        string
	Thread      uint64
	Before      uint64 // a message that the participant knows; 0: up to the newest
	CatchUp     bool   // deliver a gap of any size in pages, instead of answering GapTooLarge
}

// DeltaOf proposes a delta and changes nothing: until its token is committed, it is the same again,
// and longer (SPEC TR-24 to TR-28). It answers not_initialized for a conversation that was not
// projected yet, not_found for a thread that the desk does not have, and watermark_regression.
func DeltaOf(b *state.Board, q DeltaQuery) (Delta, *boardpb.Result) {
	if r := board.CheckDesk(q.Desk); r != nil {
		return Delta{}, r
	}
	if b.RemovalOf(q.Thread) != nil {
		return Delta{}, board.Explain(board.MissingMessage(b, q.Thread))
	}
	desk := state.DeskOf(q.Desk)
	all, newest := b.Watermarks(q.Participant), b.LastMessage()
	mark := watermarkOf(all, desk, q.Thread)
	threadMissing := q.Thread > 0 && b.Message(q.Thread).GetMessage().GetDesk() != desk
	if mark == nil {
		if threadMissing {
			return Delta{}, board.Explain(board.MissingMessage(b, q.Thread))
		}
		if len(all) > 0 && !slices.ContainsFunc(all, func(w *boardpb.Watermark) bool { return w.Desk == desk }) {
			return Delta{Why: ConversationChanged}, nil
		}
		return Delta{}, board.Explain(notInitialized(desk, q.Thread))
	}
	if mark.Sequence > newest || threadMissing {
		return Delta{Why: WatermarkUnavailable}, nil
	}
	to, exclusive := upTo(q.Before, newest)
	if to < mark.Sequence {
		return Delta{}, board.Explain(&boardpb.Result{Code: boardpb.Code_CODE_WATERMARK_REGRESSION, Got: to, Limit: mark.Sequence})
	}
	if to == mark.Sequence {
		return Delta{}, nil
	}
	return unseen(b, mark, to, exclusive, q.CatchUp), nil
}

// upTo is where a watermark goes. It never passes the newest message, or the next one would not be
// shown. A message that the participant knows is not shown to it.
func upTo(before, newest uint64) (to uint64, exclusive bool) {
	if before == 0 || before > newest {
		return newest, false
	}
	return before, true
}

// unseen collects the messages of a conversation behind a watermark. It delivers the digest in the place
// of archived ones, even if the participant knows the stub: it may not know those that left none.
func unseen(b *state.Board, mark *boardpb.Watermark, to uint64, exclusive, catchUp bool) Delta {
	d, looked, bytes := Delta{}, 0, 0
	reached, digests := mark.Sequence, map[*boardpb.Posted]bool{}
	see := func(p *boardpb.Posted) bool {
		n := p.Message.Sequence
		if n > to || n == to && exclusive && p.Archived == nil {
			return false
		}
		if looked++; looked > scanLimit {
			if d.More = true; !catchUp {
				d = Delta{Why: GapTooLarge}
			}
			return false
		}
		if d.More {
			return !catchUp // go on to see how much there is
		}
		_, skip := slices.BinarySearch(mark.PresentAbove, n)
		switch {
		case p.Message.Kind != chat:
			skip = true
		case p.Archived != nil:
			p = digestFor(b, p)
			skip, digests[p] = digests[p], true
		}
		if !skip {
			if bytes += proto.Size(p); bytes > pageBytes && len(d.Rows) > 0 {
				d.More = true
				return true
			}
			d.Rows = append(d.Rows, rowOf(b, p))
		}
		reached = n
		return true
	}
	b.Since(mark.Desk, mark.Thread, mark.Sequence, see)
	if d.Why != Given {
		return d
	}
	if d.More {
		to = reached
	}
	d.Token = board.Token{Desk: mark.Desk, Thread: mark.Thread, Sequence: to, Version: mark.Version}.String()
	return d
}

// BeginToken begins the deltas of a conversation where a projection of it ends.
func BeginToken(b *state.Board, q DeltaQuery) string {
	desk := state.DeskOf(q.Desk)
	to, _ := upTo(q.Before, b.LastMessage())
	mark := watermarkOf(b.Watermarks(q.Participant), desk, q.Thread)
	return board.Token{Desk: desk, Thread: q.Thread, Sequence: to, Version: mark.GetVersion()}.String()
}

func watermarkOf(all []*boardpb.Watermark, desk string, thread uint64) *boardpb.Watermark {
	for _, w := range all {
		if w.Desk == desk && w.Thread == thread {
			return w
		}
	}
	return nil
}

func notInitialized(desk string, thread uint64) *boardpb.Result {
	r := &boardpb.Result{Code: boardpb.Code_CODE_NOT_INITIALIZED, Field: desk}
	if thread > 0 {
		r.Key = state.MessageKey(thread)
	}
	return r
}

// commitDelta moves a watermark, if it is still the one that the token was made from.
func commitDelta(x *state.Txn, o *boardpb.CommitDelta) *boardpb.Result {
	t, _ := board.ParseToken(o.Token)
	who := board.Caller(x)
	mark := x.Watermark(who, t.Desk, t.Thread)
	switch {
	case mark.GetVersion() != t.Version:
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_CONFLICT, Version: mark.GetVersion(), Got: t.Version, Field: board.FieldToken}
	case t.Sequence > x.NextSequence()-1:
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "token", Message: fmt.Sprintf("token: %s was not said yet", state.MessageKey(t.Sequence)),
			Hint: "take the token of a delta or a projection"}
	case t.Sequence < mark.GetSequence():
		return &boardpb.Result{Code: boardpb.Code_CODE_WATERMARK_REGRESSION, Got: t.Sequence, Limit: mark.Sequence}
	case mark == nil && t.Thread > 0 && x.Message(t.Thread).GetMessage().GetDesk() != t.Desk:
		return board.MissingMessage(x, t.Thread)
	case mark == nil:
		if n := len(x.Watermarks(who)); n >= state.MaxConversations {
			return &boardpb.Result{Code: boardpb.Code_CODE_TOO_MANY_CONVERSATIONS, Got: uint64(n) + 1, Limit: state.MaxConversations}
		}
		if r := board.RoomFor(x, t.Desk, state.WatermarkBytes); r != nil {
			return r
		}
	}
	above := slices.DeleteFunc(slices.Clone(mark.GetPresentAbove()), func(n uint64) bool { return n <= t.Sequence })
	return keep(x, &boardpb.Watermark{Principal: who, Desk: t.Desk, Thread: t.Thread, Sequence: t.Sequence, PresentAbove: above, Version: x.Rev()})
}

func keep(x *state.Txn, w *boardpb.Watermark) *boardpb.Result {
	x.PutWatermark(w)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_READ, Surface: boardpb.Surface_SURFACE_TRANSCRIPT, Key: state.MessageKey(w.Sequence), Reason: w.Desk})
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Version: w.Version}
}

// notePresent adds a message to what a participant knows of a conversation. One that it knows
// changes nothing.
func notePresent(x *state.Txn, o *boardpb.NotePresent) *boardpb.Result {
	desk := state.DeskOf(o.Desk)
	mark := x.Watermark(board.Caller(x), desk, o.Thread)
	if mark == nil {
		return notInitialized(desk, o.Thread)
	}
	at, known := slices.BinarySearch(mark.PresentAbove, o.Sequence)
	switch {
	case x.Message(o.Sequence).GetMessage().GetDesk() != desk:
		return board.MissingMessage(x, o.Sequence)
	case known || o.Sequence <= mark.Sequence:
		return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Version: mark.Version}
	case len(mark.PresentAbove) == state.MaxPresent:
		return &boardpb.Result{Code: boardpb.Code_CODE_PRESENT_SET_OVERFLOW, Got: state.MaxPresent + 1, Limit: state.MaxPresent}
	}
	next := proto.CloneOf(mark)
	next.PresentAbove = slices.Insert(next.PresentAbove, at, o.Sequence)
	return keep(x, next)
}

// dropConversation makes room for another conversation. One that nobody began is dropped already.
func dropConversation(x *state.Txn, o *boardpb.DropConversation) *boardpb.Result {
	if mark := x.Watermark(board.Caller(x), state.DeskOf(o.Desk), o.Thread); mark != nil {
		x.DropWatermark(mark)
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_READ, Surface: boardpb.Surface_SURFACE_TRANSCRIPT, Reason: mark.Desk})
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}

// importWatermarks replaces all that is known of what a participant was shown.
func importWatermarks(x *state.Txn, o *boardpb.ImportWatermarks) *boardpb.Result {
	who := board.Caller(x)
	for _, old := range x.Watermarks(who) {
		x.DropWatermark(old)
	}
	if r := board.RoomFor(x, "", state.WatermarkBytes*uint64(len(o.Watermarks))); r != nil {
		return r
	}
	for _, w := range o.Watermarks {
		next := proto.CloneOf(w)
		next.Principal, next.Desk, next.Version = who, state.DeskOf(w.Desk), x.Rev()
		x.PutWatermark(next)
	}
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_READ, Surface: boardpb.Surface_SURFACE_TRANSCRIPT, Reason: fmt.Sprintf("%d conversations were taken over", len(o.Watermarks))})
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}
}
