package fsm

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

// TestCompatRecordsRigs records the release's own random walks, and its tests that cross a bound.
func TestCompatRecordsRigs(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"queue":            TestTheQueueKeepsItsInvariantsUnderRandomOperations,
		"steering":         TestSteeringKeepsTheInvariantsOfTheQueueUnderRandomOperations,
		"retry-in-steps":   TestARetryInManyStepsNeverLetsAnItemRunBeforeItsPrerequisite,
		"cancel-in-steps":  TestACancelReachesAllDependentsInBoundedSteps,
		"dry-run-in-steps": TestADryRunCountsADependentOnceThatAnEarlierStepHasPassed,
		"purge-in-steps":   TestAPurgeInStepsGivesAllTheRoomBack,
		"most-dependents":  TestOneCompletionUnblocksAsManyDependentsAsAnItemMayHave,
		"most-rules":       TestABoardRefusesOneRuleTooManyAndTakesItWhenAnotherIsLifted,
		"last-steps":       TestPostingALastStepDoesNotTouchTheOthers,
		"locks":            TestRandomRequestsForLocksGetWhatANaiveModelGrants,
		"pages-of-locks":   TestLocksAreListedAndForcedInPages,
		"batches":          TestABatchDoesWhatItsStepsDoOneByOne,
		"full-batch":       TestAFullAnswerGrantsNoMoreAndLosesNoValue,
		"budget":           TestAtTheBudgetNewWorkIsRefusedWhileFinishingAndPurgingGoOn,
		"budget-reserve":   TestResultsEndAtTheReserveAndAnItemCanStillBeFinishedWithoutOne,
		"budget-claims":    TestClaimsAndReleasesDoNotGrowAFullClusterWithoutEnd,
		"budget-rise":      TestAnUpgradedClusterKeepsItsSettingsAndRoomForWhatItHolds,
		"budget-restore":   TestABoardThatFillsTheBudgetIsRestoredIntoAnEmptyClusterButNotIntoAFullOne,
		"budget-parts":     TestThePartsOfARestoreEndAtTheBudget,
	} {
		before := rigsRecorded.Load()
		t.Run(name, func(t *testing.T) { t.Run("rig", test) })
		if rigsRecorded.Load() == before {
			t.Errorf("%s left no log: check that recorder.sed fits this release", name)
		}
	}
}

var rigsRecorded atomic.Int64

// keep adds an entry to the rig's log, which is recorded when the test ends. recorder.sed makes the rig call it.
func (r *rig) keep(entry *raft.Log) *raft.Log {
	name, wanted := strings.CutPrefix(r.t.Name(), "TestCompatRecordsRigs/")
	if r.kept = append(r.kept, entry); wanted && entry.Index == 1 {
		name = fmt.Sprint(strings.ReplaceAll(name, "/", "-"), "-", rigsRecorded.Add(1))
		r.t.Cleanup(func() { record(r.t.(*testing.T), name, r.kept) })
	}
	return entry
}
