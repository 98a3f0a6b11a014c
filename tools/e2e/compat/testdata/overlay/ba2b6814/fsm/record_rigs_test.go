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
	recordRigs(t, map[string]func(*testing.T){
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
	})
}

// recordRigs runs tests and records their rigs. The name of its caller must start with TestCompatRecordsRigs.
func recordRigs(t *testing.T, tests map[string]func(*testing.T)) {
	for name, test := range tests {
		rigsRecorded.Store(0)
		t.Run(name, func(t *testing.T) { t.Run("rig", test) })
		if rigsRecorded.Load() == 0 {
			t.Errorf("%s left no log: check that recorder.sed fits this release", name)
		}
	}
}

var rigsRecorded atomic.Int64

// keep adds an entry to the rig's log, which is recorded when the test ends. recorder.sed makes the rig call it.
func (r *rig) keep(entry *raft.Log) *raft.Log {
	caller, name, _ := strings.Cut(r.t.Name(), "/")
	if r.kept = append(r.kept, entry); strings.HasPrefix(caller, "TestCompatRecordsRigs") && entry.Index == 1 {
		name = fmt.Sprint(strings.ReplaceAll(name, "/", "-"), "-", rigsRecorded.Add(1))
		r.t.Cleanup(func() { record(r.t.(*testing.T), name, r.kept) })
	}
	return entry
}
