package client

import (
	"context"
	"strings"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Generation asks the board for this loop's newest claim of a key, and whether the loop still holds it.
// The generation is 0 if the key's record remembers no claim by this loop. It is meant for attached loops,
// which have no Lease for what an earlier process claimed. The key "phase:ID" finds a lock, but only while it is held.
func (l *Loop) Generation(ctx context.Context, key string) (generation uint64, held bool, err error) {
	if strings.HasPrefix(key, "phase:") {
		answer, _, err := l.b.LoopStatus(ctx, l.ID(), ReadOptions{})
		for _, lock := range answer.GetLeases() {
			if lock.GetKey() == key {
				return lock.GetGeneration(), true, nil
			}
		}
		return 0, false, err
	}
	// The key sorts before all that it is a prefix of, so the first page has it.
	answer, _, err := l.b.Leases(ctx, &wirepb.LeasesQuery{Pattern: key, Limit: 1, States: []boardpb.LeaseState{
		boardpb.LeaseState_LEASE_STATE_HELD, boardpb.LeaseState_LEASE_STATE_FREE,
		boardpb.LeaseState_LEASE_STATE_PARKED, boardpb.LeaseState_LEASE_STATE_DONE}}, ReadOptions{})
	if len(answer.GetLeases()) == 0 {
		return 0, false, err
	}
	lease := answer.GetLeases()[0].GetLease()
	if lease.GetState() == boardpb.LeaseState_LEASE_STATE_HELD && lease.GetLoop() == l.ID() {
		return lease.GetGeneration(), true, nil
	}
	for _, previous := range lease.GetPrevious() {
		if previous.GetLoop() == l.ID() {
			return previous.GetGeneration(), false, nil
		}
	}
	return 0, false, nil
}
