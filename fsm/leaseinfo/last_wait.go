package leaseinfo

import boardpb "raftboard/fsm/pb"

// LastWait names the wait that ended an item's last finished attempt, or is "". It also returns that attempt's generation.
// Unlike Lease.Wait, this stays in the item's history: the end of a wait may change a state without adding one.
func LastWait(l *boardpb.Lease) (name string, generation uint64) {
	if len(l.Previous) == 0 {
		return "", 0
	}
	return Suspension(l.Previous[0]), l.Previous[0].Generation
}
