package phase

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// completesDespiteConflicts tells whether a phase can be completed while one of its conflicts is open.
func completesDespiteConflicts(x *state.Txn) bool { return !x.AtLevel(state.Level2) }
