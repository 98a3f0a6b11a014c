package fsm

import (
	"slices"
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestClaimsInOneLogEntryKeepCrashedItemsApart(t *testing.T) {
	r := queueOfItems(t, 2)
	for range 2 {
		a := r.slot("a", "1", "")
		a.claimForADay()
		a.claimForADay()
		a.must("op loop_close {abandoned: true}")
	}
	slots := r.retryingSlots("2", 2, halfAnHourMs)
	const claim = `steps {loop: %q claim_next {pattern: "claims/*" max_attempts: 3}} `
	got := slots[0].must("op work_batch {"+claim+claim+"}", slots[0].loop, slots[1].loop).Results
	if got[0].Attempts != 3 || got[1].Field != boardpb.FieldLeftToOthers {
		t.Fatal(got)
	}
}

func TestALastTryDoesNotWaitForAFailingWorkerWithoutRetryFor(t *testing.T) {
	r := queueOfItems(t, 1)
	a, other := r.retryingSlots("1", 1, 3000)[0], r.slot("b", "2", "")
	for range 3 {
		a.failsAndWaits(a.gets("claims/0"), "")
		r.now += 2000
	}
	a.gets(boardpb.FieldLeftToOthers)
	other.failMany(5, "claims/x%d", "no GPU", false)
	r.must(`op cancel_items {items {pattern: "claims/x*"}}`)
	r.now += 10 * 3_600_000
	other.gets(boardpb.FieldBackingOff) // it leaves the item to the first worker
	a.gets("claims/0")
}

func TestAPauseThatSomebodyEndsCountsOnlyAsLongAsItLasted(t *testing.T) {
	const (
		retry = `op retry_items {items {pattern: "claims/0" statuses: ITEM_STATUS_DELAYED}}`
		edit  = `op edit_items {items {pattern: "claims/0"} delay_ms: 0}`
		delay = `op edit_items {items {pattern: "claims/0"} delay_ms: 60000}`
	)
	for _, commands := range [][]string{{retry}, {edit}, {delay, retry}} {
		a := queueOfItems(t, 1).retryingSlots("1", 1, 15_000)[0]
		for range 4 {
			a.ends("fail", a.gets("claims/0"))
			a.now += 500
			for _, command := range commands {
				a.must("%s", command)
			}
		}
		if got := a.secondsUntilParked(""); !slices.Equal(got, []int64{13, 0}) {
			t.Errorf("after %q, the pauses are %v", commands, got)
		}
	}
}

func TestAJobThatFailsBeforeItsGrantIsConfirmedGetsItsPause(t *testing.T) {
	a := queueOfItems(t, 1).retryingSlots("1", 1, halfAnHourMs)[0]
	a.failsAndWaits(a.gets("claims/0"), "")
	a.ends("fail", a.gets("claims/0"))
	a.run(`op claim_next {pattern: "claims/*" wait_ms: 60000 confirm_ms: 5000} key=waits`)
	a.must(`op retry_items {items {pattern: "claims/0" statuses: ITEM_STATUS_DELAYED}}`)
	if got := a.must("fail claims/0 gen=3"); got.RetryAfterMs != 4000 {
		t.Fatal(got, a.board().Lease("claims/0"))
	}
}
