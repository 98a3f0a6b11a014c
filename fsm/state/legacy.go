package state

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// This file names the rules that only older feature levels have. They stay so that an old log replays as it ran.
// Each predicate is true at the levels that had the rule.

// leveled is a State, a Txn or a Board.
type leveled interface{ AtLevel(level uint32) bool }

// Rules that ended with level 7.

// forgetsDelays tells whether a key without a value is forgotten like any other, although its lease is delayed.
func forgetsDelays(in leveled) bool { return !in.AtLevel(Level7) }

// forksKeepNewestTurns tells whether a fork of an earlier rev has records of the groups that wait now, and not of those that waited then.
func forksKeepNewestTurns(in leveled) bool { return !in.AtLevel(Level7) }

// progressHasNoPlace tells whether the progress of an attempt lacks a place among the pieces of jobs.
func progressHasNoPlace(in leveled) bool { return !in.AtLevel(Level7) }

// waitsTakeInRemovedItems tells whether a wait for a pattern records a matching item as missing, if that item is gone by the time
// that the wait hears of it.
func waitsTakeInRemovedItems(in leveled) bool { return !in.AtLevel(Level7) }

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

// ListsCountAsComplete tells whether a list of items that is posted only in part leaves its queue closed. A second run of a list then
// also posts a row again if the board cannot tell whether the first run has.
func ListsCountAsComplete(in leveled) bool { return !in.AtLevel(Level7) }

// handsOnAnyResult tells whether an item starts, with a warning at most, although its inputs are outdated, invalidated or gone, or a
// question that it needs was answered no. A job then also drops its waits when it is done, and keeps its steps when a wait begins anew.
func handsOnAnyResult(in leveled) bool { return !in.AtLevel(Level7) }

// ChildrenStayUnlinked tells whether a child knows its parent only by ChildOf, and loses its ancestors when that parent is removed.
func ChildrenStayUnlinked(in leveled) bool { return !in.AtLevel(Level7) }

// PurgesKeepChildrenOfPurged tells whether a purge keeps an item for the sake of another that the same purge removes later.
func PurgesKeepChildrenOfPurged(in leveled) bool { return !in.AtLevel(Level7) }

// BudgetsMindCase tells whether a budget for USD ignores what jobs report as usd.
func BudgetsMindCase(in leveled) bool { return !in.AtLevel(Level7) }

// signalsCountAsMissing tells whether a wait with a timeout takes a key that is no item yet for a missing one.
func signalsCountAsMissing(x *Txn) bool { return !x.AtLevel(Level7) }

// Rules that ended with level 6.

// lacksJobWaits tells whether no job can wait, so that an item need not remember its first assignee, and a fork has no wait to interrupt.
func lacksJobWaits(x *Txn) bool { return !x.AtLevel(Level6) }

// doubtsStopAtFirstResult tells whether an item that starts from an incomplete result makes a result without a warning.
func doubtsStopAtFirstResult(x *Txn) bool { return !x.AtLevel(Level6) }

// sharedSearchesFollowAfter tells whether a search for cycles that several items share follows their After too, although it has not
// changed.
func sharedSearchesFollowAfter(x *Txn) bool { return !x.AtLevel(Level6) }

// cycleSearchesFollowDroppedEntries tells whether an item still counts as a follower of an entry that this Txn has taken out of its After.
func cycleSearchesFollowDroppedEntries(x *Txn) bool { return !x.AtLevel(Level6) }

// removalsLackPosition tells whether the counts of removed items do not say when, in the order of posting, the last one was removed.
func removalsLackPosition(x *Txn) bool { return !x.AtLevel(Level6) }

// budgetsUsePlainMean tells whether a budget knows only the plain mean cost of ended attempts, and not that of recent items.
func budgetsUsePlainMean(x *Txn) bool { return !x.AtLevel(Level6) }

// lostAttemptsGoUncharged tells whether an attempt that crashes or reaches its time limit costs only what it has reported.
func lostAttemptsGoUncharged(x *Txn) bool { return !x.AtLevel(Level6) }

