package watch

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
	"raftboard/node"
	"raftboard/transport/internal/anykey"
	"raftboard/transport/internal/limits"
	"raftboard/transport/internal/member"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

const (
	bookmarkEvery   = 30 * time.Second // on an idle stream; clients are promised one every 60 s
	watchEvents     = 256              // the events of one message; it takes more only to finish a rev
	watchBytes      = 64 << 10         // the bytes of one message; it takes more only to finish a rev
	snapshotPinned  = 5 * time.Minute  // how long a snapshot may hold its View
	aheadWait       = 5 * time.Second  // how long a watch waits for a starting rev that this node does not have yet
	snapshotPerPage = 256
)

// watchService is what watches need of the service: linearizable Views, read receipts, and recovery from panics.
type watchService interface {
	ServedView(context.Context, *node.Node, *state.View) (*state.View, *boardpb.Result)
	View(context.Context, *node.Node, node.Consistency) (*state.View, *boardpb.Result)
	ReadMessage(ctx context.Context, n *node.Node, board string, actor *boardpb.Actor, m *wirepb.WatchResponse)
	Survives(func() *boardpb.Result) *boardpb.Result
}

// Hub serves all watches of one node.
type Hub struct {
	Member   *member.Local
	Service  watchService
	Metrics  interface{ Dropped() }
	Watchers *limits.Gate // watches with a stream of their own
	Together *limits.Gate // watches on shared streams
	Shared   *limits.Gate // those streams
	AnyKey   bool         // a first write declares its namespace

	bells      bells
	followers  followers
	eventCache eventCache
}

// watch is one watcher: a cursor over the events of a board. The events are replicated state, so any node can serve a watch
// without asking the leader. They are read at the pace of the stream, which has a small buffer. A reader that takes nothing for
// limits.SlowAfter is cut off, and told the rev to resume from.
type watch struct {
	hub     *Hub
	node    *node.Node
	actor   *boardpb.Actor
	request *wirepb.WatchRequest
	name    string // of the board
	query   *board.EventQuery
	values  bool

	incarnation string
	next        uint64 // the lowest rev not yet read

	roster *member.Roster // the cluster's addresses as the watcher knows them; it is sent the new ones when they change

	send   func(context.Context, *Sending) error
	cursor atomic.Uint64 // the lowest rev the stream has not taken

	joined <-chan struct{}                       // signals that others want to share this watch; nil unless it is on a sharedStream
	admit  func(context.Context) *boardpb.Result // lets those others catch up and join
}

