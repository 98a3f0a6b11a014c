package fsm

import (
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// wavesOf runs a queue on twelve slots until nothing starts, and returns how many jobs ran in each wave. A price below 0 is not reported.
func wavesOf(r *queueRig, price float64) (waves []int) {
	for grants := r.claimWave(12); len(grants) > 0; grants = r.claimWave(12) {
		waves = append(waves, len(grants))
		for _, grant := range grants {
			if price >= 0 {
				r.reportsUSD("w1", grant, price)
			}
			r.ends("complete", grant)
		}
	}
	return waves
}

func TestABudgetWidensAsItLearnsThePrice(t *testing.T) {
	for _, c := range []struct {
		usd, price float64
		want       []int
	}{
		{2, 1, []int{1, 1}},
		{10, 1, []int{1, 2, 4, 3}},
		{50, 1, []int{1, 2, 4, 8, 12, 3}},
		{2, 0, []int{1, 2, 4, 8, 12, 3}},
		{2, -1, []int{1, 2, 4, 8, 12, 3}},
	} {
		if got := wavesOf(newBudgetedQueue(t, c.usd, 30), c.price); !slices.Equal(got, c.want) {
			t.Errorf("a budget of %v at a price of %v runs the waves %v, want %v", c.usd, c.price, got, c.want)
		}
	}
}

func TestAFailureWithoutACostTeachesNoPrice(t *testing.T) {
	r := newBudgetedQueue(t, 2, 12)
	r.crashesJob(r.must("claim_next claims/*"))
	if got := len(r.claimWave(12)); got != 1 {
		t.Errorf("%d jobs started, want 1", got)
	}
}

func TestAJobThatWaitsLetsOneOtherStart(t *testing.T) {
	const lend = `op lend_budget {key: "claims/job-0"}`
	r := newBudgetedQueue(t, 50, 12)
	r.refuses(boardpb.Code_CODE_WRONG_STATE, lend)
	parent := r.must("claim_next claims/*")
	for _, want := range []int{1, 0} {
		r.must(lend)
		r.twin = r.restored()
		if got := len(r.claimWave(12)); got != want {
			t.Errorf("%d more jobs started, want %d", got, want)
		}
	}
	r.crashesJob(parent)
	if got := len(r.claimWave(12)); got != 0 {
		t.Errorf("%d jobs started in the place of one that has ended", got)
	}
}
