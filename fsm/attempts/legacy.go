package attempts

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// failsWithoutEnd tells whether a claim without a limit lets an item fail any number of times.
func failsWithoutEnd(x *state.Txn) bool { return !x.AtLevel(state.Level7) }
