package leaseinfo

import boardpb "raftboard/fsm/pb"

const renewalsPerDuration = 3

// MissedKeepalives counts the renewals that are overdue at a board time, for a held lease as a read shows it.
// None is due while more than the lease's duration is left, as after a long extension.
func MissedKeepalives(l *boardpb.Lease, now int64) uint32 {
	since := max(l.GetHeartbeatTMs(), l.GetExpiresTMs()-l.GetDurationMs())
	interval := max(1, l.GetDurationMs()/renewalsPerDuration)
	return uint32(max(0, now-since) / interval)
}
