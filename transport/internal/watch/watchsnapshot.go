package watch

import (
	"context"
	"fmt"
	"time"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/query"
	wirepb "raftboard/transport/pb"
)

// snapshot sends every matching record of a board at one rev, and then a SnapshotEnd. The records come in the order of their
// keys, and the entries of an append key in their own order. A watcher that has not asked for values gets only the headers.
func (w *watch) snapshot(ctx context.Context, b *state.Board) *boardpb.Result {
	over := time.Now().Add(snapshotPinned)
	from, more := "", true
	for more {
		if time.Now().After(over) {
			return w.cut(boardpb.Code_CODE_SLOW_READER, fmt.Sprintf("the snapshot was not taken within %v", snapshotPinned))
		}
		if refused := query.MayWatch(w.node.View(), w.actor, w.request); refused != nil {
			refused.Rev = w.next
			return refused
		}
		var page []state.Entries
		page, from, more = w.records(b, from)
		// Reached returns a refusal if the read has needed history that the board no longer keeps.
		if lost := board.Reached(b); lost != nil {
			return lost
		}
		for _, items := range page {
			for i := range items.Len() {
				e := new(boardpb.Entry)
				if w.values {
					items.Read(i, e)
				} else {
					items.ReadHeader(i, e)
				}
				if cut := w.put(ctx, &wirepb.WatchResponse{Message: &wirepb.WatchResponse_Entry{Entry: e}, Mark: query.MarkOf(b, e)}); cut != nil {
					return cut
				}
			}
		}
	}
	return w.put(ctx, &wirepb.WatchResponse{Message: &wirepb.WatchResponse_SnapshotEnd{
		SnapshotEnd: &wirepb.SnapshotEnd{Rev: b.Rev()},
	}})
}

// records collects the records of the next keys at or behind from.
func (w *watch) records(b *state.Board, from string) (page []state.Entries, next string, more bool) {
	count := 0
	b.Keys(from, func(key string, k *state.Key) bool {
		if count >= snapshotPerPage {
			next, more = key, true
			return false
		}
		if !w.query.MatchKey(key) {
			return true
		}
		if items := k.Items(b.Schema().Find(key)); items.Len() > 0 {
			page, count = append(page, items), count+items.Len()
		}
		return true
	})
	return page, next, more
}
