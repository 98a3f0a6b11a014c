package insight

import "raftboard/fsm/state"

// EachDescendant visits the descendants of an item that the reader's token reaches, each behind its parent. parent counts the
// visits: it is 0 for the item itself, and 1 for the first descendant.
func EachDescendant(b *state.Board, key string, each func(key string, parent int)) {
	for _, m := range membersOf(b, key) {
		if m.parent >= 0 {
			each(m.key, m.parent)
		}
	}
}
