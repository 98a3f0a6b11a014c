package client

import (
	"context"
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/model/modeltext"
)

// text has all places where a model may name a source in words.
func (in writeInput) text() string { return in.Content + " " + in.Summary + " " + in.Source }

// uncited points out the refs that a write names but does not cite. The write stands, so a failed read costs only the note.
func (t toolbox) uncited(ctx context.Context, w modeltext.Written) string {
	return w.Uncited(func(key string) uint64 {
		page, _, _ := t.b.List(ctx, key, 1, "", ReadOptions{})
		if len(page.GetItems()) == 0 {
			return 0
		}
		return page.Items[0].Version
	})
}

// uncitedInItem is uncited for bb_append. If the board has kept an equal item instead, only the citations of that one count.
func (t toolbox) uncitedInItem(ctx context.Context, in writeInput, r *boardpb.Result) string {
	w := modeltext.Written{Text: in.text(), Cites: in.Cites, Own: fmt.Sprintf("%s@%d", r.Key, r.Version), Mend: modeltext.AppendAgain}
	if r.DuplicateOf != "" {
		kept, _, _ := t.b.History(ctx, r.Key, 1, r.Version+1, ReadOptions{})
		if len(kept.GetEntries()) > 0 {
			w.Text += " " + strings.Join(in.Cites, " ")
			w.Cites = kept.Entries[0].Cites
		}
	}
	return t.uncited(ctx, w)
}
