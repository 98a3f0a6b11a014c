package state

import boardpb "raftboard/fsm/pb"

// missedRestores is how many board restores a survivor may have missed without a generation being granted twice.
// A far larger gap would push generations past 2^53, where many JSON readers round them.
const missedRestores = 100

// LiftGenerations puts all future generations above those that a lost cluster granted after this state.
func (s *State) LiftGenerations(wallMs int64) {
	s.SetCluster(func(c *boardpb.ClusterRecord) { c.Restores += missedRestores + 1 })
	// The clock puts a second recovery from the same data above the first. It stays well below the next restore.
	byClock := min(uint64(max(wallMs, 0))/4, RestoredGenerations*7/8)
	cluster := s.boards[ClusterBoard]
	cluster.head.generationFloor = s.cluster.Restores*RestoredGenerations + byClock
	s.touch(cluster)
}

// Reincarnate gives a board a new incarnation, and the generations that LiftGenerations chose.
func (x *Txn) Reincarnate(incarnation string) {
	x.head.incarnation, x.head.restores = incarnation, x.s.cluster.Restores
}

// liftedGeneration is the floor that restores and recoveries have set. The floor of a recovery also covers
// later boards, because the lost cluster may have had one of the same name.
func (x *Txn) liftedGeneration() uint64 {
	floor := x.head.restores * RestoredGenerations
	if x.s.cluster.Restores > missedRestores && x.AtLevel(Level2) {
		return max(floor, x.s.boards[ClusterBoard].head.generationFloor)
	}
	return floor
}

// recoveredRestores is the count of restores that a new board starts with. Its backups carry the count to other clusters.
func (s *State) recoveredRestores() uint64 {
	if cluster := s.boards[ClusterBoard]; cluster != nil && s.AtLevel(Level2) {
		return cluster.head.generationFloor / RestoredGenerations
	}
	return 0
}
