package state

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.

// leveled is a State, a Txn or a Board.
type leveled interface{ AtLevel(level uint32) bool }

// budgetsSkipLearning tells whether a budget that knows no price lets any number of jobs start at once.
func budgetsSkipLearning(in leveled) bool { return !in.AtLevel(Level7) }

// anyReportReplacesEstimate tells whether a lost attempt is charged only what it has reported, however little that is.
func anyReportReplacesEstimate(in leveled) bool { return !in.AtLevel(Level7) }

// waitsGrowUnchecked tells whether the waits of jobs store the records of new and changed items without asking for room.
func waitsGrowUnchecked(in leveled) bool { return !in.AtLevel(Level7) }

// firingsGrowUnchecked tells whether items are granted and completed although their firings have no room.
func firingsGrowUnchecked(in leveled) bool { return !in.AtLevel(Level7) }

// ItemsInheritByKey tells whether a new item is taken for an earlier one under its key, and so gets that one's children,
// questions, results and triggered items, and holds up its schedule.
func ItemsInheritByKey(in leveled) bool { return !in.AtLevel(Level7) }

// forgetsRemovedQuestions tells whether a board keeps no trace of the keys whose questions it has removed.
func forgetsRemovedQuestions(in leveled) bool { return !in.AtLevel(Level7) }

// PostsUncountedMarkers tells whether a message is posted although a vote, a retraction or a mention in it has no effect.
func PostsUncountedMarkers(in leveled) bool { return !in.AtLevel(Level7) }

// IntervalsForgetZone tells whether a schedule loses its time zone when it gets an interval, so that its next cron expression is in UTC.
func IntervalsForgetZone(in leveled) bool { return !in.AtLevel(Level7) }

// mixesLogsUnrecorded tells whether neither a loop nor a log records which items one job may have run together.
func mixesLogsUnrecorded(in leveled) bool { return !in.AtLevel(Level7) }

// forksIgnoreLostWaits tells whether a fork of the past is made although one of its jobs lacks the waits that it had then.
func forksIgnoreLostWaits(in leveled) bool { return !in.AtLevel(Level7) }

// windowsBeginWithCluster tells whether a restore counts what was spent before this cluster began as spent at its beginning.
func windowsBeginWithCluster(in leveled) bool { return !in.AtLevel(Level7) }

// citesSkippedNumbers tells whether a version or a generation below a key's first one can be cited.
func citesSkippedNumbers(in leveled) bool { return !in.AtLevel(Level7) }

// jobsWriteWithoutLoop tells whether a version has a loop only if its command had one.
func jobsWriteWithoutLoop(in leveled) bool { return !in.AtLevel(Level7) }

// handsOnAnyResult tells whether an item starts, with a warning at most, although its inputs are outdated, invalidated or gone. A job
// then also drops its waits when it is done, and keeps its steps when a wait begins anew.
func handsOnAnyResult(in leveled) bool { return !in.AtLevel(Level7) }

// ChildrenStayUnlinked tells whether a child knows its parent only by ChildOf, and loses its ancestors when that parent is removed.
func ChildrenStayUnlinked(in leveled) bool { return !in.AtLevel(Level7) }

// PurgesKeepChildrenOfPurged tells whether a purge keeps an item for the sake of another that the same purge removes later.
func PurgesKeepChildrenOfPurged(in leveled) bool { return !in.AtLevel(Level7) }

// BudgetsMindCase tells whether a budget for USD ignores what jobs report as usd.
func BudgetsMindCase(in leveled) bool { return !in.AtLevel(Level7) }
