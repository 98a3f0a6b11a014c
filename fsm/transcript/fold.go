package transcript

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/internal/testing/planted"
)

// Said is a trace with what a fold needs to know of its message.
type Said struct {
	Sequence uint64
	Age      uint64 // messages of the desk that were said since
	Author   string
	Agent    bool // others move no standing
	Leads    bool // may take back what others said
	Trace    *boardpb.Trace

	grounds []uint64 // what it cites, without what was taken back
	invalid bool     // its message was invalidated
	unsound []uint64 // what it cites that was invalidated, or rests on an invalidated record
}

// Turn is how many messages an agent wrote.
type Turn struct {
	Agent    string
	Messages uint64
}

// Room is what was said last on a desk, for folds (SPEC TR-35): as it was posted, whatever a digest
// made of it, and without events, so that none of them ages what was argued.
type Room struct {
	At    uint64 // the newest message; 0: nothing was said
	Said  []Said
	Turns []Turn // in the order of their first message

	first  uint64         // the oldest message
	turnOf map[string]int // by agent, its place in Turns
}

// Listen reads the newest message up to `at`, 0 being the newest of all, and as many before it as
// the window has. It answers bad_key, or bad_request for a window that is none and for what was not
// yet said.
func Listen(b *state.Board, desk string, at, window uint64) (room Room, r *boardpb.Result) {
	if r := firstRefused(board.CheckDesk(desk), checkWindow(window)); r != nil {
		return room, r
	}
	return listen(b, desk, at, window)
}

// ListenSince is Listen with a window that reaches back to the message after, 0 being the start of the desk. The window ends
// earlier where archiving has removed a message, because an older vote might have lost the objection to it. It is never shorter
// than that of DefaultQuorum.
func ListenSince(b *state.Board, desk string, at, after uint64) (room Room, r *boardpb.Result) {
	if r := board.CheckDesk(desk); r != nil {
		return room, r
	}
	after = max(after, b.LastRemoved(state.DeskOf(desk), after, cmp.Or(at, math.MaxUint64)))
	messages := uint64(0)
	b.Chat(state.DeskOf(desk), endingWith(at), func(p *boardpb.Posted) bool {
		isLater := p.Message.Sequence > after
		if isLater && b.Shows(p) {
			messages++
		}
		return isLater
	})
	return listen(b, desk, at, max(messages, DefaultQuorum().Window+1)-1) // a window does not count the newest message
}

// endingWith returns the bound below which a scan gets the messages up to at. For both, 0 stands for the newest.
func endingWith(at uint64) (before uint64) {
	if at == 0 {
		return 0
	}
	return at + 1
}

// LastUnheard returns the newest message before a room that has an agent's vote, or may have had one before it was archived. It is
// 0 if the room has all votes of its desk.
func LastUnheard(b *state.Board, desk string, room Room) uint64 {
	if room.first == 0 {
		return 0
	}
	last := b.LastRemoved(state.DeskOf(desk), 0, room.first)
	b.Chat(state.DeskOf(desk), room.first, func(p *boardpb.Posted) bool {
		if b.Shows(p) && isAgent(p.Message) && len(p.Sidecar.GetTraces()) > 0 {
			last = max(last, p.Message.Sequence)
		}
		return p.Message.Sequence > last
	})
	return last
}

func listen(b *state.Board, desk string, at, window uint64) (room Room, r *boardpb.Result) {
	if b.RemovalOf(at).GetMessage().GetDesk() == state.DeskOf(desk) {
		return room, reachesArchive(at, hintLater)
	}
	if last := b.LastMessage(); at > last {
		return room, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "at", Got: at, Limit: last,
			Message: fmt.Sprintf("at: %d, and the newest message is %d", at, last), Hint: "leave it out for what stands now"}
	}
	most := window + 1
	var rows []*boardpb.Posted
	b.Chat(state.DeskOf(desk), endingWith(at), func(p *boardpb.Posted) bool {
		if b.Shows(p) {
			rows = append(rows, p)
		}
		return uint64(len(rows)) < most
	})
	if r := checkComplete(b, state.DeskOf(desk), at, rows, uint64(len(rows)) == most); r != nil {
		return room, r
	}
	for i := len(rows) - 1; i >= 0; i-- {
		m := rows[i].Message
		room.Said = append(room.Said, saidIn(rows[i], uint64(i))...)
		if isAgent(m) {
			room.count(m.Author.GetId())
		}
		room.first, room.At = cmp.Or(room.first, m.Sequence), m.Sequence
	}
	room.Said = append(room.Said, takenBack(b, room)...)
	if len(rows) > 0 && b.Invalidations() > 0 && !invalidatedMessagesStand(b) {
		earliest, latest := revBounds(b, at, rows[0])
		// An invalidation between the two bounds may have come before the message or after it.
		if newest := markInvalid(b, room.Said, latest); newest > earliest {
			return Room{}, reachesArchive(at, hintLater)
		}
	}
	return room, nil
}

