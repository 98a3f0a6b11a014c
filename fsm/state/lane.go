package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// KeptIDs lists the ids of up to limit remembered answers that have a prefix, in order, starting at
// from. It does not see what this Txn has added.
func (x *Txn) KeptIDs(prefix, from string, limit int) (ids []string) {
	keptTable.on(x.b).index.Ascend(from, func(id string, _ *Record[*boardpb.Kept]) bool {
		if !strings.HasPrefix(id, prefix) {
			return false
		}
		if x.Kept(id) != nil {
			ids = append(ids, id)
		}
		return len(ids) < limit
	})
	return ids
}
