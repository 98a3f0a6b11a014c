package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func (r *queueRig) postPairs(n int) {
	var items []*boardpb.Item
	for i := range n {
		build := fmt.Sprint("claims/build-", i)
		items = append(items, &boardpb.Item{Key: build, Value: []byte("1")}, &boardpb.Item{Key: fmt.Sprint("claims/deploy-", i), Value: []byte("1"), After: []string{build}})
	}
	r.postItems(items)
}

func TestACancelStartsNothingAndEndsEvenIfItsCallerHasGone(t *testing.T) {
	r := newRoomyQueue(t)
	r.postPairs(2000)
	r.run("claim_next claims/deploy-* wait=60s key=idle")
	first := r.command(`op cancel_items {items {pattern: "claims/*"}}`)
	got := r.apply(first)
	if put := r.run("claim_next claims/*"); !put.WaitsForJob() || put.RunsAsJob() {
		t.Errorf("a claim in the middle was answered %v", put)
	}
	r.settle()
	if c := r.board().Counts()[0]; c.Cancelled != 4000 || r.board().Head().Counters.Claims != 0 {
		t.Errorf("the cancel left %v after %v", c, r.board().Head().Counters)
	}
	r.postMany(200, &boardpb.Item{Key: "claims/a-%d"})
	r.apply(first) // another caller of the same name
	if rest := r.apply(nextStepOf(first, got)); got.Tally.Changed+rest.Tally.Changed != 4000 || rest.Key != "" {
		t.Errorf("the caller heard %v, and when it came back %v", got, rest)
	}
}

func TestACancelSucceedsWhenRetentionRemovesItsItemBetweenTwoSteps(t *testing.T) {
	for dependents := state.SteerPerStep - 2; dependents <= state.SteerPerStep; dependents++ {
		r := newRoomyQueue(t)
		r.must("board.set default claims/* leased keep:10")
		r.must("enqueue claims/a 1")
		r.postMany(dependents, &boardpb.Item{Key: "claims/b-%d", Needs: []string{"claims/a"}})
		if total, _ := r.inSteps(`cancel_items {items {pattern: "claims/a"} dependents: true}`, func() { r.settle() }); total.Changed != 1 || int(total.Dependents) != dependents {
			t.Errorf("of %d dependents it counted %v", dependents, total)
		}
	}
}

// A reopen waits until the board has settled, so the test goes round that stage.
func TestAPrerequisiteMayChangeBackHalfwayThroughItsDependents(t *testing.T) {
	r := newRoomyQueue(t)
	logs := fanOut{items: 20}.entries(r)
	inSmallSteps(r.fsm).ApplyBatch(logs)
	for r.board().Counts()[0].Ready < 10 {
		r.apply(tickCommand())
	}
	c := r.command("reopen claims/setup")
	x := machineOf(r.fsm).state.BeginTxn("default", c)
	board.Run(x, c)
	x.Commit()
	for r.fsm.View().Overdue() {
		r.apply(tickCommand())
		everyBoardReplays(t, r.fsm.View())
	}
	if c := r.board().Counts()[0]; c.Blocked != 20 || c.Ready != 1 {
		t.Errorf("the board has %v", c)
	}
}

func TestTheCallerHearsTheRefusalOfALaterStep(t *testing.T) {
	r := newRoomyQueue(t)
	r.postMany(2*state.SteerPerStep, &boardpb.Item{Key: "claims/a-%d"})
	r.must("enqueue claims/z 1")
	var got *boardpb.Result
	var changed uint64
	for c := r.command(`op edit_items {items {pattern: "claims/*"} needs {keys: "claims/z"}}`); c != nil; c = nextStepOf(c, got) {
		got = r.apply(c)
		changed += got.Tally.GetChanged()
		r.settle()
	}
	if got.Field != "cycle" || changed != 2*state.SteerPerStep || r.board().Counts()[0].Blocked != changed {
		t.Errorf("the edit changed %d, left %v and ended with %v", changed, r.board().Counts()[0], got)
	}
}

func TestAnEntryPutsOffLargeCommandsBeyondItsBudgetAndTakesSmallOnes(t *testing.T) {
	r := newRoomyQueue(t)
	var commands []*boardpb.Command
	for i := range 40 {
		r.postMany(100, &boardpb.Item{Key: fmt.Sprintf("claims/run%d-%%d", i)})
		commands = append(commands, r.command(`op cancel_items {items {pattern: "claims/run%d-*"}}`, i))
	}
	got := r.fsm.Apply(r.entry(append(commands, r.command("claim_next claims/*"))...)).(*Applied).Results
	if got[0].Tally.GetChanged() != 100 || !got[39].WaitsForJob() || got[40].Outcome != boardpb.Outcome_OUTCOME_OK {
		t.Errorf("the first cancel was answered %v, the last %v, and the claim %v", got[0], got[39], got[40])
	}
}

