package state

import boardpb "raftboard/fsm/pb"

// MoveScrubPoint asks each node to remove from its disk all that is gone after this log entry, whose index it returns.
func (s *State) MoveScrubPoint() uint64 {
	// The file of one board has no log index, so only the time tells whether it is older.
	wall := s.Wall()
	s.SetCluster(func(c *boardpb.ClusterRecord) { c.ScrubIndex, c.ScrubWallMs = s.applied, max(c.ScrubWallMs, wall) })
	return s.applied
}

// MoveScrubPoint is that of the State. It holds even if the Txn is discarded, which costs only a needless scrub.
func (x *Txn) MoveScrubPoint() uint64 { return x.s.MoveScrubPoint() }
