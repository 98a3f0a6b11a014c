package state

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// leveled is a State, a Txn or a Board.
type leveled interface{ AtLevel(level uint32) bool }

// budgetsSkipLearning tells whether a budget that knows no price lets any number of jobs start at once.
func budgetsSkipLearning(in leveled) bool { return !in.AtLevel(Level7) }

// anyReportReplacesEstimate tells whether a lost attempt is charged only what it has reported, however little that is.
func anyReportReplacesEstimate(in leveled) bool { return !in.AtLevel(Level7) }
