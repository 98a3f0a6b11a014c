package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
	wirepb "raftboard/transport/pb"
	"raftboard/transport/transfer"
)

// watchBuffer bounds what a watch holds for a consumer that is busy: so many messages of a node, each
// of at most 256 events and about 64 KiB. When it is full the client stops reading; a server that is
// held up too long cuts the stream off, and the watch goes on from its cursor once there is room.
const watchBuffer = 64

// watchSilence is how long a watch may hear nothing at all before it counts as dead and
// goes elsewhere. Servers send a bookmark at least every 60 s. A path that swallows
// packets is noticed sooner, by pings (pingEvery + pingTimeout).
const watchSilence = 75 * time.Second

// watchOpening is how long a node may take to confirm a watch before another is asked.
const watchOpening = 3 * time.Second

// WatchOptions say what to watch and from where. Without FromRev and Snapshot it starts
// with what happens after Watch returned.
type WatchOptions struct {
	Patterns      []string // at least one; "**" is everything
	FromRev       uint64   // every matching event of this revision and above
	Snapshot      bool     // every matching record at one revision, then the events above it
	IncludeValues bool     // events carry the entry they speak of
	Kinds         []boardpb.Kind
	To            string
	Execution     string      // only what was written in it
	OnState       func(State) // connected and reconnecting, of this watch
	// NoFollow ends the watch once it has delivered what had happened when it was opened. The last message
	// is a bookmark to continue after, and then Next returns io.EOF.
	NoFollow bool
}

// MessageKind is what a Message is.
type MessageKind int

// The kinds of Message.
const (
	MessageEvent         MessageKind = iota + 1 // Event, and Entry if values are included
	MessageSnapshotBegin                        // a snapshot follows; a second one replaces the first, broken off
	MessageEntry                                // Entry, of the snapshot
	MessageSnapshotEnd                          // the snapshot is whole, and shows Rev
	MessageBookmark                             // nothing that matches is missing up to Rev
)

// Message is one thing a watch tells. Rev is always safe to store: a watch FromRev
// Rev+1 continues behind it, except within a snapshot and between events of one revision
// (Event.Sub). Event and Entry are for reading: other watches of the client have the same.
type Message struct {
	Kind      MessageKind
	Rev       uint64
	Event     *boardpb.Event
	Entry     *boardpb.Entry
	ValueGone bool          // the value was trimmed before it could be sent
	Mark      *boardpb.Mark // Entry is invalidated, or rests on a record that is
}

// told is what a node said at once: events, or one other thing.
type told struct {
	one    *Message
	events []*wirepb.WatchEvent
}

// Watch is a stream of a board's changes: in order, without gap or repetition, across
// nodes and failovers. One goroutine reads it; it ends with Close, with the context given
// to Board.Watch, or with the Client.
type Watch struct {
	b      *Board
	opts   WatchOptions
	ctx    context.Context
	cancel context.CancelFunc
	given  <-chan struct{} // ends with the context given to Board.Watch
	out    chan told
	rest   []*wirepb.WatchEvent // taken out, and not yet given to the consumer; its own
	opened chan struct{}        // closed at the first success, or the end

	mu        sync.Mutex
	err       error // why it ended
	unmatched []string
	confirmed bool // a node opened it at least once

	// of whoever reads the stream: the goroutine of the watch, or while it is among others, theirs
	next     uint64 // the lowest revision still wanted; 0: not known yet
	until    uint64 // with NoFollow and FromRev: the revision that must be reached
	whole    bool   // the snapshot, if any, was delivered
	spooling bool   // the consumer was too slow for the node, so the snapshot is taken whole first
	spool    []*wirepb.WatchResponse
	alone    *endpoint // that has no room for it among others
	at       string    // where it is connected, as OnState was told
	firstOne sync.Once
}

