package fsm

import "testing"

// TestCompatRecordsRigsOfLevel4 records the random walks of feature level 4, and its tests that cross a bound.
func TestCompatRecordsRigsOfLevel4(t *testing.T) {
	recordRigs(t, map[string]func(*testing.T){
		"steps":                TestStepsAndRemovalsStartNoOtherWorkUnderRandomOperations,
		"follow-ups":           TestFollowUpsAllowForOtherWriters,
		"entry-budget":         TestNoEntryOutgrowsItsBudgetHoweverManyItemsItAffects,
		"entry-puts-off":       TestAnEntryPutsOffLargeCommandsBeyondItsBudgetAndTakesSmallOnes,
		"cancel-alone":         TestACancelStartsNothingAndEndsEvenIfItsCallerHasGone,
		"unsettled":            TestAnUnsettledBoardHoldsUpNeitherExpiriesNorCompletions,
		"list-in-parts":        TestClaimsWaitForTheNextPartOfAListUntilItsCallerHasGone,
		"list-corrected":       TestACorrectedListTakesOverTheRowsOfAnInterruptedOneAndAnotherListDoesNot,
		"second-night":         TestALastStepWaitsOnItsSecondNightHoweverTheFirstWasRemoved,
		"outdated":             TestARetryInStepsCountsAndRedoesEachOutdatedItemOnce,
		"triggers":             TestTriggersPostWhatANaiveModelOwes,
		"trigger-edit":         TestEachStepOfAnEditFiresForItsNewInputs,
		"trigger-reserve":      TestAResultIsTakenEvenIfTheReserveHasNoRoomForItsItem,
		"trigger-order":        TestAMatchingWriteWaitsForTheItemsOfEarlierOnes,
		"trigger-huge":         TestAnItemThatDoesNotFitCostsNoHistoryAndAHugeOneTravelsByItsRef,
		"logs-dropped":         TestTheOldestEndedLogsGoFirstAndNoCountGoes,
		"logs-sums":            TestSumsOutliveTheAttemptsThatAnItemListsButNotTheItem,
		"logs-most-counts":     TestSumsSayHowManyCountsTheyLeaveOut,
		"logs-bad-report":      TestABadReportDoesNotAffectItsCompletion,
		"logs-restored":        TestARestoredBoardKeepsItsLogsAndCounts,
		"attachments-grace":    TestAFileLivesAsLongAsItsReferencesAndTheGrace,
		"attachments-owed":     TestItemsThatATriggerStillOwesKeepTheirFiles,
		"attachments-purge":    TestAPurgeOfManyFilesTakesSeveralSteps,
		"attachments-budget":   TestAtTheMemoryBudgetOnlyTheHolderOfAnItemUploads,
		"landing":              TestAReviewFollowsItsItemThroughAnyHistory,
		"landing-fork":         TestAForkHasTheReviewsOfItsRevAndTheNewestPointers,
		"landing-offer":        TestAnOfferFiresNoTriggerAndLeavesTheLogOpen,
		"landing-reserve":      TestAnOfferThatTheReserveTookCanBeCompleted,
		"landing-limits":       TestTheLimitsOfNotesAndPointers,
		"broken-workers":       TestBrokenWorkersParkNoHealthyItem,
		"worker-awaited":       TestARetryWaitsALimitedTimeForAWorkerThatHasNotFailedIt,
		"worker-backs-off":     TestAWorkerBacksOffProbesAndRecovers,
		"worker-crashed-batch": TestOneCrashedBatchIsOneFailure,
		"worker-stays-broken":  TestAWorkerThatStaysBrokenUsesUpOneItemAnHourAtMost,
		"reserve-held":         TestWhatAHeldItemNeedsUsesTheReserve,
		"reserve-shared":       TestAHolderLeavesRoomForLocksAndResultsAndOthersGetNone,
		"reserve-failures":     TestFailedAttemptsAtTheBudgetLeaveTheReserveToResults,
		"restore-delays":       TestARestoreKeepsWhatIsLeftOfEveryDelayAndWindow,
		"restore-in-parts":     TestAnUploadSurvivesRepeatedPartsRestartsAndARiseOfTheLevel,
	})
}
