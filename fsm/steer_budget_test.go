package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func newBudgetedQueue(t testing.TB, usd float64, items int) *queueRig {
	r := newRoomyQueue(t)
	r.must(`op queue_set {pattern: "claims/*" budgets {name: "usd" limit: %v}}`, usd)
	r.postMany(items, &boardpb.Item{Key: "claims/job-%d"})
	return r
}

func usdReport(grant *boardpb.Result, usd float64) *boardpb.Report {
	return &boardpb.Report{Attempts: []*boardpb.AttemptReport{{Key: grant.Key, Generation: grant.Generation, Counts: []*boardpb.Count{{Name: "usd", Value: usd}}}}}
}

func (r *queueRig) reportsUSD(who string, grant *boardpb.Result, usd float64) (accepted bool) {
	got := r.apply(on(who, "", 0, &boardpb.Command{Op: &boardpb.Command_Report{Report: usdReport(grant, usd)}}))
	return got.Outcome == boardpb.Outcome_OUTCOME_OK && len(got.Results) == 0
}

// completesForUSD returns the answer to the claim that comes with the completion.
func (r *queueRig) completesForUSD(grant *boardpb.Result, usd float64) *boardpb.Result {
	c := r.command("complete %s gen=%d", grant.Key, grant.Generation)
	c.GetComplete().Next, c.WithReport = &boardpb.ClaimNext{Pattern: "claims/*"}, usdReport(grant, usd)
	return r.apply(c).Results[0]
}

func (r *queueRig) firstBudget() *boardpb.Spending { return r.board().RuleStates()[0].Budgets[0] }

func TestThirtyTwoSlotsPassABudgetByAtMostOnePercent(t *testing.T) {
	for _, c := range []struct {
		name         string
		spread, most float64
		halfway      bool
	}{{"equal costs", 0, 50, false}, {"similar costs", 0.03, 50.5, false}, {"with reports halfway", 0.03, 50.5, true}} {
		r, dice := newBudgetedQueue(t, 50, 1200), rand.New(rand.NewPCG(1, 2))
		var running []*boardpb.Result
		start := func(got *boardpb.Result) bool {
			granted := got.Outcome == boardpb.Outcome_OUTCOME_OK
			if granted {
				if running = append(running, got); c.halfway {
					r.reportsUSD("w1", got, 0.025)
				}
			}
			return granted
		}
		jobs, withIdleSlots := 0, 0
		for ; ; jobs++ {
			for more := true; more && len(running) < 32; {
				more = start(r.run("claim_next claims/*"))
			}
			if len(running) == 0 {
				break
			} else if len(running) < 32 {
				withIdleSlots++
			}
			i := dice.IntN(len(running))
			grant := running[i]
			running = slices.Delete(running, i, i+1)
			start(r.completesForUSD(grant, 0.05+c.spread*(dice.Float64()-0.5)))
		}
		sum := r.firstBudget().Sum()
		if t.Logf("%s: %d jobs spent %v, and %d ended beside idle slots", c.name, jobs, sum, withIdleSlots); sum < 50 || sum > c.most || withIdleSlots > 31+40 { // the first 31 widen the budget
			t.Fail()
		}
	}
}

func TestALateReportCountsOnceWhateverBecameOfItsAttempt(t *testing.T) {
	const fail, complete = "fail claims/job-0 gen=1", "complete claims/job-0 gen=1"
	const purge = `op purge {pattern: "claims/*" state: LEASE_STATE_DONE}`
	manyAttempts := []string{fail}
	for n := 2; n < state.MaxPrevious+4; n++ {
		manyAttempts = append(manyAttempts, "claim claims/job-0", fmt.Sprintf("release claims/job-0 gen=%d", n))
	}
	for name, commands := range map[string][]string{
		"running":      nil,
		"failed":       {fail},
		"cancelled":    {`op cancel_items {items {keys: "claims/job-0"}}`},
		"fenced":       {`op force_release {key: "claims/job-0" reason: "hung"}`, "claim claims/job-0"},
		"purged":       {complete, purge},
		"posted again": {complete, purge, "enqueue claims/job-0 2", "claim claims/job-0"},
		"deleted":      {fail, `op delete {key: "claims/job-0" if_version: 1}`},
		"off the list": manyAttempts,
	} {
		t.Run(name, func(t *testing.T) {
			r := newBudgetedQueue(t, 50, 1)
			grant := r.must("claim claims/job-0")
			r.reportsUSD("w1", grant, 0.1)
			for _, command := range commands {
				r.must("%s", command)
			}
			r.twin = r.restored()
			for _, usd := range []float64{0.1, 0.3, 0.2, 0.3} {
				if !r.reportsUSD("w1", grant, usd) || r.reportsUSD("w2", grant, 9) {
					t.Error("the holder, and only the holder, should be able to report")
				}
			}
			if s := r.firstBudget(); s.Sum() != 0.3 || s.Unreported != 0 {
				t.Errorf("want 0.3 spent, and got %v", s)
			}
		})
	}
}

