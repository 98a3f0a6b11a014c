//go:build long

package sim_test

import (
	"slices"
	"testing"
	"time"

	"raftboard/jepsen/check"
	"raftboard/jepsen/sim"
)

func TestWorkIsDoneOnceAndNothingIsLostWhenTheLeaderDies(t *testing.T) {
	t.Parallel()
	testWork(t, "work", 3, killLeader, workDemand)
}

func TestWorkIsDoneOnceAndNothingIsLostWhenTheLeaderIsPausedAndResumes(t *testing.T) {
	t.Parallel()
	testWork(t, "work", 1, func(r *sim.Run) { r.PauseLeader(10 * time.Second) }, workDemand)
}

func TestRegistersAreLinearizableWhenTheLeaderIsCutOff(t *testing.T) {
	t.Parallel()
	testRegister(t, "N1 on the leader", func(r *sim.Run) { r.IsolateLeader(6 * time.Second) })
}

func TestRegistersAreLinearizableWhenTheLeaderIsPausedAndResumes(t *testing.T) {
	t.Parallel()
	testRegister(t, "N8 on the leader", func(r *sim.Run) { r.PauseLeader(6 * time.Second) })
}

// TestEveryCheckerCondemnsARunThatWasSpoiled takes one real run that is VALID and spoils
// copies of it: what a bug would have written must be noticed by the checker named.
func TestEveryCheckerCondemnsARunThatWasSpoiled(t *testing.T) {
	t.Parallel()
	h := validWork(t)
	for _, m := range workMutants {
		t.Run(m.name, func(t *testing.T) {
			spoiled := copied(h)
			m.spoil(spoiled)
			found := judge(spoiled, workDemand)
			if !slices.ContainsFunc(found, func(f check.Finding) bool { return f.Checker == m.want }) {
				t.Errorf("%s did not fire: %v", m.want, found)
			}
		})
	}
}

// A leader whose disk hangs for longer than the leases last: board time must stand still, so
// that nobody who works loses an item that could not be renewed.
func TestWorkIsDoneOnceAndNothingIsLostWhenTheLeadersDiskHangs(t *testing.T) {
	t.Parallel()
	demand := workDemand
	demand.States = []check.State{check.Resumed, check.Reclaim, check.FencedWrite, check.Renewed}
	testWork(t, "work", 1, func(r *sim.Run) { r.StallLeader(8 * time.Second) }, demand)
}
