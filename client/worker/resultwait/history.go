package resultwait

import (
	"cmp"
	"context"
	"errors"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// watchLag is how long the watch may be behind a read before the events are read instead.
const watchLag = time.Second

// constant: the events that history understands.
var watchedKinds = []boardpb.Kind{boardpb.Kind_KIND_SET, boardpb.Kind_KIND_INVALIDATE, boardpb.Kind_KIND_COMPLETE,
	boardpb.Kind_KIND_PARK, boardpb.Kind_KIND_CANCEL, boardpb.Kind_KIND_REOPEN, boardpb.Kind_KIND_DELETE}

// history is what the events say has happened to the caller's item, up to its removal. A key can be posted again
// after its item was removed, so a read alone does not show whose item it has found.
type history struct {
	through uint64         // the events up to this revision have been seen, or are known not to have removed the item
	ended   *boardpb.Event // it was completed, parked or cancelled
	removed *boardpb.Event
	written client.Message // its newest value, because keep_done can remove a result before it is read

	firstRev uint64 // the revision of the first read
	firstPos uint64 // the item's place in the order of posting, as the first read found it
}

func (h *history) noteRead(item *wirepb.ItemResult, rev uint64) {
	if h.firstRev == 0 {
		h.through = cmp.Or(h.through, rev)
		h.firstRev = rev
		h.firstPos = item.GetPostedPos()
	}
}

// note takes in a message, and tells whether it may end the wait.
func (h *history) note(m client.Message) (ends bool) {
	if h.removed != nil || m.Rev <= h.through {
		return false
	}
	if m.Event == nil { // the message only says that all events up to its revision have been sent
		h.through = m.Rev
		return false
	}
	h.through = m.Rev - 1 // the revision may have more events
	switch m.Event.Kind {
	case boardpb.Kind_KIND_SET:
		if m.Entry != nil {
			h.written = m
		}
	case boardpb.Kind_KIND_INVALIDATE, boardpb.Kind_KIND_REOPEN:
		h.ended = nil
	case boardpb.Kind_KIND_DELETE:
		h.removed, ends = m.Event, true
	default: // completed, parked or cancelled
		h.ended, ends = m.Event, true
	}
	return ends
}

// explains tells whether the history settles whose item a read at rev has found: either it is the caller's, or the caller's was
// removed.
func (h *history) explains(item *wirepb.ItemResult, rev uint64) bool {
	if h.removed != nil || h.through >= rev {
		return true
	}
	// The item is also the caller's if it has the same place in the order of posting as at the first read, or if the events show
	// its completion.
	isAtSamePlace := h.through >= h.firstRev && h.firstPos > 0 && h.firstPos == item.GetPostedPos()
	isCompletion := h.ended != nil && item.GetDoneWallMs() > 0 && h.ended.Generation == item.Generation
	return isAtSamePlace || isCompletion
}

func (w *waiter) startWatch(ctx context.Context) {
	// No watch starts if one runs already, if the revision to start from is not known yet, or if the time is up.
	if w.messages != nil || w.history.through == 0 || w.timeToNextLook() <= 0 {
		return
	}
	w.messages = make(chan client.Message)
	opts := client.WatchOptions{Patterns: []string{w.key}, Kinds: watchedKinds, FromRev: w.history.through + 1, IncludeValues: true}
	w.helpers.Go(func() { w.forwardWatch(ctx, opts) })
}

// forwardWatch reports no error. Without a watch the wait is only slower, and its reads meet any refusal that matters.
func (w *waiter) forwardWatch(ctx context.Context, opts client.WatchOptions) {
	watch, err := w.board.Watch(ctx, opts)
	for errors.Is(err, client.ErrUnavailable) && ctx.Err() == nil { // each try lasts as long as a call may
		watch, err = w.board.Watch(ctx, opts)
	}
	if err != nil {
		return
	}
	defer watch.Close()
	for m, err := watch.Next(ctx); err == nil; m, err = watch.Next(ctx) {
		select {
		case w.messages <- m:
		case <-ctx.Done():
		}
	}
}

// awaitProof gives the watch a moment to catch up with a read.
func (w *waiter) awaitProof(ctx context.Context, item *wirepb.ItemResult, rev uint64) {
	for late := time.After(watchLag); w.messages != nil && !w.history.explains(item, rev); {
		select {
		case m := <-w.messages:
			w.history.note(m)
		case <-late:
			return
		case <-ctx.Done():
			return
		}
	}
}

// readEvents brings the history up to the present without the watch.
func (w *waiter) readEvents(ctx context.Context) error {
	query := &wirepb.EventsQuery{Patterns: []string{w.key}, Kinds: watchedKinds, AfterRev: w.history.through, AfterWholeRev: true}
	for {
		page, read, err := w.board.Events(ctx, query, client.ReadOptions{})
		if errors.Is(err, client.ErrCompacted) {
			return w.refusal(boardpb.Code_CODE_COMPACTED, "since", "the board no longer has the events that show whether "+w.key+" is still the item that you posted",
				hint.New("check it with {why $key}, and then ask for its result afresh", w.key))
		}
		if err != nil {
			return err
		}
		// The next page begins after the last event of this one. If this page has no event, it begins after the whole of LastRev.
		query.AfterRev, query.AfterSub, query.AfterWholeRev = page.LastRev, 0, true
		for _, e := range page.Events {
			w.history.note(client.Message{Rev: e.Rev, Event: e})
			query.AfterRev, query.AfterSub, query.AfterWholeRev = e.Rev, e.Sub, false
		}
		if !page.HasMore {
			w.history.note(client.Message{Rev: read.Rev})
			return nil
		}
	}
}
