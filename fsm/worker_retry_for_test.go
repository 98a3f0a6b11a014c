package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const halfAnHourMs = 1_800_000

// retryingSlots opens the slots of a worker that retries for a time.
func (r *queueRig) retryingSlots(id string, n int, ms int64) (slots []*queueRig) {
	for slot := range n {
		slots = append(slots, r.slot("host"+id, id, fmt.Sprintf("slot: %d policy {slots: %d retry_for_ms: %d}", slot, n, ms)))
	}
	return slots
}

// failsAndWaits lets the pause pass that the board chooses, and returns it.
func (r *queueRig) failsAndWaits(grant *boardpb.Result, more string) (pauseMs int64) {
	r.t.Helper()
	pauseMs = r.must(`op fail {key: %q generation: %d %s}`, grant.Key, grant.Generation, more).RetryAfterMs
	r.now += pauseMs
	return pauseMs
}

func (r *queueRig) isParked(key string) bool {
	return r.board().Lease(key).Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED
}

// secondsUntilParked fails claims/0 again and again, and lists its pauses.
func (r *queueRig) secondsUntilParked(more string) (seconds []int64) {
	r.t.Helper()
	for len(seconds) < 100 && !r.isParked("claims/0") {
		seconds = append(seconds, r.failsAndWaits(r.gets("claims/0"), more)/1000)
	}
	return seconds
}

func TestAnItemIsParkedOnceItHasUsedItsAttemptsAndItsPausesAddUp(t *testing.T) {
	for name, c := range map[string]struct {
		ms      int64
		failure string
		want    []int64
	}{
		"half an hour":              {halfAnHourMs, "", []int64{1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300, 300, 300, 89, 0}},
		"the attempts last longer":  {1000, "", []int64{1, 2, 0}},
		"the job asks for a pause":  {20_000, "retry_after_ms: 6000", []int64{6, 6, 6, 6, 0}},
		"the job parks its item":    {halfAnHourMs, "park: true", []int64{0}},
		"a time limit is a failure": {10_000, "kind: FAILURE_KIND_TIME_LIMIT", []int64{1, 2, 4, 3, 0}},
		"a crash gets no more":      {halfAnHourMs, "kind: FAILURE_KIND_CRASH", []int64{1, 1, 0}},
		"nor does a failed check":   {halfAnHourMs, "kind: FAILURE_KIND_CHECK", []int64{1, 1, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			a := queueOfItems(t, 1).retryingSlots("1", 1, c.ms)[0]
			for range 2 { // a retry begins anew
				if got := a.secondsUntilParked(c.failure); !slices.Equal(got, c.want) {
					t.Fatalf("the pauses are %v, want %v", got, c.want)
				}
				a.twin = a.restored()
				a.must(`op unpark {key: "claims/0"}`)
			}
		})
	}
}

func TestAnOutageLeavesAnItemAllItsTriesForChecks(t *testing.T) {
	a := queueOfItems(t, 1).retryingSlots("1", 1, halfAnHourMs)[0]
	for range 10 {
		a.failsAndWaits(a.gets("claims/0"), "")
		a.now += 3_600_000 // behind a backlog, which does not count
	}
	if got := a.secondsUntilParked("kind: FAILURE_KIND_CHECK"); len(got) != 3 {
		t.Fatal(got)
	}
}

func TestTheBoardGivesAPauseAtATimeLimitAndThreeAttemptsWithoutALimit(t *testing.T) {
	a := queueOfItems(t, 1).retryingSlots("1", 1, 1000)[0]
	for range 3 {
		a.must(`op claim_next {pattern: "claims/*" time_limit_ms: 5000}`)
		a.now += 5001
		if got := a.claimForADay(); got.Outcome != boardpb.Outcome_OUTCOME_TIMEOUT {
			t.Fatal(got)
		}
		a.now += 2000
	}
	if !a.isParked("claims/0") {
		t.Fatal(a.board().Lease("claims/0"))
	}
}

