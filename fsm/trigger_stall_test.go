package fsm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const addStallTrigger = `op trigger_add {name: "night" on: "claims/job-*" post: "claims/notify-" event: TRIGGER_EVENT_STALLED}`

// stallRig is a queue with a trigger on stalls. Its loop is an agent's until hire makes it a worker's.
type stallRig struct{ *queueRig }

func newStallRig(t testing.TB, items int) stallRig { return newStallRigAt(t, MaxLevel, items) }

func newStallRigAt(t testing.TB, level uint32, items int) stallRig {
	r := stallRig{newRoomyQueueAt(t, level)}
	r.loop = r.must("op loop_open {ttl_ms: 86400000}").Loop
	r.postMany(items, &boardpb.Item{Key: "claims/job-%d"})
	r.must(addStallTrigger)
	return r
}

func (r stallRig) hire() { r.loop = r.slot("host", "worker", "").loop }

func (r stallRig) take() *boardpb.Result {
	return r.must(`op claim_next {pattern: "claims/job-*" duration_ms: 86400000}`)
}

func (r stallRig) attempt(ending, options string) {
	got := r.take()
	r.must("op %s {key: %q generation: %d %s}", ending, got.Key, got.Generation, options)
}

// pass ticks only while a leader would. A machine that starts from a snapshot must agree at each step.
func (r stallRig) pass(minutes int) {
	if r.twin == nil {
		r.twin = r.restored()
	}
	for range minutes {
		r.now += 60_000
		if _, pending := r.fsm.View().Deadline(); pending {
			r.apply(tickCommand())
		}
	}
	r.twin = r.restored()
}

// want checks the causes of all notices so far, and the cause that the trigger shows now.
func (r stallRig) want(notices, now string) {
	r.t.Helper()
	var causes []string
	r.board().Keys("claims/notify-", func(key string, k *state.Key) bool {
		var notice struct{ Cause, Reason string }
		if strings.HasPrefix(key, "claims/notify-") {
			err := json.Unmarshal(k.Newest().Value, &notice)
			if err != nil || notice.Cause != "looping" && !strings.Contains(notice.Reason, ": raftboard ") {
				r.t.Errorf("%s: %v", k.Newest().Value, err)
			}
			causes = append(causes, notice.Cause)
		}
		return true
	})
	slices.Sort(causes)
	if got, shown := strings.Join(causes, " "), stallOf(r.board()).GetCause(); got != notices || shown != now {
		r.t.Fatalf("the notices are %q and the trigger shows %q; want %q and %q", got, shown, notices, now)
	}
}

func stallOf(b *state.Board) (s *boardpb.Stall) {
	b.Triggers(func(t *boardpb.Trigger) bool { s = t.Stall; return t.Name != "night" })
	return s
}

