package follow

import (
	"cmp"
	"container/heap"
	"fmt"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// A page ends with the event that reaches one of these limits.
const eventsPerPage, bytesPerPage = 1000, 512 << 10

// A Reader says what its caller may see, beyond the scope that the board knows.
type Reader struct {
	MayReadKey func(key string) bool
	MayReadLog func(l *boardpb.Lease, log *boardpb.AttemptLog) bool
	// MayLag says that the board may be older than the one which gave the cursor. Otherwise such a cursor is refused.
	MayLag bool
}

// A Run has the events that one state of a board has behind a cursor.
type Run struct {
	b      *state.Board
	reader Reader
	root   *boardpb.Lease
	at     cursor
	next   sources

	members int
	isAhead bool // the cursor is from a later state of the board
}

// Open finds the events behind the cursor of a query.
func Open(b *state.Board, q *wirepb.FollowQuery, reader Reader) (*Run, *boardpb.Result) {
	at, refused := parseCursor(q.GetAfter())
	if refused != nil {
		return nil, refused
	}
	root, refused := itemOf(b, q.GetKey())
	if refused != nil {
		return nil, refused
	}
	tag := tagOf(b, root, q.Children)
	switch {
	case at.run == tag, at.run == "":
	case at.run == tagOf(b, root, !q.Children):
		return nil, badCursor(fmt.Sprintf("the cursor was given with children=%v, and fits only that", !q.Children))
	default:
		return nil, badCursor("the cursor is of another key, or of an earlier item or board of this name")
	}
	at.run = tag
	r := &Run{b: b, reader: reader, root: root, at: at, isAhead: at.isAheadOf(b)}
	switch {
	case r.isAhead && !reader.MayLag:
		return nil, badCursor("the cursor is ahead of the board")
	case q.Children && b.HandsUpChildren(): // a cursor would pass the events of those children
		return r, nil
	case !r.isAhead:
		r.gather(q.Children)
	}
	if b.Closed() && !r.HasEvents() && !r.isAhead {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_STOPPING, Key: root.Key,
			Message: fmt.Sprintf("the board is closed, so %s will never end", root.Key), Hint: "fork the board to go on with its items"}
	}
	return r, nil
}

func itemOf(b *state.Board, key string) (*boardpb.Lease, *boardpb.Result) {
	if !b.AtLevel(state.Level7) {
		return nil, hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Key: key,
			Message: fmt.Sprintf("follow needs feature level 7, and the cluster is at level %d", b.Cluster().Level)}, hint.RaiseLevel())
	}
	if l := b.Lease(key); l.GetPosted() {
		return l, nil
	}
	_, _, _, _, refused := board.Get(b, key)
	noItem := &boardpb.Result{Code: boardpb.Code_CODE_WRONG_MODE, Key: key, Message: key + " is not an item, so it has no run to follow"}
	return nil, cmp.Or(refused, hint.Set(noItem, hint.New("read it: {get $key}", key)))
}

// gather finds the first event of each source.
func (r *Run) gather(children bool) {
	members := []*member{{l: r.root}}
	if children {
		members = withDescendants(r.b, members[0])
	}
	for _, m := range members {
		r.add(m)
		if children {
			r.addRemoved(m)
		}
	}
	r.members = len(members)
	heap.Init(&r.next)
}

// Members is how many items the run has.
func (r *Run) Members() int { return r.members }

// HasEvents tells whether a page would have any.
func (r *Run) HasEvents() bool { return len(r.next) > 0 || r.hasEnded() }

// hasEnded tells whether nothing can follow the events that the board has. A follow-up may still reset pieces, or cancel children.
func (r *Run) hasEnded() bool { return isEnding(r.root.Status()) && !r.b.Unsettled() && !r.isAhead }

// Page returns the next events. The end of the followed item comes last whenever it is reached, also for a reader that has it
// already. Such a reader would otherwise wait for ever.
func (r *Run) Page() *wirepb.FollowAnswer {
	page, size := &wirepb.FollowAnswer{}, 0
	add := func(e *wirepb.FollowEvent) {
		if e.Key == r.root.Key && e.State != boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED {
			r.at.status = uint64(e.State)
		}
		e.Cursor = r.at.String()
		page.Events = append(page.Events, e)
		size += len(e.Key) + len(e.Step) + len(e.Value) + len(e.Result) + len(e.Reason) + len(e.Progress)
	}
	for len(r.next) > 0 && len(page.Events) < eventsPerPage && size < bytesPerPage {
		first := r.next[0]
		r.at.pass(first.place)
		add(first.event())
		if first.advance != nil && first.advance() {
			heap.Fix(&r.next, 0)
		} else {
			heap.Pop(&r.next)
		}
	}
	if len(r.next) == 0 && r.hasEnded() {
		add(r.endOf(r.root))
		page.Ended = true
	}
	return page
}

// A source is a series of events in the order of their places.
type source struct {
	place   place
	event   func() *wirepb.FollowEvent // makes the one at place
	advance func() bool                // moves on, and tells whether there is another; nil for a single event
}

// sources is a heap by place.
type sources []*source

func (s sources) Len() int           { return len(s) }
func (s sources) Less(i, j int) bool { return s[i].place.before(s[j].place) }
func (s sources) Swap(i, j int)      { s[i], s[j] = s[j], s[i] }
func (s *sources) Push(v any)        { *s = append(*s, v.(*source)) }

func (s *sources) Pop() any {
	last := (*s)[len(*s)-1]
	*s = (*s)[:len(*s)-1]
	return last
}