// budgetsIgnoreBatchReports tells whether a failed attempt stays out of the mean cost although the first item of its batch has paid for it.
func budgetsIgnoreBatchReports(x *Txn) bool { return !x.AtLevel(Level6) }

// budgetsIgnoreSavedSteps tells whether a job that resumes from saved steps is expected to report a cost again.
func budgetsIgnoreSavedSteps(x *Txn) bool { return !x.AtLevel(Level6) }

// sumsMissUnlistedAttempts tells whether an item's sums ignore a late report of an attempt that the item no longer lists.
func sumsMissUnlistedAttempts(x *Txn) bool { return !x.AtLevel(Level6) }

// stallsForgetNotices tells whether a stall keeps no record of its notices when it starts again, nor of the work that has become due since.
func stallsForgetNotices(x *Txn) bool { return !x.AtLevel(Level6) }

// lacksDiskBudget tells whether large values count against the memory budget, wherever the members keep them.
func lacksDiskBudget(c *boardpb.ClusterRecord) bool { return c.Level < Level6 }

// hashesLongBodies tells whether a long command is remembered by its hash, like a short one, and not by the cheaper checksums.
func hashesLongBodies(level uint32) bool { return level < Level6 }

// Rules that ended with level 5.

// ignoresLineage tells whether a board keeps no record of what an item or a result comes from, and passes no change on to what comes from
// it.
func ignoresLineage(x *Txn) bool { return !x.AtLevel(Level5) }

// ignoresFeeders tells whether followers and claims overlook the items that triggers have yet to post.
func ignoresFeeders(x *Txn) bool { return !x.AtLevel(Level5) }

// retentionIgnoresFollowers tells whether retention removes an item although a follower still waits to read its result.
func retentionIgnoresFollowers(x *Txn) bool { return !x.AtLevel(Level5) }

// forgetsStatusRev tells whether an edit or a checkpoint hides the rev at which an item got its status.
func forgetsStatusRev(x *Txn) bool { return !x.AtLevel(Level5) }

// followUpsMissRestarts tells whether a follow-up goes on from its old place although an earlier one of the same commit has restarted it.
func followUpsMissRestarts(x *Txn) bool { return !x.AtLevel(Level5) }

// assumesFollowerStillWaits tells whether finishing a queue is said to release a follower whenever a follow-up is left to update them.
func assumesFollowerStillWaits(x *Txn) bool { return !x.AtLevel(Level5) }

// removalsCountAsDone tells whether the counts of removed items do not tell the unfinished ones from the done ones.
func removalsCountAsDone(x *Txn) bool { return !x.AtLevel(Level5) }

// lacksDayHistory tells whether a board keeps no history of its queues over the last day.
func lacksDayHistory(x *Txn) bool { return !x.AtLevel(Level5) }

// commitsLeaseByLease tells whether a commit takes each lease through all its stages before it begins with the next.
func commitsLeaseByLease(x *Txn) bool { return !x.AtLevel(Level5) }

// stepsCommitSingly tells whether the steps of a batch never share a Txn.
func stepsCommitSingly(x *Txn) bool { return !x.AtLevel(Level5) }

// retentionFollowsEachStep tells whether retention runs after each step of a batch, and not once after the last.
func retentionFollowsEachStep(s *State) bool { return !s.AtLevel(Level5) }

// Rules that ended with level 4.

// updatesAllWaitersAtOnce tells whether one commit counts a pattern's items and updates an item's dependents and followers, however many
// they are.
func updatesAllWaitersAtOnce(x *Txn) bool { return !x.AtLevel(Level4) }

// forgetsLostPrerequisites tells whether a retried item takes a prerequisite that was removed unfinished for a done one.
func forgetsLostPrerequisites(x *Txn) bool { return !x.AtLevel(Level4) }

// removedItemsMatchForever tells whether any removed item counts as the first match of a pattern for ever, even in a pipeline's next run.
func removedItemsMatchForever(x *Txn) bool { return !x.AtLevel(Level4) }

