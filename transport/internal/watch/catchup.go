package watch

import (
	"context"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
	"raftboard/transport/internal/query"
	"raftboard/transport/internal/refusal"
)

// This file reads the events that a watcher lacks, a page at a time, and notices if the board no longer has them.

// catchUp sends all events that this node has and the watcher lacks. It tells whether it sent any.
func (w *watch) catchUp(ctx context.Context) (progress bool, cut *boardpb.Result) {
	for {
		b, cut := w.current()
		if cut != nil || b.Rev() < w.next {
			return progress, cut
		}
		sent, cut := w.sendPage(ctx, b)
		progress = progress || sent
		if cut != nil {
			return progress, cut
		}
	}
}

// sendUpTo sends the events that the watcher lacks, up to the rev of b.
func (w *watch) sendUpTo(ctx context.Context, b *state.Board) (cut *boardpb.Result) {
	for cut == nil && w.next <= b.Rev() {
		_, cut = w.sendPage(ctx, b)
	}
	return cut
}

// sendPage sends one message with the next events of b that match, if there are any.
func (w *watch) sendPage(ctx context.Context, b *state.Board) (sent bool, cut *boardpb.Result) {
	page, next, compacted := w.page(b)
	if compacted != nil {
		return false, compacted
	}
	w.next = next
	if len(page) == 0 {
		return false, nil
	}
	m := joinEvents(page)
	if next > b.Rev() { // with this page, the watcher has caught up
		m = m.live()
	}
	cut = w.deliver(ctx, m)
	return cut == nil, cut
}

// current returns the board as this node has it now, or the reason why the watch must end.
func (w *watch) current() (*state.Board, *boardpb.Result) {
	view := w.node.View()
	if planted.Bug("M17") { // the bug: it shows entries that are in the log but not committed
		if ahead, ok := planted.Noted(w.node).(*state.View); ok && ahead.Applied() > view.Applied() {
			view = ahead
		}
	}
	if refused := query.MayWatch(view, w.actor, w.request); refused != nil {
		refused.Rev = w.next
		return nil, refused
	}
	b := view.Board(w.name)
	if b == nil {
		deleted := w.cut(boardpb.Code_CODE_NOT_FOUND, fmt.Sprintf("board %q was deleted", w.name))
		deleted.RefusedBoard = w.name
		return nil, deleted
	}
	if w.incarnation == "" {
		w.incarnation = b.Incarnation() // the default board has none until its first write
	}
	if b.Incarnation() != w.incarnation {
		r := query.ResetTo(b)
		return nil, r
	}
	return b.For(w.actor), nil
}

// page collects the matching events from w.next on, and returns the rev to go on from. It never splits a rev.
func (w *watch) page(b *state.Board) (page []*encodedEvent, next uint64, compacted *boardpb.Result) {
	next = b.Rev() + 1
	var bytes int
	var last uint64
	const firstEventOfRev = 0
	oldest := b.Events(w.next, firstEventOfRev, w.query.Notes(), func(e *boardpb.Event) bool {
		full := len(page) >= watchEvents || bytes >= watchBytes
		if full && e.Rev != last {
			next = e.Rev
			return false
		}
		if !w.query.Match(e) {
			return true
		}
		var key *state.Key
		if w.values && hasValue(e) {
			key = b.Key(e.Key)
		}
		var mark *boardpb.Mark
		if b.HasMarks() && key.Retains(e.Version) {
			mark = query.MarkOf(b, key.Version(e.Version))
		}
		m := w.hub.eventCache.of(e, key, w.values, mark)
		page = append(page, m)
		last = e.Rev
		bytes += m.bytes.Len()
		return true
	})
	if w.next < oldest {
		if planted.Bug("M18") { // the bug: it skips compacted events without telling the watcher
			w.next = oldest
			return w.page(b)
		}
		return nil, 0, w.compacted(b, oldest)
	}
	return page, next, nil
}

// hasValue says whether an event stored a version that may be shown with it.
func hasValue(e *boardpb.Event) bool {
	switch e.Kind {
	case boardpb.Kind_KIND_SET, boardpb.Kind_KIND_APPEND, boardpb.Kind_KIND_POST:
		return e.Version != 0
	}
	return false
}

// retained refuses a start whose events have been compacted.
func (w *watch) retained(b *state.Board) *boardpb.Result {
	if oldest := w.query.OldestRev(b); w.next < oldest {
		if planted.Bug("M18") {
			w.next = oldest
			return nil
		}
		return w.compacted(b, oldest)
	}
	return nil
}

func (w *watch) compacted(b *state.Board, oldest uint64) *boardpb.Result {
	r := refusal.New(boardpb.Code_CODE_COMPACTED,
		fmt.Sprintf("events of rev %d are no longer kept; the oldest rev that is complete is %d", w.next, oldest),
		"watch with a snapshot, which begins at the present state")
	r.OldestRev, r.Rev, r.Incarnation = oldest, w.next, b.Incarnation()
	return r
}