func TestAForkDoesNotCopyHalfACancel(t *testing.T) {
	r := newRoomyQueue(t)
	r.postPairs(1000)
	r.fsm.Apply(r.entry(r.command("board.fork default copy"), r.command(`op cancel_items {items {pattern: "claims/*"}}`)))
	for r.fsm.View().Overdue() {
		tick := tickCommand()
		tick.GetTick().FinishJob = r.fsm.View().PreparedJob()
		r.apply(tick)
	}
	if c := r.fsm.View().Board("copy").Counts()[0]; c.Ready != 1000 || c.Blocked != 1000 {
		t.Errorf("the fork has %v", c)
	}
}

func TestAnUnsettledBoardHoldsUpNeitherExpiriesNorCompletions(t *testing.T) {
	r := newRoomyQueue(t)
	r.postMany(100, &boardpb.Item{Key: "claims/a-%d"})
	for i := range state.ExpiriesPerEntry + 1 {
		c := r.command("claim_next claims/none-* wait=1s key=k%d", i)
		c.Loop = r.open("w1", fmt.Sprint(i))
		r.apply(c)
	}
	r.must("claim claims/short 2s")
	r.must("claim claims/long 1h")
	inSmallSteps(r.fsm)
	r.must(`op cancel_items {items {pattern: "claims/a-*"}}`)
	r.now += 3000
	if r.apply(tickCommand()); r.board().Counts()[0].Held != 1 {
		t.Error("a lease has outlived its time")
	}
	got := r.must(`op work_batch {steps {claim_next {pattern: "claims/*"}} steps {complete {key: "claims/long" generation: 1}}}`).Results
	if got[0].Field != boardpb.FieldAnswerFull || got[1].Outcome != boardpb.Outcome_OUTCOME_OK {
		t.Errorf("a batch was answered %v", got)
	}
}

func TestOpeningAnOpenQueueLeavesNothingToDo(t *testing.T) {
	r := newRoomyQueue(t)
	const open = `op queue_set {pattern: "claims/page-*" open: true}`
	r.must(open)
	r.postMany(20, &boardpb.Item{Key: "claims/report-%d", After: []string{"claims/page-*"}})
	inSmallSteps(r.fsm)
	if r.must(open); r.board().Unsettled() {
		t.Error("the board looks at each follower again")
	}
}

func TestUnderHooksTheBoardWaitsForEachStepAndGrantsNothingMeanwhile(t *testing.T) {
	for ending, cancelled := range map[string]uint64{"finished": 600, "rejected": state.SteerPerStep, "silent": state.SteerPerStep} {
		r := newRoomyQueue(t)
		r.postPairs(300)
		r.run("claim_next claims/deploy-* wait=60s key=idle")
		c := r.command(`op cancel_items {items {pattern: "claims/*"}}`)
		for c.Hooked = new(boardpb.Hooked); c != nil; r.settle() {
			if r.board().Head().Counters.Claims > 0 {
				t.Fatalf("%s: an item was granted between two steps", ending)
			}
			if c = nextStepOf(c, r.apply(c)); c != nil && ending == "rejected" {
				c.Hooked.Rejected = "no"
			} else if ending == "silent" {
				c, r.now = nil, r.now+5000
			}
			r.apply(tickCommand())
		}
		if got := r.board().Counts()[0]; got.Cancelled != cancelled || r.board().Unsettled() || (got.Held == 0) != (ending == "finished") {
			t.Errorf("%s: the board has %v", ending, got)
		}
	}
}

func TestClaimsWaitForTheNextPartOfAListUntilItsCallerHasGone(t *testing.T) {
	for ending, granted := range map[string]uint64{"sent": 0, "rejected": 1, "sent by another": 1, "dry run": 1} {
		r := newRoomyQueue(t)
		r.postPairs(1)
		r.run("claim_next claims/deploy-* wait=60s key=idle")
		r.must(`op cancel_items {items {keys: "claims/build-0" next_key: "claims/deploy-0"}}`)
		r.settle()
		r.fsm = r.restored()
		next := r.command(`op cancel_items {items {keys: "claims/deploy-0"}}`)
		switch ending {
		case "rejected":
			next.Hooked = &boardpb.Hooked{Rejected: "no"}
		case "sent by another":
			next = &boardpb.Command{Board: next.Board, Actor: &boardpb.Actor{Principal: "another", Roles: next.Actor.Roles}, Op: next.Op}
		case "dry run":
			next.GetCancelItems().Items.DryRun = true
		}
		if r.board().Head().Counters.Claims > 0 {
			t.Fatal("an item was granted between two parts")
		}
		if r.apply(next).WaitsForJob() {
			r.now += 5000
		}
		r.apply(tickCommand())
		if r.settle(); r.board().Unsettled() || r.board().Head().Counters.Claims != granted {
			t.Errorf("%s: the board has %v", ending, r.board().Counts()[0])
		}
	}
}
