package fsm

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// inSteps runs a steering command to its end, and calls between after each step. It returns the totals.
func (r *queueRig) inSteps(op string, between func()) (total *boardpb.Tally, steps int) {
	r.t.Helper()
	c := r.command("op %s", op)
	items := c.ProtoReflect().Get(armOf(c)).Message().Interface().(interface{ GetItems() *boardpb.Selection }).GetItems()
	for total = new(boardpb.Tally); steps == 0 || items.From != ""; steps++ {
		got := r.apply(c)
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			r.t.Fatalf("%s: %v", op, got)
		}
		total.Changed, total.Dependents = total.Changed+got.Tally.Changed, total.Dependents+got.Tally.Dependents
		total.Outdated += got.Tally.Outdated
		items.From, items.UpToRev = got.Key, got.Version
		between()
		r.settle()
	}
	return total, steps
}

// postChain posts items each of which needs the one before. The keys fall, so a walk by key meets the last one first.
func (r *queueRig) postChain(n int) (keys []string) {
	var items []*boardpb.Item
	for i := range n {
		keys = append(keys, fmt.Sprintf("claims/step-%06d", n-i))
		items = append(items, &boardpb.Item{Key: keys[i], Value: []byte("1"), Needs: keys[max(0, i-1):i]})
	}
	r.postItems(items)
	return keys
}

func (r *queueRig) postItems(items []*boardpb.Item) {
	r.t.Helper()
	for batch := range slices.Chunk(items, state.MaxEnqueue) {
		if got := r.apply(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: batch}}})); got.Tally == nil {
			r.t.Fatal(got)
		}
	}
}

func TestARetryInManyStepsNeverLetsAnItemRunBeforeItsPrerequisite(t *testing.T) {
	r := newRoomyQueueAt(t, state.Level3) // later levels grant nothing between two steps
	chain := r.postChain(1000)
	r.postItems([]*boardpb.Item{{Key: "claims/a-report", Value: []byte("1"), After: []string{"claims/step-*"}}})
	for range len(chain) + 1 {
		r.finishNext("claims/*")
	}
	var order []string
	finishOne := func() { order = append(order, r.finishNext("claims/*")) } // a worker is quick between two steps
	total, steps := r.inSteps(`retry_items {items {pattern: "claims/*" statuses: ITEM_STATUS_DONE}}`, finishOne)
	for r.board().Counts()[0].Ready > 0 {
		finishOne()
	}
	if want := append(chain, "claims/a-report"); total.Changed != 1001 || steps < 4 || !slices.Equal(order, want) {
		t.Errorf("%d steps retried %v, and the items ran in the order %v", steps, total, order)
	}
}

func TestACancelReachesAllDependentsInBoundedSteps(t *testing.T) {
	r := newRoomyQueueAt(t, state.Level3) // there an entry takes one step
	chain := r.postChain(1000)
	r.postMany(2000, &boardpb.Item{Key: "claims/fan-%d", Needs: []string{chain[0], chain[500]}})
	const op = `cancel_items {items {pattern: "%s" dry_run: %t} dependents: true}`
	dry, _ := r.inSteps(fmt.Sprintf(op, chain[0], true), func() {})
	var before uint64
	total, _ := r.inSteps(fmt.Sprintf(op, chain[0], false), func() {
		if now := r.board().Counts()[0].Cancelled; now-before > state.SteerPerStep {
			t.Errorf("one step cancelled %d items", now-before)
		} else {
			before = now
		}
	})
	if total.Changed != 1 || total.Dependents != 2999 || dry.String() != total.String() || before != 3000 {
		t.Errorf("the dry run counted %v and the cancel %v, and %d items are cancelled", dry, total, before)
	}
}

// constant: the ways to keep a backlog from a claim.
var keptBack = []string{"none", "paused", "limited", "assigned"}

// backlogKeptBack posts n items that no claim of w1 can have, and then so many that it can.
func backlogKeptBack(t testing.TB, how string, n, claimable int) *queueRig {
	r := newRoomyQueue(t)
	r.must("board.set default max_board=%d claims/* leased", 1<<30)
	var items []*boardpb.Item
	for i := 0; i < n && how != "none"; i++ {
		items = append(items, &boardpb.Item{Key: fmt.Sprint("claims/back-", i), Value: []byte("1")})
		if how == "assigned" {
			items[i].Assignee = fmt.Sprint("other", i%100)
		}
	}
	r.postItems(items)
	switch how {
	case "paused":
		r.must(`op queue_set {pattern: "claims/back-*" paused: true}`)
	case "limited":
		r.must(`op queue_set {pattern: "claims/back-*" max_running: 1}`)
		r.must("claim claims/back-0 24h")
		r.loop = r.open("w1", "other") // a loop pays once for holding a second item
	}
	r.postMany(claimable, &boardpb.Item{Key: "claims/job-%d"})
	return r
}

func TestAClaimDoesNotLookAtTheItemsThatItCannotHave(t *testing.T) {
	var alone uint64
	for _, how := range keptBack {
		r := backlogKeptBack(t, how, 5000, 1)
		before := machineOf(r.fsm).state.Work()
		got := r.must("claim_next claims/*")
		work := machineOf(r.fsm).state.Work() - before
		if how == "none" {
			alone = work
		}
		if got.Key != "claims/job-0" || work > alone+alone/4 {
			t.Errorf("behind %s items a claim got %s for %d units of work, and %d behind none", how, got.Key, work, alone)
		}
	}
}