// ServeWatch runs one watch until it is cancelled or cut off. send writes to the stream, and is called from one goroutine. The
// Result says why the watch ended, and its rev is where to resume. It is nil or empty if the caller went away.
func (s *Hub) ServeWatch(ctx context.Context, actor *boardpb.Actor, request *wirepb.WatchRequest,
	send func(*Sending) error) *boardpb.Result {
	if refused := s.Member.NotDraining(); refused != nil {
		return refused
	}
	if refused := s.Watchers.Enter(); refused != nil {
		return refused
	}
	defer s.Watchers.Leave()
	w, first, refused := s.openWatch(ctx, actor, request)
	if refused != nil {
		return refused
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	out := newTimedSender(send)
	ended := make(chan *boardpb.Result, 1)
	w.send = out.put
	go func() {
		ended <- w.runAndReport(ctx, func(ctx context.Context) *boardpb.Result { return w.run(ctx, first) })
	}()
	select {
	case cut := <-ended:
		return cut
	case <-out.stalled.C: // returning ends the stream, and so the blocked send
		r := s.tooSlow("resume from the rev named, and read faster")
		r.Rev = w.cursor.Load()
		return r
	}
}

func (s *Hub) tooSlow(hint string) *boardpb.Result {
	s.Metrics.Dropped()
	return refusal.New(boardpb.Code_CODE_SLOW_READER, fmt.Sprintf("the reader took nothing for %v and its buffer is full", limits.SlowAfter), hint)
}

// runAndReport calls run, and returns why the watch ended. It also sends that reason to the reader, unless the reader was too
// slow. It needs a goroutine of its own, because the handler must stay free to end a stream on which a send blocks.
func (w *watch) runAndReport(ctx context.Context, run func(context.Context) *boardpb.Result) (cut *boardpb.Result) {
	cut = w.hub.Service.Survives(func() *boardpb.Result { return run(ctx) })
	switch {
	case cut == nil:
	case cut.Code == boardpb.Code_CODE_SLOW_READER:
		w.hub.Metrics.Dropped()
	default:
		w.put(ctx, cutMessage(cut))
	}
	return cut
}

// openWatch checks a request and finds where it begins. The View is the one to begin with.
func (s *Hub) openWatch(ctx context.Context, actor *boardpb.Actor, request *wirepb.WatchRequest) (*watch, *state.View, *boardpb.Result) {
	n := s.Member.Node.Load()
	if n == nil {
		return nil, nil, s.Member.NoMember()
	}
	view := n.View()
	// Check the request before any wait. This node may not have the board yet, and any other board will do for that check.
	likely := view.Board(request.Board)
	if likely == nil {
		likely = view.Board(state.DefaultBoard) // the patterns are checked alike for every board
	}
	if _, refused := watchQuery(likely, request); refused != nil {
		return nil, nil, refused
	}
	var refused *boardpb.Result
	switch start := request.Start.(type) {
	case *wirepb.WatchRequest_FromRev:
		if b := view.Board(request.Board); b == nil || start.FromRev > b.Rev()+1 {
			view, refused = s.viewAhead(ctx, n, request, start.FromRev)
		}
	case *wirepb.WatchRequest_Snapshot, *wirepb.WatchRequest_Now:
		view, refused = s.Service.View(ctx, n, node.Consistency{Board: request.Board})
	default:
		return nil, nil, refusal.BadField("start", "a watch needs a start: from_rev, snapshot or now", "give one of them")
	}
	if refused == nil {
		view, refused = s.Service.ServedView(ctx, n, view)
	}
	if refused != nil {
		return nil, nil, refused
	}
	if refused := query.MayWatch(view, actor, request); refused != nil {
		return nil, nil, refused
	}
	b, refused := query.BoardOf(view, request.Board, request.Incarnation)
	if refused != nil {
		return nil, nil, refused
	}
	query, refused := watchQuery(b, request)
	if refused != nil {
		return nil, nil, refused
	}
	w := &watch{
		hub: s, node: n, actor: actor, request: request, name: request.Board, query: query, values: request.IncludeValues,
		incarnation: b.Incarnation(), next: b.Rev() + 1, roster: s.Member.Roster(),
	}
	if from, given := request.Start.(*wirepb.WatchRequest_FromRev); given {
		w.next = max(from.FromRev, 1)
		if planted.Bug("M16a") && w.next > 1 { // a bug for the fault tests: it starts one rev late
			w.next++
		}
		if planted.Bug("M16b") && w.next > 1 { // a bug for the fault tests: it starts one rev early
			w.next--
		}
		if refused := w.retained(b); refused != nil {
			return nil, nil, refused
		}
	}
	w.cursor.Store(w.next)
	return w, view, nil
}

// watchQuery checks the request's patterns and filters, and compiles them. It runs before the watch begins (TRIALS T-54).
func watchQuery(b *state.Board, request *wirepb.WatchRequest) (*board.EventQuery, *boardpb.Result) {
	if len(request.Patterns) == 0 {
		return nil, refusal.BadField("patterns", "a watch names no patterns", `give at least one; "**" is everything`)
	}
	return board.NewEventQuery(b, board.EventFilter{Kinds: request.Kinds, Patterns: request.Patterns, To: request.To,
		Execution: request.Execution})
}

// viewAhead serves a watch that starts above this node's newest rev. A linearizable View shows whether the cluster has that rev,
// and this node then has it too.
func (s *Hub) viewAhead(ctx context.Context, n *node.Node, request *wirepb.WatchRequest, from uint64) (*state.View, *boardpb.Result) {
	ctx, cancel := context.WithTimeout(ctx, aheadWait)
	defer cancel()
	view, refused := s.Service.View(ctx, n, node.Consistency{Board: request.Board})
	if refused != nil {
		r := refusal.New(boardpb.Code_CODE_READ_TIMEOUT,
			fmt.Sprintf("rev %d is not here yet, and the cluster could not be asked: %s", from, refused.Message),
			"watch at another node")
		r.RetryAfterMs = refusal.RetryAfterMs
		return nil, r
	}
	b, refused := query.BoardOf(view, request.Board, request.Incarnation)
	if refused != nil {
		return nil, refused // the revs of another incarnation cannot be compared
	}
	if from > b.Rev()+1 {
		r := refusal.BadField("from_rev", fmt.Sprintf("from_rev is %d, the board is at rev %d", from, b.Rev()),
			fmt.Sprintf("the highest start is %d, which waits for the next event", b.Rev()+1))
		r.Rev, r.Incarnation = b.Rev(), b.Incarnation()
		return nil, r
	}
	return view, nil
}

// run sends the snapshot and the past events, then a bookmark, and then the new events. A bookmark is a message without events,
// which says that the watcher has caught up to a rev.
func (w *watch) run(ctx context.Context, view *state.View) *boardpb.Result {
	opened := &wirepb.WatchOpened{Rev: w.next, Incarnation: w.incarnation, NodeId: w.hub.Member.Self.Id,
		Unmatched: w.query.Unmatched()}
	if w.hub.AnyKey {
		opened.Unmatched = anykey.NeverMatched(view.Board(w.name).Schema(), opened.Unmatched)
	}
	if cut := w.put(ctx, &wirepb.WatchResponse{Message: &wirepb.WatchResponse_Opened{Opened: opened}, Members: w.roster.List}); cut != nil {
		return cut
	}
	if w.request.GetSnapshot() {
		if cut := w.snapshot(ctx, view.Board(w.name).For(w.actor).In(w.request.Execution)); cut != nil {
			return cut
		}
	}
	if _, cut := w.catchUp(ctx); cut != nil {
		return cut
	}
	w.subscribe()
	if cut := w.put(ctx, bookmark(w.next-1)); cut != nil {
		return cut
	}
	return w.follow(ctx)
}

// follow sends new events until something ends the watch. It holds no View while it waits, so it keeps no old state in memory.
func (w *watch) follow(ctx context.Context) *boardpb.Result {
	bell := w.hub.bells.enter(w.name, w.node.View())
	defer w.hub.bells.leave(w.name, bell)
	idle, age := time.NewTimer(bookmarkEvery), time.NewTimer(limits.StreamAge)
	defer idle.Stop()
	defer age.Stop()
	for {
		changed := bell.changed()
		// planted.Bug is true only in the fault tests. Bug M17 shows events that are in the log but not committed. Nothing wakes a
		// watcher for those, so it polls.
		if planted.Bug("M17") {
			soon := make(chan struct{})
			time.AfterFunc(20*time.Millisecond, func() { close(soon) })
			changed = soon
		}
		progress, cut := w.catchUp(ctx)
		if cut != nil {
			return cut
		}
		if progress {
			idle.Reset(bookmarkEvery)
		}
		select {
		case <-changed:
		case <-w.joined:
			if cut := w.admit(ctx); cut != nil {
				return cut
			}
		case <-idle.C:
			if cut := w.put(ctx, bookmark(w.next-1)); cut != nil {
				return cut
			}
			idle.Reset(bookmarkEvery)
		case <-w.roster.Outdated:
			if cut := w.announceMembers(ctx); cut != nil {
				return cut
			}
		case <-age.C:
			return w.cut(boardpb.Code_CODE_UNAVAILABLE, "the watch is old; open it anew, so that load spreads")
		case <-w.hub.Member.Draining:
			return w.cut(boardpb.Code_CODE_UNAVAILABLE, "this node is stopping")
		case <-ctx.Done():
			return nil
		}
	}
}

// announceMembers sends the cluster's new addresses. They travel in a bookmark, because clients of every release accept a bookmark
// at any time.
func (w *watch) announceMembers(ctx context.Context) *boardpb.Result {
	w.roster = w.hub.Member.Roster()
	m := bookmark(w.next - 1)
	m.Members = w.roster.List
	return w.put(ctx, m)
}

// subscribe does nothing in a normal build. A classic bug of feeds is to miss an event between reading the past and subscribing to
// the new events. A cursor needs no subscription, and so cannot have that bug. The fault tests plant it here.
func (w *watch) subscribe() {
	planted.Point("feed-subscribe")
	if planted.Bug("M19") { // the bug: it goes on from where the board is by now
		w.next = max(w.next, w.node.View().Board(w.name).Rev()+1)
	}
}

// put is deliver for a message that no other watcher shares.
func (w *watch) put(ctx context.Context, m *wirepb.WatchResponse) *boardpb.Result {
	return w.deliver(ctx, &Sending{WatchResponse: m})
}

// deliver sends a message, and moves the cursor. If the stream is gone, it returns an empty Result, which ends the watch and
// which nobody reads.
func (w *watch) deliver(ctx context.Context, m *Sending) *boardpb.Result {
	planted.Point("feed-send")
	if err := w.send(ctx, m); err != nil || ctx.Err() != nil {
		return &boardpb.Result{}
	}
	w.cursor.Store(resumeAfter(m.WatchResponse, w.cursor.Load()))
	if w.values {
		w.hub.Service.ReadMessage(ctx, w.node, w.name, w.actor, m.WatchResponse)
	}
	return nil
}

// cut ends a watch with a reason and the rev to resume from.
func (w *watch) cut(code boardpb.Code, message string) *boardpb.Result {
	r := refusal.New(code, message, "watch again from the rev named, at any node")
	r.Rev, r.Incarnation = w.next, w.incarnation
	if code == boardpb.Code_CODE_UNAVAILABLE {
		r.Proposed, r.RetryAfterMs = boardpb.Proposed_PROPOSED_NO, refusal.RetryAfterMs
	}
	return r
}

func bookmark(rev uint64) *wirepb.WatchResponse {
	return &wirepb.WatchResponse{Live: true, Message: &wirepb.WatchResponse_Bookmark{Bookmark: &wirepb.Bookmark{Rev: rev}}}
}

func cutMessage(why *boardpb.Result) *wirepb.WatchResponse {
	return &wirepb.WatchResponse{Message: &wirepb.WatchResponse_Cut{Cut: why}}
}

// resumeAfter is the rev at which a reader resumes whose last message was m.
func resumeAfter(m *wirepb.WatchResponse, before uint64) uint64 {
	switch m := m.Message.(type) {
	case *wirepb.WatchResponse_Events:
		return m.Events.Events[len(m.Events.Events)-1].Event.Rev + 1
	case *wirepb.WatchResponse_Bookmark:
		return m.Bookmark.Rev + 1
	}
	return before
}
