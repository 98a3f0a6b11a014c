package fsm

import (
	"testing"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
)

func TestLateCountsOfSixteenLostAttemptsReachTheSumsOnce(t *testing.T) {
	const (
		sum    = `op report {attempts {key: %q generation: %d counts {name: "usd" value: %d rising: true}}}`
		amount = `op add_counts {key: %q generation: %d counts {name: "usd" value: %d}}`
	)
	for name, r := range map[string]*queueRig{"without a budget": queueOfItems(t, 1), "with a budget": newBudgetedQueue(t, 1e6, 1)} {
		var grants []*boardpb.Result
		for range 16 {
			grant := r.must(`op claim_next {pattern: "claims/*"}`)
			grants = append(grants, grant)
			r.must(sum, grant.Key, grant.Generation, 1)
			r.must(amount, grant.Key, grant.Generation, 10)
			r.must("op force_release {key: %q}", grant.Key)
		}
		r.twin = r.restored()
		for _, grant := range grants {
			r.must(amount, grant.Key, grant.Generation, 100)
			for _, usd := range []int{3, 3, 2} {
				r.must(sum, grant.Key, grant.Generation, usd)
			}
		}
		const paid = 16 * 113
		if got := insight.SumsOf(r.board(), "claims/*"); got[0].Value != paid {
			t.Errorf("%s, the sums are %v, want %d", name, got, paid)
		}
		if len(r.board().RuleStates()) > 0 && r.firstBudget().Sum() != paid {
			t.Errorf("the budget has %v, want %d", r.firstBudget().Sum(), paid)
		}
	}
}

func TestASumAndAmountsTogetherCannotPassTheLargestCount(t *testing.T) {
	r := queueOfItems(t, 1)
	r.must("claim claims/0")
	r.must(`op add_counts {key: "claims/0" generation: 1 counts {name: "flops" value: 6e14}}`)
	got := r.must(`op report {attempts {key: "claims/0" generation: 1 counts {name: "flops" value: 6e14 rising: true}}}`)
	if len(got.Results) != 1 || got.Results[0].Field != "counts" {
		t.Errorf("the report was answered %v", got)
	}
}
