package steer

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// Rules that ended with level 7.

// retryIsNarrowerThanUnpark tells whether a retry leaves two cases to the operations unpark and reopen: a supervisor who brings back
// the items of others, and a key that was claimed without a post.
func retryIsNarrowerThanUnpark(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// retryLeavesParents tells whether a retry with dependents only names the jobs that have waited for a result, instead of redoing them.
func retryLeavesParents(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// newWindowsBeginEmpty tells whether a budget loses its sum when a command replaces it by one with another window.
func newWindowsBeginEmpty(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// rulesLackSetRev tells whether a queue's rule does not record the rev at which it was last set.
func rulesLackSetRev(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// Rules that ended with level 6.

// redoesBeforeRefusingRound tells whether a reviewer's retry of an item that is parked for its rounds still redoes the item's dependents.
func redoesBeforeRefusingRound(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// Rules that ended with level 5.

// retryIgnoresOwnItem tells whether a retry treats the item whose job has sent it like any other.
func retryIgnoresOwnItem(x *state.Txn) bool { return !x.AtLevel(state.Level5) }

// Rules that ended with level 4.

// callerSendsEachStep tells whether the board takes only the steps of a cancel, retry or edit for which the caller sends a command.
func callerSendsEachStep(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// laterStepNeedsItem tells whether a later step of a command on one key is refused if retention has removed the item meanwhile.
func laterStepNeedsItem(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// walksVisitLocks tells whether a step visits the locks on paths as if they were items.
func walksVisitLocks(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// tallyOmitsDone tells whether an edit does not say how many of its items were done already.
func tallyOmitsDone(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// tallyOmitsOutdated tells whether a retry without dependents does not say how many items it makes outdated.
func tallyOmitsOutdated(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// openQueuesOpenAgain tells whether opening a queue that is open already does all the work of opening it.
func openQueuesOpenAgain(x *state.Txn) bool { return !x.AtLevel(state.Level4) }

// questionsMayBeEdited tells whether an edit may replace the value or the files of a job's question.
func questionsMayBeEdited(x *state.Txn) bool { return !x.AtLevel(state.Level7) }
