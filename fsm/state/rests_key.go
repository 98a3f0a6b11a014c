package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// InvalidationsOf is EachInvalidation for the versions of one key.
func (b *Board) InvalidationsOf(key string, each func(*boardpb.Invalidation) bool) {
	prefix := "kv:" + key + "@"
	markTable.in(b.published).ascend(prefix, b.at, func(ref string, v *boardpb.Invalidation) bool {
		return strings.HasPrefix(ref, prefix) && (v.Rev > b.Rev() || each(v))
	})
}