// revBounds returns the earliest and the latest rev at which message number at can have been posted; 0 stands for now. The two
// differ only if archiving has removed the message. It then lies between an earlier message and the record of its removal.
func revBounds(b *state.Board, at uint64, earlier *boardpb.Posted) (earliest, latest uint64) {
	if at == 0 {
		return b.Rev(), b.Rev()
	}
	if record := b.RemovalOf(at); record != nil {
		return earlier.Message.Rev, record.Message.Rev
	}
	rev := cmp.Or(b.Message(at), earlier).Message.Rev
	return rev, rev
}

// markInvalid notes what the invalidations up to a rev mean for each trace. It returns the rev of the newest one that it
// used, or 0.
func markInvalid(b *state.Board, said []Said, rev uint64) (newest uint64) {
	invalid := func(ref string) bool {
		v := b.Invalidation(ref)
		if v == nil || v.Rev > rev {
			return false
		}
		newest = max(newest, v.Rev)
		return true
	}
	unsound := map[uint64]bool{}
	for i, s := range said {
		said[i].invalid = invalid(state.MessageKey(s.Sequence))
		for _, n := range s.Trace.Cites {
			if _, known := unsound[n]; !known {
				ref := state.MessageKey(n)
				unsound[n] = invalid(ref) || slices.ContainsFunc(b.Mark(b.EntryByRef(ref)).GetRestsOn(), invalid)
			}
			if unsound[n] {
				said[i].unsound = append(said[i].unsound, n)
			}
		}
	}
	return newest
}

const hintLater = "ask about a later message, or leave {with-at} out"

// checkComplete refuses a window from which archiving removed messages, because a fold over the rest
// could come to another result. The rows are the newest first.
func checkComplete(b *state.Board, desk string, at uint64, rows []*boardpb.Posted, full bool) *boardpb.Result {
	from := uint64(0)
	if full {
		from = rows[len(rows)-1].Message.Sequence
	}
	b.NeedMessages(desk, from)
	removed := b.LastRemoved(desk, from, cmp.Or(at, math.MaxUint64))
	if removed == 0 {
		return nil
	}
	if newer := sort.Search(len(rows), func(i int) bool { return rows[i].Message.Sequence < removed }); newer > 1 {
		return reachesArchive(removed, "ask for fewer messages: {with-window $n}", newer-1)
	}
	return reachesArchive(removed, hintLater)
}

func reachesArchive(removed uint64, template string, args ...any) *boardpb.Result {
	key := state.MessageKey(removed)
	return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_COMPACTED, Key: key, Message: "the answer depends on " + key + ", which was archived"},
		hint.New(template, args...))
}

func isAgent(m *boardpb.Message) bool {
	return m.Author.GetKind() == boardpb.AuthorKind_AUTHOR_KIND_AGENT
}

func saidIn(p *boardpb.Posted, age uint64) (all []Said) {
	m := p.Message
	for _, t := range p.Sidecar.GetTraces() {
		all = append(all, Said{Sequence: m.Sequence, Age: age, Author: m.Author.GetId(), Agent: isAgent(m), Leads: m.Supervises, Trace: t})
	}
	return all
}

// takenBack is what a room cites of earlier messages that were taken back, and what did that. It is
// too old to count; without it a claim would gain grounds when what it cites leaves the window. Nothing
// is taken back more than once, however often somebody says so, so after the first retraction only those
// are added that take back something more.
func takenBack(b *state.Board, room Room) (all []Said) {
	known, looked := map[uint64]bool{}, map[uint64]bool{}
	for _, s := range room.Said {
		known[s.Sequence], looked[s.Sequence] = true, true
	}
	add := func(p *boardpb.Posted) {
		if n := p.GetMessage().GetSequence(); !known[n] {
			known[n] = true
			all = append(all, saidIn(p, math.MaxUint64)...)
		}
	}
	for _, s := range room.Said {
		for _, n := range s.Trace.Cites {
			if looked[n] {
				continue
			}
			looked[n] = true
			var standing []*boardpb.Trace
			b.Superseding(n, func(by *boardpb.Posted) bool {
				if by.Message.Sequence > room.At {
					return false
				}
				was := len(standing)
				if was == 0 {
					standing = slices.Clone(b.Message(n).GetSidecar().GetTraces())
				}
				standing = slices.DeleteFunc(standing, func(t *boardpb.Trace) bool { return retracts(by, n, t.Topic) })
				if len(standing) != was || was == 0 {
					add(by)
					add(b.Message(n))
				}
				return len(standing) > 0
			})
		}
	}
	return all
}

