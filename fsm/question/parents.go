package question

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const parentsShown = 10

// Parents lists the first few parents of the item with this key, as far as the reader may see them. A parent is an item whose job has
// posted this item as a child, or has waited for it.
func Parents(b *state.Board, key string) (parents []string) {
	// In a record, Key is the parent and Item is the child. The walk begins at the records of key, and would go on to those of later items.
	b.AllAwaited(key, func(a *boardpb.Awaited) bool {
		if a.Item == key && b.Scope().Reaches(a.Key) && !slices.Contains(parents, a.Key) {
			parents = append(parents, a.Key)
		}
		return a.Item == key && len(parents) < parentsShown
	})
	return parents
}
