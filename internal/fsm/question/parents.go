package question

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const parentsShown = 10

// Parents lists the first few items that have a key as a child or in a wait, as far as the reader may see them.
func Parents(b *state.Board, key string) (parents []string) {
	b.AllAwaited(key, func(a *boardpb.Awaited) bool {
		if a.Item == key && b.Scope().Reaches(a.Key) && !slices.Contains(parents, a.Key) {
			parents = append(parents, a.Key)
		}
		return a.Item == key && len(parents) < parentsShown
	})
	return parents
}