// cycleSearchesAreExhaustive tells whether a search for cycles runs although the item waits for nothing that waits, and may visit an
// entry's followers again. The visits count as work, which decides where a commit ends.
func cycleSearchesAreExhaustive(x *Txn) bool { return !x.AtLevel(Level4) }

// attemptsHaveNoInbox tells whether no attempt has a read position for the messages to its item.
func attemptsHaveNoInbox(x *Txn) bool { return !x.AtLevel(Level4) }

// newBoardsDiscardLogs tells whether a new board keeps no output of jobs until somebody sets keep_logs.
func newBoardsDiscardLogs(level uint32) bool { return level < Level4 }

// pricesPrerequisitesAsNew tells whether a post needs as much free memory for each prerequisite as for a new lease.
func pricesPrerequisitesAsNew(x *Txn) bool { return !x.AtLevel(Level4) }

// replacedListsAreFree tells whether the memory budget overlooks the Needs and After that an edit has replaced.
func replacedListsAreFree(x *Txn) bool { return !x.AtLevel(Level4) }

// reserveExemptsNothing tells whether the records that a cluster never refuses use up the reserve for results.
func reserveExemptsNothing(s *State) bool { return !s.AtLevel(Level4) }

// restoresIgnoreLoadedStates tells whether a restore needs no memory for the earlier states of leases until the whole board is loaded.
func restoresIgnoreLoadedStates(s *State) bool { return !s.AtLevel(Level4) }

// restoresKeepSavedTimes tells whether a restore leaves board times on the clock of the cluster that saved them.
func restoresKeepSavedTimes(s *State) bool { return !s.AtLevel(Level4) }

// storesUploadsAsSent tells whether the parts of a restore are stored as they came, and not in the compact form.
func storesUploadsAsSent(x *Txn) bool { return !x.AtLevel(Level4) }

var level3BoardSettings = NewBoardSettings(Level3) // constant: they have the same schema as newBoardSettings

// Rules that ended with level 3.

// dropsNamedVersions tells whether a board gives up an old version although it is the input, the result or the partial work of an item.
func dropsNamedVersions(x *Txn) bool { return !x.AtLevel(Level3) }

// forksIgnoreLostVersions tells whether a fork of the past is made although an input or a result that an item had then is gone.
func forksIgnoreLostVersions(s *State) bool { return !s.AtLevel(Level3) }

// itemsInheritAttempts tells whether a new item keeps the attempts that were made under its key before it was posted.
func itemsInheritAttempts(x *Txn) bool { return !x.AtLevel(Level3) }

// missesStagedLinks tells whether a Txn overlooks the dependents and followers that it has itself posted or reopened.
func missesStagedLinks(x *Txn) bool { return !x.AtLevel(Level3) }

// removalsGoUncounted tells whether a board keeps no counts of the items that it has removed.
func removalsGoUncounted(x *Txn) bool { return !x.AtLevel(Level3) }

// archivesDropAnswers tells whether archiving may remove the answer to a question that stays.
func archivesDropAnswers(x *Txn) bool { return !x.AtLevel(Level3) }

// waitsSearchOnlyTheFeed tells whether a wait gives up when the feed is too short or too long to show what has changed.
func waitsSearchOnlyTheFeed(x *Txn) bool { return !x.AtLevel(Level3) }

// newBoardsAreFlat tells whether a new board has no namespaces for nested keys, and has the small limits of DefaultSettings.
func newBoardsAreFlat(level uint32) bool { return level < Level3 }

// lacksMemoryBudget tells whether nothing limits the memory that all boards take together.
func lacksMemoryBudget(s *State) bool { return !s.AtLevel(Level3) }

// restoresAlwaysExport tells whether a restore always builds the board from an export of the folded one, and never from the parts again.
func restoresAlwaysExport(s *State) bool { return !s.AtLevel(Level3) }

