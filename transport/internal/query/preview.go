package query

import (
	"cmp"

	"raftboard/fsm/board"
	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// addPreviews adds to a row of a search the preview of a key's value, or those of an item's input, result and error.
func addPreviews(b *state.Board, actor *boardpb.Actor, m board.Match, row *wirepb.SearchRow) {
	if m.Lease == nil { // the key is no item
		const gone = false
		row.Value = valuePreview(b, b.EntryAt(m.Key, cmp.Or(m.Matched, m.Entry).GetVersion()), gone)
		return
	}
	item := m.Values(b)
	row.Input = valuePreview(b, item.Input, item.InputGone)
	row.Result = valuePreview(b, item.Result, item.ResultGone)
	// A result may be stored under another key, which the reader may not be allowed to see.
	if item.Result != nil && item.Result.Key != m.Key {
		if refused := mayReadKey(b, actor, item.Result.Key); refused != nil {
			row.Result = &wirepb.Preview{Withheld: true}
		}
	}
	if p := insight.ErrorPreview(m.Lease); p.Text != "" {
		row.Error = preview(p)
	}
}

func valuePreview(b *state.Board, e *boardpb.Entry, gone bool) *wirepb.Preview {
	switch {
	case gone:
		return &wirepb.Preview{Gone: true}
	case e == nil:
		return nil
	}
	out := preview(insight.ValuePreview(e.Value))
	out.Ref, out.Mark = refOf(e), markInItem(b, e)
	return out
}

func preview(p insight.Preview) *wirepb.Preview {
	return &wirepb.Preview{Text: p.Text, Bytes: p.Bytes, Truncated: p.Truncated}
}