func TestRetentionLosesNoCountAndKeepsBoundedRecords(t *testing.T) {
	const jobs = 10_050
	r := newBudgetedQueue(t, 1e6, 0)
	r.must(`op board_set {name: "default" settings {namespaces {pattern: "claims/*" mode: MODE_LEASED keep_done: 1}}}`)
	r.postMany(jobs+2, &boardpb.Item{Key: "claims/job-%d"})
	cutOff := r.must("claim_next claims/*")
	r.must(`op force_release {key: %q reason: "hung"}`, cutOff.Key)
	first := r.must("claim %s", cutOff.Key)
	for n, grant := 0, first; n < jobs; n++ {
		grant = r.completesForUSD(grant, 0.1)
	}
	if r.reportsUSD("w1", first, 0.1) || !r.reportsUSD("w1", cutOff, 1) || r.firstBudget().Sum() != 1006 || r.storedLogs() > 10_010 {
		t.Errorf("%d records are left, and the budget is %v", r.storedLogs(), r.firstBudget())
	}
}

func TestABatchHasOneBudgetAndMayReportOnce(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op queue_set {pattern: "claims/a*" budgets {name: "usd" limit: 5} per_job {name: "usd" value: 1}}`)
	r.must(`op queue_set {pattern: "claims/b*" budgets {name: "usd" limit: 5} per_job {name: "usd" value: 1}}`)
	r.must(`op queue_set {pattern: "claims/a2" max_running: 9}`)
	r.must("enqueue claims/a1 1 ; claims/b1 1 ; claims/c1 1 ; claims/a2 1 ; claims/b2 1 ; claims/c2 1")
	const claim, join = `steps {claim_next {pattern: "claims/*"}}`, `steps {claim_next {pattern: "claims/*"} joins: true}`
	a := r.must("op work_batch {%s %s %s}", claim, join, join).Results
	if a[1].Key != "claims/a2" || a[2].Field != boardpb.FieldOtherBudget {
		t.Fatal(a)
	}
	for _, team := range []string{"claims/c", "claims/b"} { // as after a claim that waited
		r.must("claim %s1", team)
		if got := r.must("op work_batch {%s}", join).Results[0]; got.Key != team+"2" {
			t.Fatal(got)
		}
	}
	r.must("enqueue claims/a3 1")
	c := r.command(`op work_batch {steps {complete {key: "claims/a1" generation: 1}} steps {complete {key: "claims/a2" generation: 1}} %s}`, claim)
	c.WithReport = usdReport(a[0], 5)
	if got := r.apply(c).Results[2]; got.Field != boardpb.FieldBudget || r.firstBudget().Unreported != 0 {
		t.Errorf("the claim got %v under %v", got, r.firstBudget())
	}
}

func TestAStepWaitsForFeedersBehindAWindowButNotBehindASpentBudget(t *testing.T) {
	for perMs, want := range map[int]string{0: "ready", 60_000: "blocked"} {
		r := gradedPipeline(t)
		r.must(`op queue_set {pattern: "claims/ask/*" budgets {name: "usd" limit: 1 per_ms: %d}}`, perMs)
		r.postMany(2, &boardpb.Item{Key: "claims/ask/%d"})
		r.postStep("claims/report", "claims/grade/*")
		asked := r.finishNext("claims/ask/*")
		r.finishNext("claims/grade/*")
		r.wantStatus("claims/report", "blocked")
		r.reportsUSD("w1", &boardpb.Result{Key: asked, Generation: 1}, 1)
		r.wantStatus("claims/report", want)
	}
}

func TestARuleHasAtMostEightBudgets(t *testing.T) {
	const set = `op queue_set {pattern: "claims/*" budgets {name: "usd" limit: 1 per_ms: %d}}`
	r := newRoomyQueue(t)
	for perMs := range boardpb.MaxBudgets {
		r.must(set, perMs)
	}
	r.refuses(boardpb.Code_CODE_TOO_LARGE, set, 1000)
}

func TestARerunThatReportsNothingIsNoticed(t *testing.T) {
	r := newBudgetedQueue(t, 50, 1)
	r.completesForUSD(r.claimForADay(), 1)
	r.now += 1000
	r.must(`op reopen {key: "claims/job-0"}`)
	again := r.claimForADay()
	r.ends("complete", again)
	silent := r.firstBudget().Unreported
	if r.reportsUSD("w1", again, 1); silent != 1 || r.firstBudget().Unreported != 0 {
		t.Errorf("%d were unreported, and after a late report the budget is %v", silent, r.firstBudget())
	}
}