// retracts tells whether a message takes back what an earlier one said about a topic.
func retracts(by *boardpb.Posted, sequence uint64, topic string) bool {
	return slices.ContainsFunc(by.Sidecar.GetTraces(), func(t *boardpb.Trace) bool {
		return t.Kind == supersede && (t.Topic == "" || t.Topic == topic) && slices.Contains(t.Cites, sequence)
	})
}

func (r *Room) count(agent string) {
	if i, known := r.turnOf[agent]; known {
		r.Turns[i].Messages++
		return
	}
	if r.turnOf == nil {
		r.turnOf = map[string]int{}
	}
	r.turnOf[agent] = len(r.Turns)
	r.Turns = append(r.Turns, Turn{agent, 1})
}

// stillStands are the traces in a window that stand, in reading order: each once, and without what was
// taken back (SPEC TR-15, TR-37 to TR-40). The answer is the same for any order and repetition. Two different
// ones at one place are no transcript: it answers internal.
func stillStands(all []Said, window uint64) ([]Said, *boardpb.Result) {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b Said) int {
		return cmp.Or(cmp.Compare(a.Sequence, b.Sequence), cmp.Compare(a.Trace.Offset, b.Trace.Offset))
	})
	for i := 1; i < len(all); i++ {
		if a, b := all[i-1], all[i]; a.Sequence == b.Sequence && a.Trace.Offset == b.Trace.Offset && !a.same(b) {
			return nil, board.Explain(&boardpb.Result{Code: boardpb.Code_CODE_INTERNAL,
				Message: fmt.Sprintf("two different traces at byte %d of %s", b.Trace.Offset, state.MessageKey(b.Sequence)),
				Hint:    "nothing was changed; report it with the log of a node"})
		}
	}
	all = slices.CompactFunc(all, func(a, b Said) bool { return a.Sequence == b.Sequence && a.Trace.Offset == b.Trace.Offset })
	return slices.DeleteFunc(withoutRetired(all), func(s Said) bool { return s.Age > window }), nil
}

func (s Said) same(o Said) bool {
	return s.Age == o.Age && s.Author == o.Author && s.Agent == o.Agent && s.Leads == o.Leads && proto.Equal(s.Trace, o.Trace)
}

// withoutRetired leaves out what a later message took back, and from the grounds of the others the
// messages of which nothing stands. That a supersede was itself taken back changes nothing.
func withoutRetired(all []Said) (left []Said) {
	supersedes := map[uint64][]Said{} // by what they take back
	for _, s := range all {
		if s.Trace.Kind == supersede {
			for _, n := range s.Trace.Cites {
				supersedes[n] = append(supersedes[n], s)
			}
		}
	}
	gone := map[uint64]bool{}
	for _, s := range all {
		if s.invalid || slices.ContainsFunc(supersedes[s.Sequence], s.retiredBy) && !planted.Bug("M39") { // the bug: it goes on counting
			gone[s.Sequence] = true
		} else {
			left = append(left, s)
		}
	}
	for _, s := range left {
		delete(gone, s.Sequence)
	}
	for i, s := range left {
		if s.Trace.Kind == supersede {
			continue // it names what it takes back, which grounds nothing
		}
		for _, n := range s.Trace.Cites {
			if !gone[n] && !slices.Contains(s.unsound, n) {
				left[i].grounds = append(left[i].grounds, n)
			}
		}
	}
	return left
}

// retiredBy tells whether a supersede of this message takes this trace back.
func (s Said) retiredBy(by Said) bool {
	return (by.Leads || by.Author == s.Author) && (by.Trace.Topic == "" || by.Trace.Topic == s.Trace.Topic)
}

const (
	propose   = boardpb.TraceKind_TRACE_KIND_PROPOSE
	support   = boardpb.TraceKind_TRACE_KIND_SUPPORT
	object    = boardpb.TraceKind_TRACE_KIND_OBJECT
	refute    = boardpb.TraceKind_TRACE_KIND_REFUTE
	evidence  = boardpb.TraceKind_TRACE_KIND_EVIDENCE
	question  = boardpb.TraceKind_TRACE_KIND_QUESTION
	commit    = boardpb.TraceKind_TRACE_KIND_COMMIT
	deferring = boardpb.TraceKind_TRACE_KIND_DEFER
	supersede = boardpb.TraceKind_TRACE_KIND_SUPERSEDE
)

// advocates tells whether a trace speaks for a topic.
func (s Said) advocates() bool {
	return s.Agent && s.Trace.Topic != "" && (s.Trace.Kind == propose || s.Trace.Kind == support)
}
