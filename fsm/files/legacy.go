package files

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// Rules that ended with level 3.

// seesOnlyWholeFiles tells whether a loop has seen a file only if a single view has shown all of it.
func seesOnlyWholeFiles(x *state.Txn) bool { return !x.AtLevel(state.Level3) }

// Rules that ended with level 2.

// ignoresGuests tells whether everybody counts as waiting although a guest is still at work.
func ignoresGuests(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// failedReplaceOmitsAuthor tells whether a failed replacement does not say who has changed the file since the caller saw it.
func failedReplaceOmitsAuthor(x *state.Txn) bool { return !x.AtLevel(state.Level2) }

// presenceIgnoresFileWork tells whether working on files leaves the time at which a member was last seen as it is.
func presenceIgnoresFileWork(x *state.Txn) bool { return !x.AtLevel(state.Level2) }
