package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// FirstItem is the first key under a prefix, from a key on, that names an item and passes a test, or "". It decodes no record.
func (b *Board) FirstItem(prefix, from string, matches func(key string) bool) (first string) {
	b.packedLeases(max(prefix, from), func(key string, l *packed) bool {
		within := strings.HasPrefix(key, prefix)
		if within && matches(key) && !IsLock(key) && l.status() != boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED {
			first = key
		}
		return within && first == ""
	})
	return first
}
