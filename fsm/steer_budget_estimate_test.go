package fsm

import (
	"fmt"
	"math"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	setPerJob  = `op queue_set {pattern: "claims/*" per_job {name: "usd" value: %v}}`
	crashFirst = `op fail {key: "claims/job-0" generation: 1 kind: FAILURE_KIND_CRASH}`
)

// newEstimatedQueue has an estimate of $1 a job.
func newEstimatedQueue(t testing.TB, usd float64, items int) *queueRig {
	r := newBudgetedQueue(t, usd, items)
	r.must(setPerJob, 1)
	return r
}

func (r *queueRig) crashesJob(grant *boardpb.Result) {
	r.must(`op fail {key: %q generation: %d kind: FAILURE_KIND_CRASH park: true}`, grant.Key, grant.Generation)
}

func (r *queueRig) wantSpending(reported, estimated float64, unreported uint64) {
	r.t.Helper()
	if s := r.firstBudget(); s.Reported() != reported || s.Estimated() != estimated || s.Unreported != unreported {
		r.t.Fatalf("want %v reported, %v estimated and %d unreported, and got %v", reported, estimated, unreported, s)
	}
}

// claimWave claims up to n items, and stops at the first refusal.
func (r *queueRig) claimWave(n int) (grants []*boardpb.Result) {
	for range n {
		got := r.run("claim_next claims/*")
		if got.Outcome != boardpb.Outcome_OUTCOME_OK {
			break
		}
		grants = append(grants, got)
	}
	return grants
}

// claimAtOnce claims n items, even if the budget knows no price yet.
func (r *queueRig) claimAtOnce(n int) []*boardpb.Result {
	perJob := r.firstBudget().PerJob
	r.must(setPerJob, 0.001)
	defer r.must(setPerJob, perJob)
	return r.claimWave(n)
}

func (r *queueRig) sharesLog(grant, first *boardpb.Result) {
	r.must(`op report {attempts {key: %q generation: %d shares_key: %q shares_generation: %d}}`, grant.Key, grant.Generation, first.Key, first.Generation)
}

func TestAnEstimateLimitsTheFirstWaveButLetsOneJobStart(t *testing.T) {
	for usd, want := range map[float64]int{0: 0, 0.01: 1, 2: 2, 2.5: 3, 50: 12} {
		if got := len(newEstimatedQueue(t, usd, 12).claimWave(12)); got != want {
			t.Errorf("%d jobs started under a budget of %v, want %d", got, usd, want)
		}
	}
}

func TestAJobThatPassesItsEstimateDoesNotUseUpTheReserveOfOthers(t *testing.T) {
	r := newEstimatedQueue(t, 10, 12)
	r.reportsUSD("w1", r.must("claim_next claims/*"), 7)
	if got := len(r.claimWave(11)); got != 2 {
		t.Errorf("%d more jobs started, want 2", got)
	}
}

func TestOnlyACrashOrATimeLimitIsCharged(t *testing.T) {
	const (
		claim  = "claim claims/job-0 10s"
		job    = `key: "claims/job-0" generation: 1`
		begin  = `op review {` + job + ` step: REVIEW_STEP_BEGIN}`
		report = `op report {attempts {` + job + ` counts {name: %q value: %v}}}`
	)
	for name, c := range map[string]struct {
		commands []string
		lost     uint64
	}{
		"crash":               {[]string{claim, crashFirst}, 1},
		"crash in a txn":      {[]string{claim, "txn " + crashFirst}, 1},
		"crash in a batch":    {[]string{claim, `op work_batch {steps {fail {` + job + ` kind: FAILURE_KIND_CRASH}}}`}, 1},
		"worker's time limit": {[]string{claim, `op fail {` + job + ` kind: FAILURE_KIND_TIME_LIMIT}`}, 1},
		"board's time limit":  {[]string{`op claim_next {pattern: "claims/*" time_limit_ms: 1000}`}, 1},
		"expiry":              {[]string{claim}, 1},
		"closed loop":         {[]string{claim, "op loop_close {}"}, 1},
		"under review":        {[]string{claim, begin}, 1},
		"another count":       {[]string{claim, fmt.Sprintf(report, "tokens", 5)}, 1},
		"failure":             {[]string{claim, `op fail {` + job + `}`}, 0},
		"failed check":        {[]string{claim, `op fail {` + job + ` kind: FAILURE_KIND_CHECK}`}, 0},
		"release":             {[]string{claim, `op release {` + job + `}`}, 0},
		"cancel":              {[]string{claim, `op cancel_items {items {keys: "claims/job-0"}}`}, 0},
		"landing":             {[]string{claim, `op review {` + job + ` step: REVIEW_STEP_RESUME refund_if_lost: true}`}, 0},
		"before the landing":  {[]string{claim, begin, `op complete {` + job + `}`, `op release {` + job + `}`, claim}, 0},
	} {
		for perJob := range uint64(2) {
			t.Run(fmt.Sprint(name, " ", perJob), func(t *testing.T) {
				r := newBudgetedQueue(t, 50, 1)
				r.must(setPerJob, perJob)
				for _, command := range c.commands {
					r.must("%s", command)
				}
				r.passMinutes(1)
				if r.board().RuleStates()[0].Running > 0 {
					t.Fatal("the attempt has not ended")
				}
				r.wantSpending(0, float64(c.lost*perJob), c.lost*(1-perJob))
			})
		}
	}
}