func TestARateIsKeptInEveryWindowAndNearlyReached(t *testing.T) {
	const rate, perMs, forMs = 200, 1000, 10_000
	r := newRoomyQueue(t)
	r.postMany(rate*forMs/perMs+rate, &boardpb.Item{Key: "claims/job-%d"})
	r.must(`op queue_set {pattern: "claims/*" rate {count: %d per_ms: %d}}`, rate, perMs)
	var grants []int64
	for end := r.now + forMs; r.now < end; r.now += 3 {
		if got := r.run("claim_next claims/*"); got.Outcome == boardpb.Outcome_OUTCOME_OK {
			grants = append(grants, r.now)
			r.must("complete %s gen=%d", got.Key, got.Generation)
		}
	}
	for i := rate; i < len(grants); i++ {
		if grants[i]-grants[i-rate] < perMs {
			t.Fatalf("%d grants were made within %d ms", rate+1, grants[i]-grants[i-rate])
		}
	}
	if want := rate * forMs / perMs; len(grants) < want*95/100 || len(r.board().RuleStates()[0].Grants) > 34 {
		t.Errorf("%d of %d grants were made, and the rule is %v", len(grants), want, r.board().RuleStates()[0].QueueRule)
	}
}

func TestABoardRefusesOneRuleTooManyAndTakesItWhenAnotherIsLifted(t *testing.T) {
	r := newRoomyQueue(t)
	const set = `op queue_set {pattern: "claims/tenant%d-*" max_running: %d}`
	for i := range state.MaxRules {
		r.must(set, i, 1)
	}
	if got := r.run(set, state.MaxRules, 1); got.Code != boardpb.Code_CODE_TOO_LARGE {
		t.Errorf("one more rule was answered %v", got)
	}
	r.must(set, state.MaxRules, 0)
	r.must(set, 0, 0)
	r.must(set, state.MaxRules, 1)
}

func TestPostponingAnItemOftenKeepsThePartialWorkOfItsAttempts(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("enqueue claims/a 1")
	r.must("claim claims/a")
	r.must("set results/w1/half 1 for=claims/a:1")
	r.must("fail claims/a gen=1")
	for range 2 * state.MaxPrevious {
		r.must(`op release {key: "claims/a" generation: %d retry_after_ms: 10}`, r.must("claim claims/a").Generation)
		r.now += 10
	}
	if got := r.must("claim claims/a"); got.Attempts != 2 || len(got.Previous) != state.MaxPrevious || len(got.Previous[state.MaxPrevious-1].PartialRefs) != 1 {
		t.Errorf("the next claim was answered %v", got)
	}
}

func TestARetriedItemHasAllTheAttemptsOfItsNamespace(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("board.set default claims/* leased attempts:2 ; results/*/** owned")
	r.must("enqueue claims/a 1")
	r.finishNext("claims/*")
	r.must(`op retry_items {items {pattern: "claims/a" statuses: ITEM_STATUS_DONE}}`)
	for _, want := range []string{"ready", "parked"} {
		if r.must("fail claims/a gen=%d", r.must("claim claims/a").Generation); r.board().Lease("claims/a").Status().Word() != want {
			t.Fatalf("the item is %v, want %s", r.board().Lease("claims/a"), want)
		}
	}
}

// BenchmarkClaimBehindABacklog is the state machine's time for a claim and its completion, behind 100,000 items.
func BenchmarkClaimBehindABacklog(b *testing.B) {
	for _, how := range keptBack {
		b.Run(how, func(b *testing.B) {
			r := backlogKeptBack(b, how, 100_000, b.N)
			claim := r.command("claim_next claims/*")
			runtime.GC()
			b.ResetTimer()
			for range b.N {
				got := r.apply(claim)
				r.apply(on("w1", r.loop, 0, &boardpb.Command{Op: &boardpb.Command_Complete{Complete: &boardpb.Complete{Key: got.Key, Generation: got.Generation}}}))
			}
		})
	}
}

func TestACancelInStepsLeavesTheDependentsOfAnItemOutsideItsSelection(t *testing.T) {
	r := newRoomyQueue(t)
	r.postMany(state.SteerPerStep, &boardpb.Item{Key: "claims/a-%d"})
	r.must("enqueue claims/b 1 ; claims/c 1 needs=claims/b")
	r.must(`op cancel_items {items {pattern: "claims/b"}}`)
	total, _ := r.inSteps(`cancel_items {items {pattern: "claims/*" statuses: ITEM_STATUS_READY} dependents: true}`, func() {})
	if total.Changed != state.SteerPerStep || r.board().Lease("claims/c").Cancelled {
		t.Errorf("the cancel counted %v, and left %v", total, r.board().Lease("claims/c"))
	}
}

func TestADryRunCountsADependentOnceThatAnEarlierStepHasPassed(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("enqueue claims/z 1")
	r.postMany(state.SteerScan+100, &boardpb.Item{Key: "claims/a-%d", Needs: []string{"claims/z"}})
	total, steps := r.inSteps(`cancel_items {items {pattern: "claims/*" dry_run: true} dependents: true}`, func() {})
	if total.Changed != state.SteerScan+101 || total.Dependents != 0 || steps < 2 {
		t.Errorf("%d steps counted %v", steps, total)
	}
}

func TestPostingALastStepDoesNotTouchTheOthers(t *testing.T) {
	work := func(others int) uint64 {
		r := newRoomyQueue(t)
		for i := range others {
			r.postItems([]*boardpb.Item{{Key: fmt.Sprint("claims/report-", i), Value: []byte("1"), After: []string{"claims/*"}}})
		}
		before := machineOf(r.fsm).state.Work()
		r.postItems([]*boardpb.Item{{Key: "claims/report", Value: []byte("1"), After: []string{"claims/*"}}})
		return machineOf(r.fsm).state.Work() - before
	}
	if few, many := work(10), work(200); many > 2*few {
		t.Errorf("the post took %d units of work beside 10 other last steps, and %d beside 200", few, many)
	}
}
