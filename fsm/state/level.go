package state

// Level2 is the first feature level after the release of format 1. A rule that changes what the state
// machine decides or stores applies only from the entry that raises the level, so an older log
// replays as it ran.
const Level2 = 2

// AtLevel tells whether the rules of a feature level apply.
func (s *State) AtLevel(level uint32) bool { return s.cluster.Level >= level }

// AtLevel tells whether the rules of a feature level apply to this commit.
func (x *Txn) AtLevel(level uint32) bool { return x.s.AtLevel(level) }

// AtLevel tells whether the cluster had reached a feature level when the View was made.
func (b *Board) AtLevel(level uint32) bool { return b.view.cluster.Level >= level }