func TestTheLastTryWaitsForASecondSlot(t *testing.T) {
	slots := queueOfItems(t, 1).retryingSlots("1", 2, 3000)
	dead := slots[0]
	for range 3 {
		dead.failsAndWaits(dead.gets("claims/0"), "")
		dead.gets(boardpb.FieldLeftToOtherSlots)
		dead.now += 2000
	}
	dead.now += 10 * 3_600_000
	dead.gets(boardpb.FieldLeftToOtherSlots)
	if got := slots[1].secondsUntilParked(""); len(got) != 1 {
		t.Fatal(got)
	}
}

func TestASlotThatHasNeverSucceededHandsAnItemOverBeforeALongPause(t *testing.T) {
	for proven, want := range map[int][]int64{
		0: {1, 2, 4, 8, 16, 32, 64, 128, 1, 300, 1, 300, 1, 300, 1, 300, 1, 300, 1, 39, 1, 0},
		2: {1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300, 300, 300, 89, 1, 0},
	} {
		r := queueOfItems(t, proven+1)
		slots, key := r.retryingSlots("1", 2, halfAnHourMs), fmt.Sprint("claims/", proven)
		for _, slot := range slots[:proven] {
			slot.ends("complete", slot.claimForADay())
		}
		var seconds []int64
		for i := range want {
			seconds = append(seconds, slots[i%2].failsAndWaits(slots[i%2].gets(key), "")/1000)
		}
		if !slices.Equal(seconds, want) {
			t.Errorf("with %d proven slots, the pauses are %v", proven, seconds)
		}
	}
}

func TestTheLastTryWaitsForAnotherWorkerUntilThatLeaves(t *testing.T) {
	r := queueOfItems(t, 1)
	broken, other := r.retryingSlots("1", 2, 3000), r.retryingSlots("2", 1, 3000)[0]
	for range 3 {
		broken[0].failsAndWaits(broken[0].gets("claims/0"), "")
		r.now += 2000
	}
	broken[1].gets(boardpb.FieldLeftToOtherSlots)
	other.must("op loop_close {}")
	broken[1].gets("claims/0")
}

func TestASlowSlotHoldsBackOnlyUntriedItemsOnceItsTimeIsUp(t *testing.T) {
	a := queueOfItems(t, 200).retryingSlots("1", 1, 100_000)[0]
	for range 5 {
		a.ends("fail", a.claimForADay())
	}
	a.twin = a.restored()
	for _, seconds := range []int64{1, 2, 4, 8, 10, 10} {
		a.ends("fail", a.claimForADay())
		if got := a.gets(boardpb.FieldSlotPaused); got.RetryAfterMs != seconds*1000 {
			t.Fatalf("got %v, want a pause of %d s", got, seconds)
		}
		a.now += seconds * 1000
	}
	a.now += 100_000
	a.ends("fail", a.claimForADay())
	for range 11 {
		got := a.claimForADay()
		if got.Attempts != 2 {
			t.Fatal(got)
		}
		a.ends("fail", got)
	}
	a.gets(boardpb.FieldSlotPaused)
	name := state.WorkerOf(a.board().Loop(a.loop)) + "#0"
	if a.board().StreakNamed(name) == nil {
		t.Fatalf("the slot has no record under %q", name)
	}
	a.must("op loop_close {}")
	if left := a.board().StreakNamed(name); left != nil {
		t.Fatalf("the record outlives its worker: %v", left)
	}
}

