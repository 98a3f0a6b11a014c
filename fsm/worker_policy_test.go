package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestAFailingWorkerProbesFromTheBackWithDoublingPauses(t *testing.T) {
	a := queueOfItems(t, 1000).slot("a", "1", "policy {ride_out_ms: 1800000}")
	a.must(`op queue_set {pattern: "claims/paused" paused: true}`)
	a.must("enqueue claims/paused 1")
	for range 5 {
		a.ends("fail", a.claimForADay())
	}
	a.twin = a.restored()
	for _, seconds := range []int64{1, 2, 4, 8, 16, 32, 60, 60} {
		probe := a.claimForADay()
		if probe.Attempts != 1 || probe.Key == "claims/paused" || seconds == 1 && len(probe.Key) < len("claims/100") {
			t.Fatalf("the probe is %v", probe)
		}
		a.gets(boardpb.FieldBackingOff)
		a.ends("fail", probe)
		if got := a.gets(boardpb.FieldBackingOff); got.RetryAfterMs != seconds*1000 {
			t.Fatalf("got %v, want a pause of %d s", got, seconds)
		}
		a.now += seconds * 1000
	}
	a.ends("fail", a.claimForADay())
	a.must("enqueue claims/new 1")
	a.now += 2000
	a.ends("complete", a.gets("claims/new"))
	a.ends("complete", a.claimForADay())
}

func TestTheNextRunGetsANewRideOut(t *testing.T) {
	a := queueOfItems(t, 0).slot("a", "1", "policy {ride_out_ms: 60000}")
	failAll := func() uint64 {
		for got := a.claimForADay(); got.Outcome == boardpb.Outcome_OUTCOME_OK; got = a.claimForADay() {
			a.ends("fail", got)
		}
		return a.board().Counts()[0].Parked
	}
	for run := range uint64(2) {
		a.postMany(10, &boardpb.Item{Key: fmt.Sprintf("claims/%d-%%d", run), Value: []byte("1")})
		during := failAll()
		a.now += 60_000
		if after := failAll(); during != 10*run || after != 10*run+10 {
			t.Fatalf("run %d: %d items were parked during the ride-out, and %d after it", run, during, after)
		}
		a.now += 3_600_000
	}
}

func TestAPauseOfAWorkerCoversAllItsSlotsAndUsesNoAttempt(t *testing.T) {
	r := queueOfItems(t, 1)
	a, sibling := r.slot("a", "1", "slot: 0"), r.slot("a", "1", "slot: 1")
	const pause = `op release {key: "claims/0" generation: %d pause_worker_ms: 60000 reason: "429"}`
	a.must(pause, a.gets("claims/0").Generation)
	sibling.gets(boardpb.FieldLeftToOthers)
	r.must(pause, r.gets("claims/0").Generation) // it is no worker
	l := r.board().Lease("claims/0")
	if l.Attempts != 0 || l.Status() != boardpb.ItemStatus_ITEM_STATUS_DELAYED || l.Previous[1].Reason != "the worker rests for 1m00s: 429" {
		t.Fatal(l)
	}
	r.now += 60_000
	sibling.gets("claims/0")
}

func TestAnItemWaitsForTheHostThatKeepsItsOutput(t *testing.T) {
	r := queueOfItems(t, 1)
	a, b := r.slot("a", "1", ""), r.slot("b", "2", "")
	for range 2 {
		a.must(`op release {key: "claims/0" generation: %d retry_after_ms: 1000 keeps_output: true}`, a.gets("claims/0").Generation)
		r.now += 1000
		b.gets(boardpb.FieldLeftToOthers)
	}
	a.must(`op release {key: "claims/0" generation: %d pause_worker_ms: 5000 keeps_output: true}`, a.gets("claims/0").Generation)
	b.gets(boardpb.FieldLeftToOthers)
	a.must("op loop_close {}")
	b.gets("claims/0")
}

