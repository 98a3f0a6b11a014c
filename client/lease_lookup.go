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
	// The pattern may also match longer keys, but the key itself sorts before them, so one row is enough.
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

// EndedElsewhere asks the board whether another process has completed, failed, suspended or released the item under this lease. A
// program can do that if it was given the lease's loop and generation. If so, the lease's Context ends. [Board.Work] and
// [Lease.Finish] then send nothing more for the lease, and report the same Attempt as this call, whatever the work returned.
// EndedElsewhere returns false if the lease lives, if it was lost, or if the board does not answer within a few seconds.
func (l *Lease) EndedElsewhere(ctx context.Context) (Attempt, bool) {
	if ended := l.elsewhere.Load(); ended != nil {
		return *ended, true
	}
	record := l.record(ctx)
	for _, p := range record.GetPrevious() {
		switch p.EndedBy {
		case boardpb.EndedBy_ENDED_BY_COMPLETED, boardpb.EndedBy_ENDED_BY_FAILED, boardpb.EndedBy_ENDED_BY_RELEASED:
			if p.Generation == l.Generation() {
				ended, _ := l.attemptIn(record)
				l.elsewhere.Store(&ended)
				l.finish()
				return ended, true
			}
		}
	}
	return Attempt{}, false
}
