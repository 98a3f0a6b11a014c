package board

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// resumedWaitsNeedNoRoom tells whether an interrupted wait takes in any number of items when its job asks again.
func resumedWaitsNeedNoRoom(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// reviewsHaveNoDefaultLimit tells whether a board without max_rounds lets jobs send a result back without end.
func reviewsHaveNoDefaultLimit(b withSettings) bool { return !b.AtLevel(state.Level7) }
