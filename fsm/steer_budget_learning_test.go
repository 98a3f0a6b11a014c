package fsm

import (
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/budgettext"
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

func TestWhySaysWhetherThePriceOrTheReserveHoldsItemsBack(t *testing.T) {
	for usd, want := range map[float64]string{50: "show their price", 2: "keeps the rest"} {
		r := newBudgetedQueue(t, usd, 12)
		first := r.must("claim_next claims/*")
		r.reportsUSD("w1", first, 1)
		r.ends("complete", first)
		r.claimWave(12)
		if got := budgettext.Reserved(r.board().HoldOn("claims/job-11").Budget); !strings.Contains(got, want) {
			t.Errorf("a budget of %v %s", usd, got)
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

func TestAJobGetsItsLockWhileTheBudgetLearnsThePrice(t *testing.T) {
	r := newBudgetedQueue(t, 50, 12)
	job := r.must("claim_next claims/*")
	wantHeldBack := func(key string) {
		t.Helper()
		if got := r.run("claim %s", key); got.Field != boardpb.FieldBudgetReserved {
			t.Errorf("the claim of %s: %v", key, got)
		}
	}
	wantHeldBack("claims/job-1")
	ofJob := r.loop
	r.loop = r.must(`op loop_open {ttl_ms: 86400000}`).Loop
	r.must("claim claims/lock")
	r.loop = ofJob
	r.ends("release", job)
	wantHeldBack("claims/other") // without an item, the caller's claims may be jobs themselves
}