func TestAStallHasOneNoticeWithItsCause(t *testing.T) {
	rule := func(text string) func(stallRig) {
		return func(r stallRig) {
			r.hire()
			r.must(`op queue_set {pattern: "claims/job-*" %s}`, text)
			if got := r.claimForADay(); got.Generation > 0 {
				r.ends("complete", got)
			}
		}
	}
	parkAfterOne := func(n int) func(stallRig) {
		return func(r stallRig) {
			r.attempt("complete", "")
			for range n {
				r.attempt("fail", "park: true")
			}
		}
	}
	for name, c := range map[string]struct {
		cause         string
		items         int
		first, minute func(stallRig)
	}{
		"empty":          {},
		"for tomorrow":   {first: func(r stallRig) { r.postMany(1, &boardpb.Item{Key: "claims/job-%d", DelayMs: 86_400_000}) }},
		"a lock":         {first: func(r stallRig) { r.must(`op claim {keys: "claims/job-lock" duration_ms: 86400000}`) }},
		"steady":         {items: 50, minute: func(r stallRig) { r.attempt("complete", "") }},
		"some bad items": {items: 5, first: parkAfterOne(4)},
		"many bad items that are parked last": {items: 9, first: func(r stallRig) {
			for range 8 {
				r.attempt("fail", "")
			}
			parkAfterOne(8)(r)
		}},
		"no worker": {cause: "no_worker", items: 1},
		"a full board": {cause: "no_worker", items: 1, first: func(r stallRig) {
			r.must("board.set default max_board=20000 claims/* leased ; facts/** append")
			r.fill()
		}},
		"no room for results": {cause: "full", items: 1, first: func(r stallRig) {
			r.must("append facts/a %s", jsonOf("", 30_000))
			r.must("board.set default max_board=20000 claims/* leased ; facts/** append")
			r.attempt("fail", "retry_after_ms: 3600000")
		}},
		"assigned to an absent worker": {cause: "no_worker", first: func(r stallRig) {
			r.hire()
			r.must(`op enqueue {items {key: "claims/job-1" value: "1" assignee: "ann"}}`)
		}},
		"failing":        {cause: "outage", items: 1, first: stallRig.hire, minute: func(r stallRig) { r.failUnder("max_attempts: 1000", 1) }},
		"a retry delay":  {cause: "outage", items: 1, first: func(r stallRig) { r.attempt("fail", "retry_after_ms: 3600000") }},
		"polling":        {cause: "postponed", items: 1, first: stallRig.hire, minute: func(r stallRig) { r.attempt("release", "retry_after_ms: 30000") }},
		"postponed once": {cause: "postponed", items: 1, first: func(r stallRig) { r.attempt("release", "retry_after_ms: 3600000") }},
		"resting":        {cause: "postponed", items: 2, first: func(r stallRig) { r.hire(); r.attempt("release", "pause_worker_ms: 3600000") }},
		"failing beside a resting worker": {cause: "outage", items: 2, first: func(r stallRig) {
			r.hire()
			stallRig{r.slot("other", "poor", "")}.attempt("release", "pause_worker_ms: 3600000")
			r.attempt("fail", "retry_after_ms: 3600000")
			r.attempt("fail", "retry_after_ms: 3600000")
		}},
		"backing off": {cause: "outage", items: 9, first: func(r stallRig) {
			r.hire()
			for range 5 {
				r.attempt("fail", "")
			}
		}},
		"hanging":  {cause: "running", items: 2, first: func(r stallRig) { r.attempt("fail", ""); r.take() }},
		"starved":  {cause: "busy", items: 1, first: stallRig.hire},
		"paused":   {cause: "paused", items: 2, first: rule("paused: true")},
		"a budget": {cause: "budget", items: 2, first: rule(`budgets {name: "usd" limit: 0}`)},
		"steady with retention": {items: 50, minute: func(r stallRig) { r.attempt("complete", "") },
			first: func(r stallRig) { r.must("board.set default claims/* leased keep:1") }},
		"a daily rate":              {cause: "rate_limit", items: 2, first: rule("rate {count: 1 per_ms: 86400000}")},
		"the rest parked":           {cause: "parked", items: 6, first: parkAfterOne(5)},
		"a parked trickle":          {cause: "parked", minute: func(r stallRig) { r.must("enqueue claims/job-%d 1", r.now); r.attempt("fail", "park: true") }},
		"a last attempt that waits": {cause: "outage", items: 1, first: func(r stallRig) { r.hire(); r.attempt("fail", "") }},
		"a cancelled need": {cause: "blocked", items: 1, first: func(r stallRig) {
			r.postMany(1, &boardpb.Item{Key: "claims/job-last%d", Needs: []string{"claims/job-0"}})
			r.must(`op cancel_items {items {pattern: "claims/job-0"}}`)
		}},
		"a cancelled pipeline": {items: 1, first: func(r stallRig) {
			r.postMany(1, &boardpb.Item{Key: "claims/job-last%d", Needs: []string{"claims/job-0"}})
			r.must(`op cancel_items {items {pattern: "claims/job-*"}}`)
			r.postMany(1, &boardpb.Item{Key: "claims/job-tomorrow%d", DelayMs: 86_400_000})
			r.postMany(1, &boardpb.Item{Key: "claims/job-then%d", Needs: []string{"claims/job-tomorrow0"}})
		}},
		"failing beside a budget": {cause: "outage", items: 2, first: func(r stallRig) {
			r.hire()
			r.must(`op queue_set {pattern: "claims/job-0" budgets {name: "usd" limit: 0}}`)
		}, minute: func(r stallRig) {
			if got := r.run(`op claim_next {pattern: "claims/job-*" max_attempts: 1000}`); got.Generation > 0 {
				r.must("op fail {key: %q generation: %d retry_after_ms: 61000}", got.Key, got.Generation)
			}
		}},
		"a parked need": {cause: "blocked", items: 2, first: func(r stallRig) {
			r.postMany(1, &boardpb.Item{Key: "claims/job-last%d", Needs: []string{"claims/job-1"}})
			parkAfterOne(1)(r)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStallRig(t, c.items)
			if c.first != nil {
				c.first(r)
			}
			for minute := 1; minute < 35; minute++ {
				if c.minute != nil {
					c.minute(r)
				}
				if r.pass(1); minute < 15 {
					r.want("", "")
				} else if minute > 15 {
					r.want(c.cause, c.cause)
				}
			}
			everyBoardReplays(t, r.fsm.View())
		})
	}
}