// wallTimeOnlyRises tells whether the cluster's wall time stands still after the leader's clock was set back, however far.
func wallTimeOnlyRises(s *State) bool { return !s.AtLevel(Level3) }

// oldestFirstWithNamed is oldestFirst under dropsNamedVersions. It merges board.old with board.named.
func (x *Txn) oldestFirstWithNamed(each func(replaced) bool) {
	from := x.oldFrom // where the walk through board.named continues
	more := true      // false once each has asked to stop
	// namedBefore visits the named versions that were replaced before end.
	namedBefore := func(end replaced) {
		x.b.named.Ascend(from, func(r replaced) bool {
			if r.Before(end) {
				more = each(r)
			}
			return more && r.Before(end)
		})
		from = end
	}
	x.b.old.Ascend(from, func(r replaced) bool {
		namedBefore(r)
		more = more && each(r)
		return more
	})
	if more {
		namedBefore(replaced{by: math.MaxUint64})
	}
}

// Rules that ended with level 2.

// postsGoUnrecorded tells whether an item records neither the version that posted it nor its place in the order of posting.
func postsGoUnrecorded(x *Txn) bool { return !x.AtLevel(Level2) }

// graceExtendsDelays tells whether the grace after an election also extends the delays of items and the timeouts of waits.
func graceExtendsDelays(c *boardpb.ClusterRecord) bool { return c.Level < Level2 }

// hidesUncountedRemovals tells whether a reader is not told that the board has forgotten keys which it has not counted.
func hidesUncountedRemovals(b *Board) bool { return !b.AtLevel(Level2) }

// newNamespacesDropBacklogs tells whether a change of the namespaces makes a board forget the progress of its lists of items.
func newNamespacesDropBacklogs(x *Txn) bool { return !x.AtLevel(Level2) }

// dropsEveryIdleMark tells whether a full board gives up even its oldest invalidation, which warns readers of broken chains of citations.
func dropsEveryIdleMark(x *Txn) bool { return !x.AtLevel(Level2) }

// keepsAllPhaseHistory tells whether neither compaction nor a full board gives up old phase data, decided conflicts or past executions.
func keepsAllPhaseHistory(x *Txn) bool { return !x.AtLevel(Level2) }

// forgetsDeletedFilesByNumber tells whether a board forgets the deleted file with the lowest number, and not the one deleted first.
func forgetsDeletedFilesByNumber(x *Txn) bool { return !x.AtLevel(Level2) }

// onlyGuestsGiveWay tells whether an ended member keeps its place on a board that has no room for a new one.
func onlyGuestsGiveWay(x *Txn) bool { return !x.AtLevel(Level2) }

// ignoresStagedMembers tells whether a guest gives way although this Txn has already dropped it, or has heard from it.
func ignoresStagedMembers(x *Txn) bool { return !x.AtLevel(Level2) }

// tellsOfEarlierEndings tells whether a new loop is told of the members that ended before it was opened.
func tellsOfEarlierEndings(x *Txn) bool { return !x.AtLevel(Level2) }

// treatsAllBoardsAsSmall tells whether work on a whole board takes one log entry, however large the board is.
func treatsAllBoardsAsSmall(s *State) bool { return !s.AtLevel(Level2) }

// restoresKeepAgeOfDone tells whether restored done items keep the time of their end, so that retention may remove them at once.
func restoresKeepAgeOfDone(s *State) bool { return !s.AtLevel(Level2) }

// recoveriesReuseGenerations tells whether a recovered cluster may give out generations that the lost one has given to boards of the same name.
func recoveriesReuseGenerations(s *State) bool { return !s.AtLevel(Level2) }

// NextQueued is the first ready item of a namespace whose position is above after. pos is 0 if there is none. It serves feature
// level 1, which has neither assignees nor rules. What this Txn staged does not show.
func (x *Txn) NextQueued(s *Space, after uint64) (pos uint64, key string) {
	item := x.b.queueOf(s).plain.first(after, nil)
	return item.pos, item.key
}
