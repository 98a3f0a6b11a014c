//go:build long

package fsm

import (
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The node of 512 MiB is scaled down, with its feed.
func TestADiskBudgetHoldsEightTimesTheFinishedJobsAndFourTimesTheWaitingOnes(t *testing.T) {
	t.Parallel()
	const scale = 16
	budget, j := state.SafeBudget(512<<20)/scale, realJobs()
	finish := func(r budgetRig) (done int) {
		r.must(`board_set {name: "default" settings {max_changes: %d}}`, state.DefaultChanges/scale)
		for loop := j.open(r); j.post(r, done).Outcome == boardpb.Outcome_OUTCOME_OK; done++ {
			r.wantOK(j.finish(r, loop, done))
		}
		return done
	}
	for times, count := range map[int]func(budgetRig) int{8: finish, 4: j.fill} {
		inMemory, onDisk := count(budgetRigAt(t, state.Level5, budget)), count(newDiskRig(t, budget, roomyBudget))
		t.Logf("%d items fit at level 5, and %d with a disk budget", scale*inMemory, scale*onDisk)
		if onDisk <= times*inMemory {
			t.Errorf("want more than %d times as many", times)
		}
	}
}
