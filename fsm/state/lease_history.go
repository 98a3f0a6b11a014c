package state

import boardpb "raftboard/fsm/pb"

// LeaseHistory returns the states of a key's lease that the board still has, the oldest first. The last is the present one, even
// if b shows an earlier rev.
func (b *Board) LeaseHistory(key string) []*boardpb.Lease {
	stored, _ := leaseTable.in(b.published).get(key, b.at)
	return stored.history()
}

func (s storedLease) history() (states []*boardpb.Lease) {
	if s.now == nil {
		return nil
	}
	rec := leaseStates(s, "") // nobody looks at the digests
	for _, p := range rec.all() {
		states = append(states, p.lease())
	}
	return states
}
