package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/board"
	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// slot opens a loop of a worker. All workers share one name, as they do with one token.
func (r *queueRig) slot(host, id, more string) *queueRig {
	slot := *r
	slot.loop = r.must(`op loop_open {ttl_ms: 86400000 process {host: %q worker_id: %q pattern: "claims/*" %s}}`, host, id, more).Loop
	return &slot
}

func (r *queueRig) claimForADay() *boardpb.Result {
	return r.run(`op claim_next {pattern: "claims/*" max_attempts: 3 duration_ms: 86400000}`)
}

// gets claims, and wants that key or that reason for getting none.
func (r *queueRig) gets(want string) *boardpb.Result {
	r.t.Helper()
	got := r.claimForADay()
	if got.Key != want && got.Field != want {
		r.t.Fatalf("got %v, want %s", got, want)
	}
	return got
}

func (r *queueRig) ends(how string, grant *boardpb.Result) {
	r.t.Helper()
	r.must("%s %s gen=%d", how, grant.Key, grant.Generation)
}

func queueOfItems(t *testing.T, n int) *queueRig { return queueOfItemsAt(t, MaxLevel, n) }

func queueOfItemsAt(t *testing.T, level uint32, n int) *queueRig {
	r := newRoomyQueueAt(t, level)
	r.postMany(n, &boardpb.Item{Key: "claims/%d", Value: []byte("1")})
	return r
}

func TestARetryWaitsALimitedTimeForAWorkerThatHasNotFailedIt(t *testing.T) {
	r := queueOfItems(t, 1)
	a := r.slot("a", "1", "")
	r.slot("b", "2", "")
	a.ends("fail", a.gets("claims/0"))
	a.gets(boardpb.FieldLeftToOthers)
	r.slot("a", "3", "").gets(boardpb.FieldLeftToOthers)
	r.must("enqueue claims/later 1")
	a.ends("complete", a.gets("claims/later"))
	a.twin = r.restored()
	r.now += 29_999
	a.gets(boardpb.FieldLeftToOthers)
	r.now++
	a.ends("fail", a.gets("claims/0"))
	r.now += 3_599_999
	a.gets(boardpb.FieldLeftToOthers)
	r.now++
	a.gets("claims/0")
}

func TestARetryWaitsForNobodyWhoCannotTakeIt(t *testing.T) {
	r := queueOfItems(t, 1)
	a, b := r.slot("a", "1", ""), r.slot("b", "2", "")
	r.must(`op loop_open {process {host: "c" worker_id: "3" pattern: "claims/gpu-*"}}`)
	a.ends("fail", a.gets("claims/0"))
	a.gets(boardpb.FieldLeftToOthers)
	b.must("op loop_close {}")
	a.gets("claims/0")
}

func TestARetryPassesTheWaitingSlotOfTheWorkerThatFailedIt(t *testing.T) {
	r := queueOfItems(t, 1)
	a, idle, b := r.slot("a", "1", ""), r.slot("a", "1", ""), r.slot("b", "2", "")
	grant := a.gets("claims/0")
	const wait = `op claim_next {pattern: "claims/*" wait_ms: 60000} key=%s`
	idle.run(wait, "first")
	b.run(wait, "second")
	a.ends("fail", grant)
	if got := idle.run(wait, "first"); got.Field != boardpb.FieldLeftToOthers || got.RetryAfterMs == 0 || r.board().Lease("claims/0").Loop != b.loop {
		t.Errorf("the first waiter got %v, and the item is %v", got, r.board().Lease("claims/0"))
	}
}