// Watch opens a watch and returns once a node has confirmed it. A refusal (bad pattern,
// ErrCompacted, ErrReset) is returned at once; while no node can be reached it tries on
// as long as a call does. Later failures heal by themselves: the watch goes on at another
// node, behind what it delivered. It ends with ErrCompacted if what it still needed is
// gone, with ErrReset if the board is not the same any more.
func (b *Board) Watch(ctx context.Context, opts WatchOptions) (*Watch, error) {
	w := &Watch{b: b, opts: opts, given: ctx.Done(), out: make(chan told, watchBuffer), opened: make(chan struct{}), next: opts.FromRev,
		whole: !opts.Snapshot}
	if err := b.c.checkEncoding(w.request()); err != nil {
		return nil, err
	}
	if opts.NoFollow && opts.FromRev > 0 {
		var err error
		if w.until, err = b.feedHead(ctx, opts); err != nil {
			return nil, err
		}
	}
	w.ctx, w.cancel = context.WithCancel(b.c.outgoing(ctx))
	stop := context.AfterFunc(b.c.ctx, w.cancel)
	if !b.c.start(func() { defer stop(); w.run() }) {
		w.cancel()
		return nil, ErrClosed
	}
	opening, cancel := b.c.withCallLimits(ctx)
	defer cancel()
	select {
	case <-w.opened:
	case <-opening.Done():
		w.Close()
		return nil, b.c.routes.unheard(boardpb.Proposed_PROPOSED_NO, contextError(opening), "no node opened the watch")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.confirmed {
		return nil, w.err
	}
	return w, nil
}

// feedHead finds the newest revision. A watch from now knows it even at a node that lags, and needs
// no other permission than the watch that asks.
func (b *Board) feedHead(ctx context.Context, opts WatchOptions) (uint64, error) {
	opts.FromRev, opts.Snapshot = 0, false
	now, err := b.Watch(ctx, opts)
	if err != nil {
		return 0, err
	}
	defer now.Close()
	bookmark, err := now.Next(ctx)
	return bookmark.Rev, err
}

// Unmatched lists the patterns that no namespace of the board can ever match.
func (w *Watch) Unmatched() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unmatched
}

// Next gives the next message, waiting for it until ctx ends. After the end of the watch
// it gives what was still delivered and then the reason, for ever. One goroutine at a time may call it.
func (w *Watch) Next(ctx context.Context) (Message, error) {
	if len(w.rest) == 0 {
		t, err := w.take(ctx)
		if err != nil {
			return Message{}, err
		}
		if t.one != nil {
			return *t.one, nil
		}
		w.rest = t.events
	}
	e := w.rest[0]
	w.rest = w.rest[1:]
	return Message{Kind: MessageEvent, Rev: e.Event.Rev, Event: e.Event, Entry: e.Entry, ValueGone: e.ValueGone, Mark: e.Mark}, nil
}

