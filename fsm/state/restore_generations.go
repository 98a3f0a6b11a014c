package state

import boardpb "raftboard/fsm/pb"

// Each grant of a lease has a higher generation than the one before, so that the board can refuse writes by earlier holders. The
// restore of a board, or the recovery of a lost cluster, goes back to an older state. It could therefore grant a generation again
// that some worker still holds. To prevent that, each restore lifts the board's future generations into a new range of
// RestoredGenerations numbers.

// missedRestores is how many ranges a recovery skips. The lost cluster may have restored boards after the state that
// survived, and up to this many such restores cannot make a generation be granted twice.
// A far larger gap would push generations past 2^53, where many JSON readers round them.
const missedRestores = 100

// LiftGenerations runs when a cluster is recovered from this state. It puts all future generations above those that the
// lost cluster may have granted since.
func (s *State) LiftGenerations(wallMs int64) {
	s.SetCluster(func(c *boardpb.ClusterRecord) { c.Restores += missedRestores + 1 })
	// Two recoveries from the same data get the same range. The clock puts the second one higher within it, but well below the next range.
	byClock := min(uint64(max(wallMs, 0))/4, RestoredGenerations*7/8)
	cluster := s.boards[ClusterBoard]
	cluster.head.generationFloor = s.cluster.Restores*RestoredGenerations + byClock
	s.touch(cluster)
}

// Reincarnate gives a board a new incarnation, and moves it to the range of generations that LiftGenerations chose.
func (x *Txn) Reincarnate(incarnation string) {
	x.head.incarnation, x.head.restores = incarnation, x.s.cluster.Restores
}

// liftedGeneration is the floor that restores and recoveries have set for this board's generations. The floor of a recovery also
// covers boards that are made later, because the lost cluster may have had a board of the same name.
func (x *Txn) liftedGeneration() uint64 {
	floor := x.head.restores * RestoredGenerations
	// Each recovery raises the count above missedRestores, so a cluster with a lower count was never recovered.
	if x.s.cluster.Restores > missedRestores && !recoveriesReuseGenerations(x.s) {
		return max(floor, x.s.boards[ClusterBoard].head.generationFloor)
	}
	return floor
}

// recoveredRestores is the count of restores that a new board starts with, which is 0 unless the cluster was recovered.
// The board's backups carry the count to other clusters, so that generations stay high enough there too.
func (s *State) recoveredRestores() uint64 {
	if cluster := s.boards[ClusterBoard]; cluster != nil && !recoveriesReuseGenerations(s) {
		return cluster.head.generationFloor / RestoredGenerations
	}
	return 0
}
