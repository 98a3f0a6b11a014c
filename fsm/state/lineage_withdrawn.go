package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// WithdrawnItems calls each for the items that are outdated, invalidated or moot, in the order of their keys, starting at from.
// The index shows the newest state, even on a Board of an earlier rev, so the caller must judge each item by its record.
func (b *Board) WithdrawnItems(from string, each func(key string, l *boardpb.Lease) bool) {
	pairs, last := treesOf(b).outdated, ""
	if pairs == nil {
		return
	}
	pairs.Ascend(from, func(pair string) bool {
		key, _, _ := strings.Cut(pair, "\x00")
		if key == last {
			return true
		}
		last = key
		l := b.Lease(key)
		return l == nil || each(key, l)
	})
}