func TestACrashIsChargedAtLeastTheEstimate(t *testing.T) {
	for usd, estimated := range map[float64]float64{0: 1, 0.01: 0.99, 1: 0, 3: 0} {
		r := newEstimatedQueue(t, 50, 1)
		r.reportsUSD("w1", r.must("claim_next claims/*"), usd)
		r.must(crashFirst)
		r.wantSpending(usd, estimated, 0)
	}
}

func TestALateReportLowersTheEstimateOnce(t *testing.T) {
	var manyAttempts []string
	for n := 2; n < state.MaxPrevious+4; n++ {
		manyAttempts = append(manyAttempts, `op claim {key: "claims/job-0" max_attempts: 1000}`, fmt.Sprintf("fail claims/job-0 gen=%d", n))
	}
	for name, commands := range map[string][]string{
		"at once":          nil,
		"deleted":          {`op delete {key: "claims/job-0" if_version: 1}`},
		"off the list":     manyAttempts,
		"another estimate": {fmt.Sprintf(setPerJob, 7)},
		"no estimate":      {fmt.Sprintf(setPerJob, 0)},
	} {
		for perJob := range uint64(2) {
			t.Run(fmt.Sprint(name, " ", perJob), func(t *testing.T) {
				r := newBudgetedQueue(t, 50, 2)
				r.must(setPerJob, perJob)
				grants := r.claimAtOnce(2)
				r.must(crashFirst)
				r.crashesJob(grants[1])
				for _, command := range commands {
					r.must("%s", command)
				}
				r.twin = r.restored()
				r.reportsUSD("w2", grants[0], 0.1)
				r.wantSpending(0, float64(2*perJob), 2*(1-perJob))
				for _, usd := range []float64{0, 0.25, 0.25, 4} {
					r.reportsUSD("w1", grants[0], usd)
					r.wantSpending(usd, float64(perJob)*(2-min(usd, 1)), 1-perJob)
				}
			})
		}
	}
}

func TestALateReportTakesNothingFromABudgetThatNoLongerHasItsEstimate(t *testing.T) {
	const window = `op queue_set {pattern: "claims/*" budgets {name: "usd"} budgets {name: "usd" limit: 2 per_ms: 100000}}`
	r := newEstimatedQueue(t, 50, 9)
	r.must(window)
	var grants []*boardpb.Result
	for range 3 {
		r.passMinutes(1)
		grants = append(grants, r.must("claim_next claims/*"))
		r.crashesJob(grants[len(grants)-1])
	}
	if got := r.run("claim_next claims/*"); got.Field != boardpb.FieldBudget || got.RetryAfterMs != 40_000 {
		t.Errorf("the estimates should fill the window for 40 s, and a claim got %v", got)
	}
	r.reportsUSD("w1", grants[0], 0.25) // its estimate has left the window
	r.wantSpending(0.25, 2, 0)
	r.reportsUSD("w1", grants[1], 0.25)
	r.wantSpending(0.5, 1.75, 0)
	r.passMinutes(1)
	r.wantSpending(0.5, 1, 0)

	r.must(`op queue_set {pattern: "claims/*" budgets {name: "usd" per_ms: 100000}}`)
	r.must(window)
	r.must(setPerJob, 1)
	r.crashesJob(r.must("claim_next claims/*"))
	r.reportsUSD("w1", grants[2], 0.25)
	r.wantSpending(0.25, 1, 0)
}

func TestOneReportPaysForTheEstimatesOfAWholeBatch(t *testing.T) {
	for _, order := range []string{"share report crash", "share crash report", "crash report share", "crash share report", "report crash share", "crash both"} {
		t.Run(order, func(t *testing.T) {
			r := newEstimatedQueue(t, 50, 4)
			grants := r.claimWave(4) // the last is not of the batch
			for step := range strings.FieldsSeq(order) {
				switch r.twin = r.restored(); step {
				case "share":
					r.sharesLog(grants[1], grants[0])
					r.sharesLog(grants[2], grants[0])
				case "report":
					r.reportsUSD("w1", grants[0], 2.5)
				case "both":
					const shares = `attempts {key: "claims/job-%d" generation: 1 shares_key: "claims/job-0" shares_generation: 1} `
					r.must(`op report {`+shares+shares+`attempts {key: "claims/job-0" generation: 1 counts {name: "usd" value: 2.5}}}`, 1, 2)
				case "crash":
					for _, grant := range grants {
						r.crashesJob(grant)
					}
				}
			}
			r.wantSpending(2.5, 1.5, 0)
			r.reportsUSD("w1", grants[0], 7)
			r.wantSpending(7, 1, 0)
		})
	}
}