// Whatever has happened, a restored node decides the same, the queue ends once the jobs work, and no record outlives its worker.
func TestRandomTroubleNeverWedgesAQueue(t *testing.T) {
	for _, seed := range walkSeeds(t, 20) {
		dice := rand.New(rand.NewPCG(seed, 0))
		items := 5 + dice.IntN(80)
		r, failures := queueOfItems(t, items), 2+dice.IntN(8)
		var slots []*queueRig
		for worker := range 1 + dice.IntN(3) {
			n, more := 1+dice.IntN(4), []string{"", "until_empty: true", "ride_out_ms: 600000"}[dice.IntN(3)]
			for slot := range n {
				slots = append(slots, r.slot(fmt.Sprint("h", worker/2), fmt.Sprint(worker), fmt.Sprintf("slot: %d policy {slots: %d %s}", slot, n, more)))
			}
		}
		held := map[*queueRig]*boardpb.Result{}
		step := func(s *queueRig, roll int) {
			grant := held[s]
			switch held[s] = nil; {
			case grant.GetOutcome() != boardpb.Outcome_OUTCOME_OK:
				held[s] = s.claimForADay()
			case roll == 0:
				s.must(`op release {key: %q generation: %d pause_worker_ms: 3000}`, grant.Key, grant.Generation)
			case roll <= failures:
				s.ends("fail", grant)
			default:
				s.ends("complete", grant)
			}
		}
		for i := range 300 {
			if r.now += dice.Int64N(700); i == 100 {
				twin := r.restored()
				for _, s := range slots {
					s.twin = twin
				}
			}
			step(slots[dice.IntN(len(slots))], dice.IntN(10))
		}
		for range 2*items + 40 {
			r.now += 60_000
			for _, s := range slots {
				step(s, 10)
			}
		}
		if c := r.board().Counts()[0]; c.Done+c.Parked != uint64(items) {
			t.Fatalf("seed %d left %v", seed, c)
		}
		for _, s := range slots {
			s.must("op loop_close {}")
		}
		for _, s := range slots {
			l := r.board().Loop(s.loop)
			if r.board().FailureStreak(l) != nil || r.board().StreakNamed(fmt.Sprint(state.WorkerOf(l), "#", l.Process.GetSlot())) != nil {
				t.Fatalf("seed %d: a record of %v is left", seed, l)
			}
		}
	}
}

func TestWaitingLastAttemptsHideNoNewItem(t *testing.T) {
	a := queueOfItems(t, 100).slot("a", "1", "policy {ride_out_ms: 1800000}")
	const claim = `op claim_next {pattern: "claims/*" max_attempts: 2}`
	var batch []*boardpb.Result
	for range 100 {
		batch = append(batch, a.must(claim))
	}
	for _, grant := range batch {
		a.ends("fail", grant)
	}
	a.must("enqueue claims/new 1")
	a.ends("complete", a.must(claim))
	if got := a.must(claim); got.Key != "claims/0" {
		t.Error(got)
	}
}

func TestFailuresWaitNeitherForAStrangerNorLongWithoutARideOut(t *testing.T) {
	for _, process := range []string{"", "slot: 0 policy {slots: 2 ride_out_ms: 0}"} {
		r := queueOfItems(t, 8)
		a, stranger := r.slot("a", "1", process), *r
		stranger.loop = r.must(`op loop_open {ttl_ms: 86400000 process {worker_id: "2" pattern: "claims/other-*"}}`).Loop
		for n := range 24 {
			if a.ends("fail", a.claimForADay()); n == 4 {
				stranger.must("op loop_close {}")
			}
			r.now += 30_000
		}
	}
}

func TestALastAttemptRunsAfterARestoreIntoAYoungerCluster(t *testing.T) {
	old, young := queueOfItems(t, 1), queueOfItems(t, 0)
	old.now, old.loop = old.now+365*86_400_000, ""
	a := old.slot("a", "1", "")
	for range 2 {
		a.ends("fail", a.gets("claims/0"))
	}
	if got := young.finishJob(young.uploadOf(old.board())); got.Code != 0 {
		t.Fatal(got)
	}
	young.loop = ""
	young.slot("a", "2", "").gets("claims/0")
}

func TestTheDefaultRideOutFollowsTheTimeOfSuccess(t *testing.T) {
	for process, seconds := range map[string]int64{"policy {}": 1800, "policy {until_empty: true}": 360, "": 360} {
		a := queueOfItems(t, 6).slot("a", "1", process)
		job := a.claimForADay()
		a.now += 3_600_000
		a.ends("complete", job)
		for range 5 {
			a.ends("fail", a.claimForADay())
		}
		if got := insight.ProcessesOf(a.board(), "")["w1"][0]; got.RidesOutMs != seconds*1000 {
			t.Errorf("%q: %+v", process, got)
		}
	}
}

func TestBadChildrenDoNotWaitForTheSlotOfTheirParent(t *testing.T) {
	r := queueOfItems(t, 1)
	parent, other := r.slot("a", "1", "slot: 0 policy {slots: 2}"), r.slot("a", "1", "slot: 1 policy {slots: 2}")
	job := parent.gets("claims/0")
	for n := range 8 {
		parent.must(`op enqueue {items {key: "claims/child-%d" value: "1"} fence {key: "claims/0" generation: %d}}`, n, job.Generation)
	}
	for range 3 * 8 {
		other.ends("fail", other.claimForADay())
		r.now += 30_000
	}
}
