package fsm

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

const finishesWork = "policy {finishes_work: true}"

// spendsTheBudget claims the first of two items on the host a, and reports the whole budget.
func spendsTheBudget(t *testing.T) (r, a *queueRig) {
	r = queueOfItems(t, 2)
	r.must(`op queue_set {pattern: "claims/*" budgets {name: "usd" limit: 1}}`)
	a = r.slot("a", "1", finishesWork)
	a.reportsADollar(a.gets("claims/0"))
	return r, a
}

func (r *queueRig) reportsADollar(grant *boardpb.Result) {
	r.must(`op report {attempts {key: %q generation: %d counts {name: "usd" value: 1}}}`, grant.Key, grant.Generation)
}

func (r *queueRig) keepsOutput() {
	r.must(`op release {key: "claims/0" generation: %d retry_after_ms: 1000 keeps_output: true}`, r.board().Lease("claims/0").Generation)
	r.now += 1000
}

func (r *queueRig) getsToFinish() *boardpb.Result {
	r.t.Helper()
	got := r.gets("claims/0")
	if !got.FinishOnly {
		r.t.Fatalf("the grant allows a job: %v", got)
	}
	return got
}

func TestKeptOutputPassesABudgetOnlyToAWorkerOfItsHostThatRunsNoJob(t *testing.T) {
	r, a := spendsTheBudget(t)
	a.keepsOutput()
	r.gets(boardpb.FieldBudget)
	r.slot("a", "2", "").gets(boardpb.FieldBudget)
	r.slot("b", "3", finishesWork).gets(boardpb.FieldBudget)
	if got := a.run("claim claims/0"); got.Field != boardpb.FieldBudget {
		t.Fatalf("a claim by name got %v", got)
	}
	a.twin = a.restored()
	a.must(`op release {key: "claims/0" generation: %d refund: true}`, a.getsToFinish().Generation)
	a.ends("complete", a.getsToFinish())
	a.gets(boardpb.FieldBudget)
	if spending := a.firstBudget(); spending.Unreported != 0 || spending.Ended != 1 {
		t.Fatalf("the upload counts as a job: %v", spending)
	}
	a.must(`op reopen {key: "claims/0"}`)
	a.gets(boardpb.FieldBudget)
}

func TestAWaitingWorkerLandsTheWorkOfADeadOnePastABudget(t *testing.T) {
	r, a := spendsTheBudget(t)
	a.must(`op review {key: "claims/0" generation: 1 step: REVIEW_STEP_BEGIN}`)
	a.must("complete claims/0 gen=1")
	plain, b := r.slot("c", "3", ""), r.slot("b", "2", finishesWork)
	plain.run("claim_next claims/* wait=10m key=plain")
	b.run("claim_next claims/* wait=10m key=b")
	a.must("op loop_close {}")
	if l := r.board().Lease("claims/0"); l.Loop != b.loop || !l.FinishOnly {
		t.Fatal(l)
	}
}

func TestFinishedWorkDoesNotWaitForABacklogOutsideItsBudget(t *testing.T) {
	a := queueOfItems(t, 3).slot("a", "1", finishesWork)
	a.gets("claims/0")
	a.gets("claims/1")
	a.must(`op queue_set {pattern: "claims/0" budgets {name: "usd" limit: 0}}`)
	a.keepsOutput()
	next := a.must(`op complete {key: "claims/1" generation: 1 next {pattern: "claims/*"}}`).Results[0]
	if next.Key != "claims/0" || !next.FinishOnly {
		t.Fatal(next)
	}
}

func TestAnItemThatWouldCostMoreWaitsForItsBudgetAgain(t *testing.T) {
	for name, end := range map[string]func(*queueRig, *boardpb.Result){
		"its work is gone": func(a *queueRig, grant *boardpb.Result) {
			a.must(`op release {key: "claims/0" generation: %d refund: true needs_job: true}`, grant.Generation)
		},
		"its work is rejected": func(a *queueRig, grant *boardpb.Result) { a.ends("fail", grant) },
		"its check costs money": func(a *queueRig, grant *boardpb.Result) {
			a.reportsADollar(grant)
			a.keepsOutput()
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, a := spendsTheBudget(t)
			a.keepsOutput()
			end(a, a.getsToFinish())
			a.gets(boardpb.FieldBudget)
			a.must(`op queue_set {pattern: "claims/*" budgets {name: "usd" limit: 100}}`)
			for range 2 {
				if got := a.claimForADay(); got.Outcome != boardpb.Outcome_OUTCOME_OK || got.FinishOnly {
					t.Fatal(got)
				}
			}
		})
	}
}

func TestAPauseHoldsFinishedWorkBack(t *testing.T) {
	_, a := spendsTheBudget(t)
	a.keepsOutput()
	a.must(`op queue_set {pattern: "claims/*" paused: true}`)
	a.gets(boardpb.FieldPaused)
	a.must(`op queue_set {pattern: "claims/*" paused: false}`)
	a.getsToFinish()
}

func TestARetriedItemGoesFirstToTheHostThatKeptItsOutput(t *testing.T) {
	for _, policy := range []string{"", "policy {retry_for_ms: 60000}"} {
		r := queueOfItems(t, 1)
		a := r.slot("a", "1", policy)
		const park = `op fail {key: "claims/0" generation: %d park: true keeps_output: true}`
		a.must(park, a.gets("claims/0").Generation)
		r.now += 10 * 3_600_000
		a, b := r.slot("a", "3", policy), r.slot("b", "2", policy)
		r.must(`op unpark {key: "claims/0"}`)
		b.gets(boardpb.FieldLeftToOthers)
		a.must(park, a.gets("claims/0").Generation)
		r.must(`op retry_items {items {pattern: "claims/0"} note: "make it smaller"}`)
		b.gets("claims/0")
	}
}

func TestANewItemDoesNotInheritTheFinishedWorkOfItsKey(t *testing.T) {
	_, a := spendsTheBudget(t)
	a.keepsOutput()
	a.must(`op delete {key: "claims/0" if_version: 1}`)
	a.must("enqueue claims/0 2")
	a.gets(boardpb.FieldBudget)
}