func TestTheReserveFollowsAChangeOfPriceWithinTenJobs(t *testing.T) {
	for _, c := range []struct {
		batch int
		late  bool
	}{{1, false}, {1, true}, {16, false}, {16, true}} {
		r := newBudgetedQueue(t, 1e6, 30*c.batch)
		for _, price := range []float64{0.1, 1, 0.25} {
			for range 10 {
				r.now += 1000
				grants := r.claimAtOnce(c.batch)
				if !c.late {
					r.reportsUSD("w1", grants[0], price*float64(c.batch))
				}
				for _, grant := range grants {
					r.ends("complete", grant)
				}
				r.reportsUSD("w1", grants[0], price*float64(c.batch))
			}
			if got := r.firstBudget().Reserved(1); math.Abs(got-price) > price/10 {
				t.Errorf("%+v: after ten jobs at %v an item, the reserve is %v", c, price, got)
			}
		}
	}
}

func TestAnEstimateBelongsToTheBudgetsOfItsName(t *testing.T) {
	r := newEstimatedQueue(t, 2, 0)
	r.must(`op queue_set {pattern: "claims/*" budgets {name: "usd" limit: 9} budgets {name: "usd" limit: 1 per_ms: 1000} budgets {name: "x" limit: 1}}`)
	for i, want := range []float64{1, 1, 0} {
		if s := r.board().RuleStates()[0].Budgets[i]; s.PerJob != want {
			t.Errorf("want the estimate %v in %v", want, s)
		}
	}
	for _, bad := range []string{`name: "eur" value: 1`, `name: "usd" value: -1`, `name: "usd" value: nan`, `name: "usd" value: 1e-12`, `value: 1`} {
		if got := r.refuses(boardpb.Code_CODE_BAD_REQUEST, `op queue_set {pattern: "claims/*" per_job {%s}}`, bad); got.Field != "per_job" {
			t.Errorf("%s was answered %v", bad, got)
		}
	}
	for perJob, want := range []boardpb.Code{boardpb.Code_CODE_FORBIDDEN, boardpb.Code_CODE_UNSPECIFIED, boardpb.Code_CODE_FORBIDDEN} {
		c := r.command(setPerJob, perJob)
		c.Actor = &boardpb.Actor{Principal: c.Actor.Principal, Roles: []boardpb.Role{boardpb.Role_ROLE_ORCHESTRATOR}}
		if got := r.apply(c); got.Code != want {
			t.Errorf("an orchestrator's estimate of %d for an operator's budget was answered %v", perJob, got)
		}
	}
}

func TestAForkOfAnEarlierRevReplacesItsOwnEstimates(t *testing.T) {
	for perJob := range uint64(2) {
		r := newBudgetedQueue(t, 50, 9)
		r.must(setPerJob, perJob)
		rev := r.board().Rev()
		r.crashesJob(r.claimAtOnce(9)[8])
		r.must("board.fork default copy at=%d", rev)
		loop := ""
		inFork := func(command string) *boardpb.Result {
			c := r.command("%s", command)
			c.Board, c.Loop = "copy", loop
			return r.apply(c)
		}
		loop = inFork(`op loop_open {nonce: "fork"}`).Loop
		job := fmt.Sprintf(`key: "claims/job-0" generation: %d`, inFork("claim claims/job-0").Generation)
		inFork(`op fail {` + job + ` kind: FAILURE_KIND_CRASH}`)
		inFork(`op report {attempts {` + job + ` counts {name: "usd" value: 0.5}}}`)
		s := r.fsm.View().Board("copy").RuleStates()[0].Budgets[0]
		if s.Reported() != 0.5 || s.Estimated() != 1.5*float64(perJob) || s.Unreported != 1-perJob {
			t.Errorf("only the crash before the fork should be charged in full in %v", s)
		}
	}
}

func TestTheFailedItemsOfABatchShareItsCost(t *testing.T) {
	r := newBudgetedQueue(t, 50, 4)
	grants := r.claimAtOnce(4)
	r.reportsUSD("w1", grants[0], 3)
	r.ends("complete", grants[0])
	for _, grant := range grants[1:] {
		r.sharesLog(grant, grants[0])
		r.crashesJob(grant)
	}
	if got := r.firstBudget().MeanCost(); got != 0.75 {
		t.Errorf("an item costs %v, want 0.75", got)
	}
}

func TestAResumeThatSkipsAllItsPaidStepsIsNotUnreported(t *testing.T) {
	r := newEstimatedQueue(t, 50, 1)
	r.reportsUSD("w1", r.must("claim claims/job-0"), 2)
	r.must(`op store_steps {key: "claims/job-0" generation: 1 steps {name: "ask" value: "1"}}`)
	r.must(crashFirst)
	r.ends("complete", r.must("claim claims/job-0"))
	r.wantSpending(2, 0, 0)
}