func TestAWorkerBacksOffProbesAndRecovers(t *testing.T) {
	long := []int64{1, 2, 4, 8, 16, 32, 60, 60}
	for name, c := range map[string]struct {
		process string
		other   func(r *queueRig)
		pauses  []int64
	}{
		"beside a worker that succeeds": {"", func(r *queueRig) { b := r.slot("b", "2", ""); b.ends("complete", b.must("claim claims/19")) }, long},
		"beside a worker that may hang": {"", func(r *queueRig) { r.slot("b", "2", "") }, []int64{1, 2, 4, 4, 4, 4, 4, 4}},
		"alone, if it asks to":          {"backs_off_alone: true", func(*queueRig) {}, long},
	} {
		t.Run(name, func(t *testing.T) {
			a := queueOfItemsAt(t, state.Level4, 20).slot("a", "1", c.process)
			for range 5 {
				a.ends("fail", a.claimForADay())
			}
			c.other(a)
			a.twin = a.restored()
			for _, seconds := range c.pauses {
				shown := insight.ProcessesOf(a.board(), "")["w1"][0]
				if got := a.gets(boardpb.FieldBackingOff); got.RetryAfterMs != seconds*1000 || !shown.BacksOff || shown.Place.Host != "a" {
					t.Fatalf("got %v and %v, want a pause of %d s", got, shown, seconds)
				}
				a.now += seconds * 1000
				probe := a.claimForADay()
				a.gets(boardpb.FieldBackingOff)
				a.ends("fail", probe)
			}
			a.now += 60_000
			a.ends("complete", a.gets("claims/13"))
			a.gets("claims/14")
			a.gets("claims/15")
		})
	}
}

func TestAWorkerBacksOffWhileAnAgentSucceeds(t *testing.T) {
	r := queueOfItemsAt(t, state.Level4, 10)
	a := r.slot("a", "1", "")
	for range 6 {
		a.ends("fail", a.claimForADay())
	}
	r.finishNext("claims/*")
	a.gets(boardpb.FieldBackingOff)
	if a.must("op loop_close {}"); r.board().FailureStreak(r.board().Loop(a.loop)) != nil {
		t.Error("the failures outlive their worker")
	}
}

func TestOneCrashedBatchIsOneFailure(t *testing.T) {
	a := queueOfItems(t, 20).slot("a", "1", "backs_off_alone: true")
	var batch []*boardpb.Result
	for range 16 {
		batch = append(batch, a.claimForADay())
	}
	for _, grant := range batch {
		a.ends("fail", grant)
	}
	a.gets("claims/16")
}

func TestPlainWorkersParkBadItemsWithoutAnyPause(t *testing.T) {
	for workers := 1; workers <= 4; workers++ {
		r := queueOfItems(t, 100)
		var all []*queueRig
		for i := range workers {
			all = append(all, r.slot(fmt.Sprint("h", i/2), fmt.Sprint(i), ""))
		}
		for i := range 300 * workers { // no time passes
			if got := all[i%workers].claimForADay(); got.Outcome == boardpb.Outcome_OUTCOME_OK {
				all[i%workers].ends("fail", got)
			}
		}
		if counts := r.board().Counts()[0]; counts.Parked != 100 {
			t.Errorf("%d workers left %v", workers, counts)
		}
	}
}

func TestBrokenWorkersParkNoHealthyItem(t *testing.T) {
	for _, seed := range walkSeeds(t, 20) {
		dice := rand.New(rand.NewPCG(seed, 0))
		items, jobSeconds := 1+dice.IntN(60), 1+dice.IntN(50)
		r := queueOfItems(t, items)
		healthy := r.slot("good", "good", "")
		var broken []*queueRig
		for i := range 1 + dice.IntN(3) {
			broken = append(broken, r.slot("bad", fmt.Sprint(i), ""))
		}
		for range items {
			job := healthy.claimForADay()
			if job.Outcome != boardpb.Outcome_OUTCOME_OK {
				t.Fatalf("seed %d: %v", seed, job)
			}
			for range jobSeconds {
				r.now += 1000
				w := broken[dice.IntN(len(broken))]
				for got := w.claimForADay(); got.Outcome == boardpb.Outcome_OUTCOME_OK; got = w.claimForADay() {
					w.ends("fail", got)
				}
			}
			healthy.ends("complete", job)
		}
	}
}