// From feature level 6 on, the hanging job gets a notice too.
func TestAStallFiresAgainOnlyAfterProgress(t *testing.T) {
	r := newStallRigAt(t, state.Level5, 1)
	r.must(`op trigger_add {name: "other" on: "claims/notify-*" post: "claims/echo-"}`)
	r.attempt("complete", "")
	r.pass(1200)
	r.postMany(3, &boardpb.Item{Key: "claims/job-new%d"})
	r.pass(14)
	r.want("", "")
	r.pass(2)
	held := r.take()
	r.pass(60)
	r.want("no_worker", "running")
	r.ends("complete", held)
	r.pass(14)
	r.want("no_worker", "")
	r.pass(2)
	r.want("no_worker no_worker", "no_worker")
	r.must(`op cancel_items {items {pattern: "claims/job-*"}}`)
	r.want("no_worker no_worker", "")
	if ready := r.board().Counts()[0].Ready; ready != 2 {
		t.Errorf("%d items are ready, so a notice has fired a trigger", ready)
	}
}

func TestAParkedTrialDoesNotSilenceTheNextRun(t *testing.T) {
	r := newStallRig(t, 1)
	r.attempt("fail", "park: true")
	r.pass(60)
	r.must("enqueue claims/job-new 1")
	r.pass(14)
	r.want("parked", "")
	r.pass(2)
	r.want("no_worker parked", "no_worker")
}

func TestAStallInForksRestoresAndClosedBoards(t *testing.T) {
	for _, items := range []int{1, 5000} { // a large board is copied by a job
		r := newStallRig(t, items)
		r.pass(16)
		for _, c := range []*boardpb.Command{forkAs("copy", r.board().Rev()), r.upload()} {
			if got := r.finishJob(c); got.Code != 0 {
				t.Fatal(got)
			}
		}
		r.twin, r.loop = nil, ""
		early := stallOf(r.fsm.View().Board("copy"))
		r.pass(16)
		if late := stallOf(r.fsm.View().Board("copy")); early.GetNotified() || !late.GetNotified() {
			t.Errorf("the fork has %v, and then %v", early, late)
		}
		r.want("no_worker", "no_worker")
		r.must("board.close default")
		r.want("no_worker", "")
	}
}

func TestATriggerOnStallsNeedsLevel5(t *testing.T) {
	newRoomyQueueAt(t, state.Level4).refuses(boardpb.Code_CODE_NOT_ACTIVE, addStallTrigger)
}

// BenchmarkCompleteUnderAStallTrigger reports the median ratio of the times with and without the trigger.
func BenchmarkCompleteUnderAStallTrigger(b *testing.B) {
	rigs := [2]stallRig{newStallRig(b, 1), newStallRig(b, 1)}
	rigs[0].must(`op trigger_remove {name: "night"}`)
	var ratios []float64
	for n := 0; b.Loop(); n++ {
		var took [2]float64
		for _, side := range []int{n % 2, 1 - n%2} {
			r := rigs[side]
			r.now += 100
			entry := r.entry(r.claimAll(r.postMany(64, &boardpb.Item{Key: fmt.Sprintf("claims/job-%d-%%d", n)}))...)
			began := time.Now()
			r.fsm.Apply(entry)
			took[side] = time.Since(began).Seconds()
		}
		ratios = append(ratios, took[1]/took[0])
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "ratio")
}
