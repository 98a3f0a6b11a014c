package fsm

import (
	"fmt"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestABackupFromTheMiddleOfAChangeOfGroupsFinishesThatChange(t *testing.T) {
	t.Parallel()
	const groups = 6
	for _, change := range []struct {
		op   string
		sum  float64
		free bool
	}{
		{`rate {} reset_budgets {name: "usd" per_ms: 3600000}`, 0, true},
		{`rate {} budgets {name: "usd" limit: 2 per_ms: 3600000}`, 1, true},
		{`rate {} budgets {name: "usd" per_ms: 3600000} budgets {name: "usd" limit: 1 per_ms: 7200000}`, 1, false},
	} {
		old := spentGroups(t, groups)
		inSmallSteps(old.fsm)
		old.must(`op queue_set {pattern: "claims/*/**" each: true %s}`, change.op)
		if got := old.run("board.fork default copy"); !got.WaitsForJob() {
			t.Fatalf("a fork during %s got %v", change.op, got)
		}
		for step := 0; old.board().Unsettled(); step++ {
			young := newRoomyQueue(t)
			young.now, young.loop = old.now, ""
			if got := young.finishJob(young.uploadOf(old.board())); got.Code != 0 {
				t.Fatal(got)
			}
			young.settle()
			young.loop = young.must("loop.open").Loop
			young.twin = young.restored()
			for i := range groups {
				sum, got := young.group(fmt.Sprint("g", i)).Budgets[0].Sum(), young.run("claim_next claims/** 1h")
				if sum != change.sum || (got.Outcome == boardpb.Outcome_OUTCOME_OK) != change.free {
					t.Fatalf("restored at step %d of %s, g%d has spent %v, and a claim got %v", step, change.op, i, sum, got)
				}
			}
			old.apply(tickCommand())
		}
	}
}

func TestAForkOfAnEarlierRevListsTheGroupsThatWaitedThen(t *testing.T) {
	t.Parallel()
	r := newRoomyQueue(t)
	r.must("board.set default max_board=%d claims/** leased", 1<<30)
	r.must(`op queue_set {pattern: "claims/*/**" each: true budgets {name: "usd" limit: 0}}`)
	r.must("enqueue claims/early/1 1")
	r.must("enqueue claims/both/1 1")
	then := r.board().Rev()
	r.must("enqueue claims/late/1 1")
	r.must("delete claims/early/1")
	if got := r.finishJob(forkAs("copy", then)); got.Code != 0 {
		t.Fatal(got)
	}
	for _, f := range []*FSM{r.fsm, r.restored()} {
		fork := f.View().Board("copy")
		if got := slices.Collect(fork.GroupsOutOfBudget(fork.RuleStates()[0], 0)); !slices.Equal(got, []string{"both", "early"}) {
			t.Errorf("the groups %q wait", got)
		}
	}
}
