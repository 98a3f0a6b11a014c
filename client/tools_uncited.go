package client

import (
	"context"
	"fmt"
	"strings"

	"raftboard/client/modeltext"
	boardpb "raftboard/fsm/pb"
)

// A model often names a source in its text, and forgets to cite it. The tools that write then add a note to their answer.

// text joins all fields of the input in which a model may mention a source.
func (in writeInput) text() string { return in.Content + " " + in.Summary + " " + in.Source }

// uncited returns a note on the references that a write mentions but does not cite. The write has already succeeded, so a failed
// read here costs only the note.
func (t toolbox) uncited(ctx context.Context, w modeltext.Written) string {
	newestVersion := func(key string) uint64 {
		const limit, after = 1, ""
		page, _, _ := t.b.List(ctx, key, limit, after, ReadOptions{})
		if len(page.GetItems()) == 0 {
			return 0
		}
		return page.Items[0].Version
	}
	return w.Uncited(newestVersion)
}

// uncitedInItem is uncited for bb_append. If the board has dropped the entry as a duplicate, only the citations of the
// earlier entry count.
func (t toolbox) uncitedInItem(ctx context.Context, in writeInput, r *boardpb.Result) string {
	w := modeltext.Written{Text: in.text(), Cites: in.Cites, Own: fmt.Sprintf("%s@%d", r.Key, r.Version), Mend: modeltext.AppendAgain}
	if r.DuplicateOf != "" {
		if earlier := t.repeated(ctx, r); earlier != nil {
			// The citations of this write were dropped with it, so they count only as mentions.
			w.Text += " " + strings.Join(in.Cites, " ")
			w.Cites = earlier.Cites
		}
	}
	return t.uncited(ctx, w)
}
