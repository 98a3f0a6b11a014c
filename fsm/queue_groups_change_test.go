package fsm

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// spentGroups is a board on which each of many groups has spent its budget and used up its rate, and has one more item ready.
func spentGroups(t testing.TB, groups int) *queueRig {
	r := newRoomyQueue(t)
	r.must("board.set default max_board=%d claims/** leased", 1<<30)
	r.postMany(groups, &boardpb.Item{Key: "claims/g%d/1"})
	r.postMany(groups, &boardpb.Item{Key: "claims/g%d/2"})
	r.must(`op queue_set {pattern: "claims/*/**" each: true rate {count: 1 per_ms: 3600000} budgets {name: "usd" limit: 1 per_ms: 3600000}}`)
	r.settle()
	for range groups {
		got := r.must("claim_next claims/** 1h")
		c := r.command("complete %s gen=%d", got.Key, got.Generation)
		c.WithReport = spending(got.Key, 1)
		r.apply(c)
	}
	return r
}

func spending(key string, usd float64) *boardpb.Report {
	return &boardpb.Report{Attempts: []*boardpb.AttemptReport{{Key: key, Generation: 1, Counts: []*boardpb.Count{{Name: "usd", Value: usd}}}}}
}

func (r *queueRig) group(name string) state.RuleState {
	return r.board().GroupState(r.board().RuleStates()[0], name)
}

func TestANewDefaultReachesManyGroupsInBoundedEntries(t *testing.T) {
	t.Parallel()
	r := spentGroups(t, 1000)
	machineOf(r.fsm).state.Budget().Limit = limits.WorkPerEntry / 32
	const hourly = `{name: "usd" per_ms: 3600000}`
	for _, step := range []struct {
		change string
		frees  bool
	}{
		{`rate {count: 2 per_ms: 7200000}`, false},
		{`budgets {name: "usd" limit: 2 per_ms: 3600000}`, true},
		{`budgets {name: "usd" limit: 1 per_ms: 3600000}`, false},
		{`budgets ` + hourly + ` budgets {name: "usd" limit: 1 per_ms: 7200000}`, false},
		{`reset_budgets {name: "usd" per_ms: 7200000}`, true},
	} {
		c := r.command(`op queue_set {pattern: "claims/*/**" each: true %s}`, step.change)
		worst, all := r.applyEach([]*raft.Log{r.entry(c)}, func() int64 { return int64(machineOf(r.fsm).state.Work()) })
		if worst > all/4 {
			t.Errorf("%s did %d of its %d units of work in one entry", step.change, worst, all)
		}
		if got := r.run("txn claim claims/g999/2 9s ; delete undeclared"); (got.Outcome != boardpb.Outcome_OUTCOME_NOT_READY) != step.frees {
			t.Errorf("after %s, a claim got %v", step.change, got)
		}
	}
}

func TestAGroupThatAChangeHasYetToReachKeepsItsSumInALongerWindow(t *testing.T) {
	t.Parallel()
	r := spentGroups(t, 20)
	inSmallSteps(r.fsm)
	r.now += 3_599_000
	r.must(`op queue_set {pattern: "claims/*/**" each: true budgets {name: "usd" per_ms: 3600000} budgets {name: "usd" limit: 1 per_ms: 7200000}}`)
	r.twin = inSmallSteps(r.restored())
	if got := r.run(`op queue_set {pattern: "claims/*/**" each: true group: "g9" max_running: 1}`); !got.WaitsForJob() {
		t.Errorf("a second change got %v", got)
	}
	r.now += 2000 // the old window ends
	r.apply(&boardpb.Command{Board: "default", Actor: worker("w1"), Op: &boardpb.Command_Report{Report: spending("claims/g9/1", 1.5)}})
	for isSettled := false; !isSettled; r.apply(tickCommand()) {
		isSettled = !r.board().Unsettled()
		if eighth, ninth := r.group("g8").Budgets[0].Sum(), r.group("g9").Budgets[0].Sum(); eighth != 1 || ninth != 1.5 {
			t.Fatalf("the groups have spent %v and %v", eighth, ninth)
		}
	}
}

func TestAClosedBoardEmptiesTheWindowsOfManyGroupsInSeveralEntries(t *testing.T) {
	t.Parallel()
	r := spentGroups(t, 1000)
	r.must("board.close default")
	if r.twin = r.restored(); r.settle() == 0 {
		t.Error("it took one entry")
	}
	for i := range 1000 {
		if g := r.group(fmt.Sprint("g", i)); len(g.Grants)+len(g.Budgets[0].Spent) > 0 {
			t.Fatalf("%v is left", g.QueueRule)
		}
	}
}

func TestOnlyAnOperatorResetsAllGroupsIfOneHasAnOperatorsBudget(t *testing.T) {
	r := newRoomyQueue(t)
	asOrchestrator := func(change string) *boardpb.Result {
		c := r.command(`op queue_set {pattern: "claims/*" each: true %s}`, change)
		c.Actor.Roles = []boardpb.Role{boardpb.Role_ROLE_ORCHESTRATOR}
		return r.apply(c)
	}
	asOrchestrator(`budgets {name: "usd" limit: 5}`)
	for _, step := range []struct {
		own  string
		want boardpb.Code
	}{{`max_running: 2`, 0}, {`budgets {name: "usd" limit: 1}`, boardpb.Code_CODE_FORBIDDEN}, {`inherit: true`, 0}} {
		r.must(`op queue_set {pattern: "claims/*" each: true group: "a" %s}`, step.own)
		if got := asOrchestrator(`reset_budgets {name: "usd"}`); got.Code != step.want {
			t.Errorf("after %s, the reset got %v", step.own, got)
		}
	}
}