// take waits for what a node says next. The context of the watch ends the watch, which ends the wait: a
// select over both would take half as long again as all else that is done for an event.
func (w *Watch) take(ctx context.Context) (t told, err error) {
	ok := false
	if done := ctx.Done(); done == nil || done == w.given {
		t, ok = <-w.out
	} else {
		select {
		case t, ok = <-w.out:
		case <-done:
		}
	}
	switch {
	case ok:
		return t, nil
	case ctx.Err() != nil:
		return t, ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return t, w.err
}

// Close ends the watch; the server's side goes with it.
func (w *Watch) Close() { w.cancel() }

// run keeps a stream open until the watch ends.
func (w *Watch) run() {
	defer w.cancel()
	defer close(w.out)
	for failures := 0; ; {
		token, _ := w.b.c.tokens().current() // if it cannot be read, the stream fails and is tried again
		ep, err := w.b.c.connected(w.ctx, anywhere)
		if err == nil {
			if err = w.stream(ep, &failures); err == errLive {
				err = w.together(ep, token)
			}
			ep.exit()
		}
		w.spooling, w.spool = w.spooling || errors.Is(err, ErrSlowReader), nil
		if err == errBehind {
			continue
		}
		if w.ctx.Err() != nil {
			w.end(w.gone())
			return
		}
		if final(err) {
			if !w.b.c.tokens().replaced(token, err) {
				w.end(w.explainRefusal(err))
				return
			}
			err = errTokenReplaced
		}
		if ep != nil {
			w.state(StateReconnecting, ep.addr, err)
		}
		if w.b.c.rest(w.ctx, backoff(failures, 50*time.Millisecond, time.Second)) != nil {
			w.end(w.gone())
			return
		}
		failures++
	}
}

// gone is why a watch that was not refused is over.
func (w *Watch) gone() error {
	if w.b.c.ctx.Err() != nil {
		return ErrClosed
	}
	return context.Cause(w.ctx)
}

func (w *Watch) end(err error) {
	w.mu.Lock()
	w.err = err
	w.mu.Unlock()
	w.firstOne.Do(func() { close(w.opened) })
}

func (w *Watch) state(kind StateKind, endpoint string, err error) {
	told := kind == StateConnected && w.at == endpoint
	if w.at = ""; kind == StateConnected {
		w.at = endpoint
	}
	if w.opts.OnState != nil && !told {
		w.opts.OnState(State{Kind: kind, Endpoint: endpoint, Err: err})
	}
}

// final says whether an end of the stream ends the watch. What remains (a node that
// drains, lags, is gone or cuts a slow reader off) is healed by going on elsewhere.
func final(err error) bool {
	var e *Error
	if !errors.As(err, &e) {
		return errors.Is(err, ErrClosed) || err == io.EOF
	}
	switch e.Result.Code {
	case boardpb.Code_CODE_UNAVAILABLE, boardpb.Code_CODE_READ_TIMEOUT, boardpb.Code_CODE_SLOW_READER,
		boardpb.Code_CODE_LIMIT_REQUESTS, boardpb.Code_CODE_INTERNAL:
		return false
	}
	return true
}

// errLive ends the stream of a watch that has caught up: it goes on among others.
var errLive = errors.New("nothing is missing")

// stream opens one stream at ep and delivers what it says until it breaks.
func (w *Watch) stream(ep *endpoint, failures *int) error {
	ctx, cancel := context.WithCancelCause(w.ctx)
	defer cancel(nil)
	patience := watchOpening
	if ep.alive() { // the connection is crowded, and a window of bytes may come first
		patience += transfer.Longest(receiveWindow)
	}
	silence := time.AfterFunc(patience, func() { cancel(errSilentWatch) })
	defer silence.Stop()
	stream, err := ep.board.Watch(ctx, w.request())
	for err == nil {
		silence.Reset(patience)
		var resp *wirepb.WatchResponse
		resp, err = stream.Recv()
		silence.Stop() // a busy consumer is not silence
		if err != nil {
			break
		}
		ep.heardWatch(resp)
		ep.c.routes.takeAnnounced(ep, resp.Members)
		if resp.GetOpened() != nil {
			*failures, patience = 0, watchSilence
			w.b.c.routes.answered(ep, resp.GetOpened().NodeId, nil)
			w.state(StateConnected, ep.addr, nil)
		}
		if err := w.deliver(resp, true); err != nil {
			if !final(err) && !errors.Is(err, ErrSlowReader) {
				w.b.c.routes.failed(ep, failedSoon, err, nil)
			}
			return err
		}
		if w.opts.NoFollow {
			if w.whole && w.next > w.until {
				return cmp.Or(w.put(told{one: &Message{Kind: MessageBookmark, Rev: w.next - 1}}, true), io.EOF)
			}
			if resp.GetBookmark() != nil { // this node lags, and its next bookmark is far off
				return cmp.Or(w.b.c.rest(w.ctx, 100*time.Millisecond), errBehind)
			}
			continue
		}
		if resp.Live && w.alone != ep && len(w.out) <= watchBuffer/2 { // or it would be behind again at once
			return errLive
		}
	}
	return ep.broke(ctx, err)
}

// broke is why a stream of watches ended, and notes what that says of the node.
func (e *endpoint) broke(ctx context.Context, err error) error {
	kind := failedSoon
	switch cause := context.Cause(ctx); {
	case cause == errSilentWatch, cause == errConnect:
		err, kind = cause, failedSilent
	case e.c.ctx.Err() != nil:
		return ErrClosed
	case cause != nil:
		return cause // it was we who ended it
	case errors.Is(err, io.EOF):
		err = errors.New("the node ended the stream without a reason")
	default:
		refused := fromStatus(err)
		if final(refused) {
			return refused
		}
		e.c.routes.failed(e, kind, errors.New(refused.Result.Message), nil)
		return refused
	}
	e.c.routes.failed(e, kind, err, nil)
	return err
}

var errSilentWatch = errors.New("nothing was heard, not even a bookmark")

// request continues behind what was delivered. A snapshot that was not delivered whole,
// and a start that was never confirmed, begin anew.
func (w *Watch) request() *wirepb.WatchRequest {
	req := &wirepb.WatchRequest{
		Board: w.b.name, Patterns: w.opts.Patterns, IncludeValues: w.opts.IncludeValues, Kinds: w.opts.Kinds,
		To: w.opts.To, Incarnation: w.b.Incarnation(), Execution: w.opts.Execution,
	}
	switch {
	case !w.whole:
		req.Start = &wirepb.WatchRequest_Snapshot{Snapshot: true}
	case w.next == 0:
		req.Start = &wirepb.WatchRequest_Now{Now: true}
	default:
		req.Start = &wirepb.WatchRequest_FromRev{FromRev: w.next}
	}
	return req
}

// deliver hands one message to the consumer and moves the cursor. With wait the consumer's pace is the
// stream's pace; without, there is errBehind if the consumer has no room.
func (w *Watch) deliver(resp *wirepb.WatchResponse, wait bool) error {
	switch m := resp.Message.(type) {
	case *wirepb.WatchResponse_Opened:
		return w.began(m.Opened, wait)
	case *wirepb.WatchResponse_Entry:
		if w.spooling {
			w.spool = append(w.spool, resp)
			return nil
		}
		return w.putEntry(resp, wait)
	case *wirepb.WatchResponse_SnapshotEnd:
		if err := w.unspool(m.SnapshotEnd.Rev); err != nil {
			return err
		}
		w.whole, w.next = true, m.SnapshotEnd.Rev+1
		w.b.learned("", m.SnapshotEnd.Rev)
		return w.put(told{one: &Message{Kind: MessageSnapshotEnd, Rev: m.SnapshotEnd.Rev}}, wait)
	case *wirepb.WatchResponse_Events:
		return w.events(m.Events.Events, wait)
	case *wirepb.WatchResponse_Bookmark:
		w.next = max(w.next, m.Bookmark.Rev+1)
		w.b.learned("", m.Bookmark.Rev)
		return w.put(told{one: &Message{Kind: MessageBookmark, Rev: m.Bookmark.Rev}}, wait)
	case *wirepb.WatchResponse_Cut:
		if m.Cut.Code == boardpb.Code_CODE_RESET {
			w.b.wasReset()
		}
		return &Error{Result: m.Cut}
	}
	return nil // a message of a newer server: additive, so without meaning for what we asked
}

func (w *Watch) putEntry(m *wirepb.WatchResponse, wait bool) error {
	return w.put(told{one: &Message{Kind: MessageEntry, Rev: m.GetEntry().Rev, Entry: m.GetEntry(), Mark: m.Mark}}, wait)
}

// unspool delivers a snapshot that was taken into memory, at the consumer's pace.
func (w *Watch) unspool(rev uint64) error {
	if !w.spooling {
		return nil
	}
	err := w.put(told{one: &Message{Kind: MessageSnapshotBegin, Rev: rev}}, true)
	for i := 0; i < len(w.spool) && err == nil; i++ {
		err = w.putEntry(w.spool[i], true)
	}
	w.spool = nil
	return err
}

func (w *Watch) began(m *wirepb.WatchOpened, wait bool) error {
	w.b.learned(m.Incarnation, 0)
	if w.next == 0 && w.whole {
		w.next = m.Rev // the lowest revision that this stream will tell of
	}
	w.mu.Lock()
	w.unmatched, w.confirmed = m.Unmatched, true
	w.mu.Unlock()
	w.firstOne.Do(func() { close(w.opened) })
	if !w.whole && !w.spooling {
		return w.put(told{one: &Message{Kind: MessageSnapshotBegin, Rev: m.Rev - 1}}, wait)
	}
	return nil
}

// events delivers whole revisions; what was seen before is dropped.
func (w *Watch) events(list []*wirepb.WatchEvent, wait bool) error {
	for len(list) > 0 && list[0].Event.Rev < w.next && !planted.Bug("M16b") {
		list = list[1:]
	}
	if len(list) == 0 {
		return nil
	}
	if err := w.put(told{events: list}, wait); err != nil {
		return err
	}
	last := list[len(list)-1].Event.Rev
	w.next = max(w.next, last+1)
	w.b.learned("", last)
	return nil
}

func (w *Watch) put(m told, wait bool) error {
	select {
	case w.out <- m:
		return nil
	default:
		if !wait {
			return errBehind
		}
	}
	select {
	case w.out <- m:
		return nil
	case <-w.ctx.Done():
		return w.gone()
	}
}
