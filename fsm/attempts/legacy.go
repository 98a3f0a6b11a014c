package attempts

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// Rules that ended with level 7.

// failsWithoutEnd tells whether a claim without a limit lets an item fail any number of times.
func failsWithoutEnd(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// linksLeaveSharedLog tells whether a log does not record the other items whose reports link to it.
func linksLeaveSharedLog(x *state.Txn) bool { return !x.AtLevel(state.Level7) }

// Rules that ended with level 6.

// zeroCountsGoUnnoted tells whether a job that reports a count of 0 looks like one that has not reported that count.
func zeroCountsGoUnnoted(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// retryLeavesKeeperWait tells whether the wait for the host that has a job's output counts from the job's end, even after a retry.
func retryLeavesKeeperWait(x *state.Txn) bool { return !x.AtLevel(state.Level6) }

// Rules that ended with level 5.

// judgesWholeWorkers tells whether only workers have streaks, and not their slots, and no worker rides out an outage.
func judgesWholeWorkers(b Board) bool { return !b.AtLevel(state.Level5) }

// redrawsCountAsSilence tells whether a job that only redraws a progress bar seems to have printed nothing.
func redrawsCountAsSilence(x *state.Txn) bool { return !x.AtLevel(state.Level5) }
