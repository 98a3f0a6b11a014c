package question

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const parentsShown = 10

// Parents lists the first few items whose jobs have the item key as a child or have waited for it, as far as the reader may see them.
func Parents(b *state.Board, key string) (parents []string) {
	b.AllAwaited(key, func(a *boardpb.Awaited) bool {
		if a.Item == key && b.Scope().Reaches(a.Key) && !slices.Contains(parents, a.Key) {
			parents = append(parents, a.Key)
		}
		return a.Item == key && len(parents) < parentsShown
	})
	return parents
}
