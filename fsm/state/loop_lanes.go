package state

import "strings"

// KeptIDs lists the ids of the answers that the board keeps for retries of commands. It returns up to limit ids that begin with
// prefix, in order, starting at from. It leaves out the answers that this Txn has added or dropped.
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