func TestFailuresFromBeforeARetryDoNotHideABrokenWorker(t *testing.T) {
	r := queueOfItems(t, 20)
	a, b := r.slot("a", "1", ""), r.slot("b", "2", "")
	failAll := func(w *queueRig) {
		for got := w.claimForADay(); got.Outcome == boardpb.Outcome_OUTCOME_OK; got = w.claimForADay() {
			w.ends("fail", got)
		}
	}
	for i := range 20 { // a bug in the job fails them everywhere
		for _, w := range []*queueRig{a, b, b} {
			w.ends("fail", w.must(`op claim {key: "claims/%d" max_attempts: 3}`, i))
		}
	}
	r.must(`op retry_items {items {pattern: "claims/*"}}`)
	b.ends("complete", b.must("claim claims/0"))
	a.ends("complete", a.must("claim claims/1"))
	if failAll(a); r.board().Counts()[0].Parked > 0 {
		t.Fatalf("the broken worker left %v", r.board().Counts()[0])
	}
	a.gets(boardpb.FieldBackingOff)
}

func TestAWorkerThatResumesALoopTakesThePlaceOfTheOldOne(t *testing.T) {
	r := queueOfItemsAt(t, state.Level4, 10)
	const open = `op loop_open {nonce: "resumed" process {host: %q worker_id: %[1]q pattern: "claims/*" backs_off_alone: true}}`
	r.loop = r.must(open, "old").Loop
	for range 5 {
		r.ends("fail", r.claimForADay())
	}
	old := r.board().Loop(r.loop)
	r.must(open, "old")
	r.must(`op loop_open {nonce: "resumed"}`)
	r.gets(boardpb.FieldBackingOff)
	r.must(open, "new")
	r.ends("fail", r.gets("claims/5"))
	resumed := r.board().Loop(r.loop)
	if resumed.Process.Host != "new" || r.board().FailureStreak(old) != nil {
		t.Errorf("the loop is %v, and the old worker has %v", resumed, r.board().FailureStreak(old))
	}
	if r.slot("new", "new", "").must("op loop_close {}"); r.board().FailureStreak(resumed) == nil {
		t.Error("the resumed loop does not count as one of the new worker")
	}
}

func TestAWorkerThatStaysBrokenUsesUpOneItemAnHourAtMost(t *testing.T) {
	r := queueOfItemsAt(t, state.Level4, 30)
	r.slot("busy", "1", "")
	broken := r.slot("bad", "2", "")
	for range 5 * 60 {
		r.now += 60_000
		if got := broken.claimForADay(); got.Outcome == boardpb.Outcome_OUTCOME_OK {
			broken.ends("fail", got)
		}
	}
	if parked := r.board().Counts()[0].Parked; parked != 4 { // the first hour goes to the earlier attempts
		t.Fatalf("it has parked %d items in five hours", parked)
	}
	r.now += 3_600_000
	for range 26 {
		broken.ends("complete", broken.claimForADay())
	}
}

func TestWhySaysWhichWorkerAnItemWaitsFor(t *testing.T) {
	r := queueOfItemsAt(t, state.Level4, 6)
	says := func(key, what, about string, endsIn int64) {
		t.Helper()
		rows, _ := board.Why(r.board(), key)
		if !slices.ContainsFunc(rows, func(row board.WhyRow) bool {
			return row.What == what && strings.Contains(row.About, about) && row.EndsIn == endsIn
		}) {
			t.Errorf("want %s with %q for %d ms in %+v", what, about, endsIn, rows)
		}
	}
	says("claims/0", "unserved", "no worker", 0)
	a := r.slot("a", "1", "pid: 7 slot: 0")
	r.slot("b", "2", "pid: 8")
	grant := a.gets("claims/0")
	says("claims/0", "runs", "on a (process 7), slot 0", 0)
	a.ends("fail", grant)
	says("claims/0", "retry", "to the one on b (process 8)", 3_600_000)
	for range 4 {
		a.ends("fail", a.claimForADay())
	}
	says("claims/5", "failing", "after 5 failures", 1000)
	a.must("claim claims/0")
}

func TestALoopNamesItsProcessOnlyFromLevel4On(t *testing.T) {
	if got := newTextRig(t, state.Level3).try(`loop_open {process {host: "gpu-1"}}`); got.Code != boardpb.Code_CODE_NOT_ACTIVE {
		t.Error(got)
	}
}
