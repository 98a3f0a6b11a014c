package workload

import (
	"context"
	"sync"

	"raftboard/fsm/state"
	"raftboard/jepsen/history"
)

// perOwnedList is how many operations an owned list gets before a fresh one takes its place. Over
// half of them are appends, so the list outgrows the number of versions that a key keeps.
const perOwnedList = 3 * state.DefaultHistoryVersions

// useOwnedLists moves the client to lists in an owned namespace. It fills the first list past the
// number of versions that a key keeps, so that even a short run shows whether items are dropped.
func (w *appender) useOwnedLists(ctx context.Context) {
	w.owner = w.name
	w.lists = newSerials(1, perOwnedList) // one list at a time, so its index below is 0
	var group sync.WaitGroup
	for n := range state.DefaultHistoryVersions + 1 {
		setup := &appender{env: w.env, name: history.Setup, b: w.b, writes: n}
		group.Go(func() { setup.add(ctx, w.listKey(0, w.lists.next(0))) })
	}
	group.Wait()
}
