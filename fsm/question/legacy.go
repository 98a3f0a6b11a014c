package question

import "raftboard/fsm/state"

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// outdatedJobsUseAnswers tells whether a job that is outdated still uses a new answer, without being redone.
func outdatedJobsUseAnswers(b *state.Board) bool { return !b.AtLevel(state.Level7) }
