//go:build long

package fsm

import (
	"fmt"
	"strings"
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

func TestAClusterFullOfJobsRestoresIntoOneWithALittleLessDisk(t *testing.T) {
	t.Parallel()
	eachTightBudget(t, func(t *testing.T, r budgetRig) {
		j := realJobs()
		posted, loop := j.fill(r), j.open(r)
		for i := range posted {
			j.finish(r, loop, i) // until the reserve is full too
		}
		memory, disk := r.budget().Bytes, r.diskBudget().Bytes
		if err := newDiskRig(t, memory, disk*93/100).restoreFrom(r.fsm.View(), 256<<10, nil); err != nil {
			t.Error(err)
		}
		// With little memory the upload is refused, and with much the board that it adds up to.
		for _, memory := range []uint64{memory, roomyBudget} {
			small := newDiskRig(t, memory, 1<<20)
			err := small.restoreFrom(r.fsm.View(), 256<<10, nil)
			if left := small.fsm.View().DiskUsed(); !strings.Contains(fmt.Sprint(err), "disk budget") || left > 0 {
				t.Errorf("a small cluster answers %v, and keeps %d bytes", err, left)
			}
		}
	})
}

func TestARestoreThatFitsOnlyTheDiskIsRefusedBeforeItHasTakenTheMemory(t *testing.T) {
	t.Parallel()
	from := newDiskRig(t, roomyBudget, roomyBudget)
	for i := range 300 {
		from.must(`post {no_parent: true content: "%060000d"}`, i)
	}
	err := newDiskRig(t, 1<<20, roomyBudget).restoreFrom(from.fsm.View(), 256<<10, nil)
	if !strings.Contains(fmt.Sprint(err), "memory budget of 1.0 MiB has no room for this: the boards would take at least 10.") {
		t.Errorf("want a refusal after 8 MiB of the 17, got %v", err)
	}
}
