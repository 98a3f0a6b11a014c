package board

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// resumedWaitsNeedNoRoom tells whether an interrupted wait takes in any number of items when its job asks again.
func resumedWaitsNeedNoRoom(x *state.Txn) bool { return !x.AtLevel(state.Level7) }