func TestASlowSlotKeepsItsPausesWhileAnotherCanRetryItsItems(t *testing.T) {
	for level, want := range map[uint32]string{state.Level6: "claims/1", state.Level7: boardpb.FieldSlotPaused} {
		dead := queueOfItemsAt(t, level, 5).retryingSlots("1", 2, 100_000)[0]
		dead.now += halfAnHourMs
		for range 5 {
			dead.ends("fail", dead.claimForADay())
		}
		dead.now += 200_000
		dead.ends("fail", dead.claimForADay())
		dead.gets(want)

		dead.now += 101_000 // The other slot has not asked for five minutes. Its job may be waiting for these very items.
		for range 3 {
			got := dead.claimForADay()
			if got.Attempts != 2 {
				t.Fatal(got)
			}
			dead.ends("fail", got)
		}
	}
}

func TestARetryWhosePauseWasCutShortDoesNotWaitForAFastSlot(t *testing.T) {
	dead := queueOfItems(t, 5).retryingSlots("1", 2, 100_000)[0]
	dead.now += halfAnHourMs
	for range 5 {
		grant := dead.claimForADay()
		dead.must(`op fail {key: %q generation: %d retry_after_ms: 36000000}`, grant.Key, grant.Generation)
	}
	dead.must(`op retry_items {items {pattern: "claims/*" statuses: ITEM_STATUS_DELAYED}}`)
	dead.now += 301_000
	for range 3 {
		got := dead.claimForADay()
		if got.Attempts != 2 {
			t.Fatal(got)
		}
		dead.ends("fail", got)
	}
}

func TestASlowSlotGivesLastTriesWithoutPausesOnceItsTimeIsUp(t *testing.T) {
	slots := queueOfItems(t, 5).retryingSlots("1", 2, 3000)
	slow, other := slots[0], slots[1]
	for _, slot := range []*queueRig{slow, other, other, slow} {
		for range 5 {
			slot.ends("fail", slot.claimForADay())
		}
		slot.now += 10_000
	}
	for n := range 5 {
		if key := fmt.Sprint("claims/", n); !slow.isParked(key) {
			t.Error(slow.board().Lease(key))
		}
	}
}

func TestAnItemThatKillsItsWorkerTakesNoOthersWithIt(t *testing.T) {
	for _, policy := range []string{"", "ride_out_ms: 60000", "retry_for_ms: 60000"} {
		for _, expires := range []bool{false, true} {
			for bad := range 4 {
				key := fmt.Sprint("claims/", bad)
				r := runUntilNoCrash(queueOfItems(t, 4), policy, key, expires)
				l := r.board().Lease(key)
				if r.board().Counts()[0].Done != 3 || l.Attempts != 3 || !strings.Contains(l.Reason, "its worker crashed") {
					t.Errorf("with %q, the queue has %v, and %v", policy, r.board().Counts(), l)
				}
			}
		}
	}
	if r := runUntilNoCrash(queueOfItemsAt(t, state.Level5, 4), "", "claims/0", true); r.board().Counts()[0].Parked != 4 {
		t.Errorf("feature level 5 has changed: %v", r.board().Counts())
	}
}

// runUntilNoCrash restarts a worker of four slots, which dies whenever one of them runs the bad item.
func runUntilNoCrash(r *queueRig, policy, bad string, expires bool) *queueRig {
	for start := range 6 {
		var slots []*queueRig
		var grants []*boardpb.Result
		for n := range 4 {
			slots = append(slots, r.slot("a", fmt.Sprint(start), fmt.Sprintf("slot: %d policy {slots: 4 %s}", n, policy)))
			grants = append(grants, slots[n].run(`op claim_next {pattern: "claims/*" max_attempts: 3 duration_ms: 15000}`))
		}
		dies := slices.ContainsFunc(grants, func(g *boardpb.Result) bool { return g.Key == bad })
		if dies && expires {
			r.now += 20_000
			r.run(`op claim_next {pattern: "claims/none"}`)
		}
		for n, slot := range slots {
			if !dies && grants[n].Outcome == boardpb.Outcome_OUTCOME_OK {
				slot.ends("complete", grants[n])
			}
			slot.must("op loop_close {abandoned: %t}", !expires)
		}
	}
	return r
}
