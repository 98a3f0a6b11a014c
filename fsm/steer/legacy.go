package steer

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// retryIsNarrowerThanUnpark tells whether a retry leaves two cases to the operations unpark and reopen: a supervisor who brings back
// the items of others, and a key that was claimed without a post.
func retryIsNarrowerThanUnpark(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// retryLeavesParents tells whether a retry with dependents only names the jobs that have waited for a result, instead of redoing them.
func retryLeavesParents(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// newWindowsBeginEmpty tells whether a budget loses its sum when a command replaces it by one with another window.
func newWindowsBeginEmpty(x *state.Txn) bool { return !x.AtLevel(state.Level7) }
