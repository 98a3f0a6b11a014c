package state

import "strings"

// KeptIDs lists the ids of up to limit remembered answers that have a prefix, in order, starting at
// from. It does not see what this Txn has added.
func (x *Txn) KeptIDs(prefix, from string, limit int) (ids []string) {
	keptTable.on(x.b).index.Ascend(from, func(id string, _ *Record[*packed]) bool {
		if !strings.HasPrefix(id, prefix) {
			return false
		}
		if at := keptTable.staged(x).lookup(id); at == nil || !at.drop {
			ids = append(ids, id)
		}
		return len(ids) < limit
	})
	return ids
}
