package toolset

import (
	"context"

	"raftboard/client"
	"raftboard/client/modeltext"
)

// uncited returns a note for the model about records that its text mentions, but that are missing from the write's
// cites. The write has already happened, so a failed read costs only the note.
func (a *Agent) uncited(ctx context.Context, w modeltext.Written) string {
	ctx, restartTimeout, stop := timeoutPerCall(ctx)
	defer stop()
	newestVersion := func(key string) uint64 {
		restartTimeout()
		page, _, _ := a.board().List(ctx, key, 1, "", client.ReadOptions{})
		if len(page.GetItems()) == 0 {
			return 0
		}
		return page.Items[0].Version
	}
	return w.Uncited(newestVersion)
}

// uncitedInResult is uncited for the result of a completed item. That result cannot be written
// again, so the note asks the model to append a finding instead.
func (a *Agent) uncitedInResult(ctx context.Context, item string, in finishInput) string {
	return a.uncited(ctx, modeltext.Written{Text: in.Content, Cites: in.Cites, Own: item,
		Mend: "first call bb_append with a line that names the item " + item})
}
