package state

import "raftboard/internal/testing/planted"

// WallSlackMs is how far the leader's clock may be behind the cluster's wall time before that time is set back to match it. While
// the clock is behind by less, the wall time stands still, so that ordinary skew between nodes keeps timestamps in order.
const WallSlackMs = 2000

// nextWall is the cluster's wall time after a log entry with this stamp of the leader's clock. A stamp of 0 carries no time.
func (s *State) nextWall(stamp int64) int64 {
	clockWasSetBack := stamp > 0 && stamp < s.cluster.WallMs-WallSlackMs
	// planted.Bug is true only in tests that switch on a deliberate bug.
	if clockWasSetBack && !wallTimeOnlyRises(s) && !planted.Bug("M46") {
		return stamp
	}
	return max(stamp, s.cluster.WallMs)
}
