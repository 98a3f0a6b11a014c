package insight

import (
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestAPreviewEndsBetweenLetters(t *testing.T) {
	long := `"` + strings.Repeat(`\u00e9`, 500) + `"`
	for value, want := range map[string]Preview{
		`"caf\u00e9 \ud83d\ude00 \\u00e9 \u0007"`: {Text: `"café 😀 \\u00e9 \u0007"`, Bytes: 39},
		long: {Text: `"` + strings.Repeat("é", 119), Bytes: 3002, Truncated: true},
	} {
		if got := ValuePreview([]byte(value)); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if got := reasonPreview(strings.Repeat("é", 200) + "!"); got.Text != strings.Repeat("é", 119)+"!" || !got.Truncated {
		t.Errorf("got %+v", got)
	}
}

func TestThePreviewOfAnErrorHasTheSizeOfTheWholeReason(t *testing.T) {
	for reason, want := range map[string]Preview{
		strings.Repeat("row\n", 500) + "KeyError: k": {Text: "KeyError: k", Bytes: 2011, Truncated: true},
		"KeyError: k\n": {Text: "KeyError: k", Bytes: 12},
	} {
		if got := reasonPreview(reason); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestARateKeepsEachGrantBackUntilItsPlaceIsFree(t *testing.T) {
	rule := &boardpb.QueueRule{Rate: &boardpb.Rate{Count: 4, PerMs: 1000}, Grants: []*boardpb.Grants{{TMs: 100, Count: 2}, {TMs: 400, Count: 1}}}
	for i, want := range []float64{0, 600, 600, 900, 1000, 1600, 1600, 1900, 2000} {
		if got := timeOfGrant(rule, uint64(i+1), 500); got != want {
			t.Errorf("grant %d comes in %v ms, want %v", i+1, got, want)
		}
	}
}

func TestABudgetWithAWindowStartsAsManyJobsInEachAsItPaysFor(t *testing.T) {
	spent := &boardpb.Spending{Budget: &boardpb.QueueBudget{Limit: new(10.0), PerMs: 1000}, Spent: []*boardpb.Spent{{TMs: 100, Units: 10}}, EndedCost: 10, Ended: 2}
	rule := state.RuleState{QueueRule: &boardpb.QueueRule{Budgets: []*boardpb.Spending{spent}}}
	for i, want := range []float64{600, 600, 1600, 1600, 2600} {
		if got, _ := timeOfStart(rule, uint64(i+1), 500); got != want {
			t.Errorf("grant %d comes in %v ms, want %v", i+1, got, want)
		}
	}
}
