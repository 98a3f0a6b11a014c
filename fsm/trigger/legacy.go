package trigger

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// Rules that ended with level 7.

// schedulesLackSetRev tells whether a schedule does not record the rev at which it was last set.
func schedulesLackSetRev(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// Rules that ended with level 6.

// doubtStopsAtTriggers tells whether a triggered item gets no warning from the doubtful result that caused it.
func doubtStopsAtTriggers(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// stallsGetOneNotice tells whether a stall gets a single notice, whatever changes while it lasts.
func stallsGetOneNotice(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// restsHideFailures tells whether a stall is put down to resting workers even if the other workers fail its items.
func restsHideFailures(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// Rules that ended with level 5.

// itemsForgetCause tells whether a triggered item does not record the item that caused it.
func itemsForgetCause(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// maxDepthIsFixed tells whether adding a trigger again with another limit on depth is a conflict.
func maxDepthIsFixed(x *state.Txn) bool { return !x.AtLevel(state.Level5) }
