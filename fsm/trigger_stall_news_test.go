package fsm

import (
	"strings"
	"testing"

	"raftboard/fsm/state"
)

func TestTheSecondNightGetsItsOwnNotice(t *testing.T) {
	for level, want := range map[uint32]string{state.Level5: "budget", state.Level6: "budget no_worker"} {
		r := newStallRigAt(t, level, 2)
		r.must(`op queue_set {pattern: "claims/job-*" budgets {name: "usd" limit: 0}}`)
		r.pass(600)
		r.must(`op queue_set {pattern: "claims/job-*" budgets {name: "usd" limit: 5}}`)
		r.must("enqueue claims/job-new 1")
		r.pass(13)
		r.want("budget", "no_worker")
		r.pass(3)
		r.want(want, "no_worker")
		r.pass(600)
		r.want(want, "no_worker")
	}
}

func TestCausesThatFlapGetOneNoticeEach(t *testing.T) {
	r := newStallRig(t, 1)
	r.pass(16)
	flap := func(minutes int) {
		for i := range 6 {
			r.must(`op queue_set {pattern: "claims/job-*" paused: %t}`, i%2 == 0)
			r.pass(minutes)
		}
	}
	flap(10)
	r.want("no_worker", "no_worker")
	flap(20)
	r.want("no_worker paused", "no_worker")
	r.attempt("fail", "park: true")
	r.pass(17)
	r.want("no_worker parked paused", "parked")
}

// With this short a time, one check follows the other after exactly that time.
func TestAJobThatHasJustBegunIsNotReportedAsHanging(t *testing.T) {
	r := newStallRig(t, 1)
	r.must(`op trigger_add {name: "night" on: "claims/job-*" post: "claims/notify-" event: TRIGGER_EVENT_STALLED stalled_for_ms: 60000}`)
	r.pass(2)
	r.want("no_worker", "no_worker")
	r.take()
	r.pass(1)
	r.want("no_worker", "running")
	r.pass(1)
	r.want("no_worker running", "running")
}

func TestWorkThatTricklesInGetsEverFewerNotices(t *testing.T) {
	for _, cause := range []string{"no_worker", "parked"} {
		r := newStallRig(t, 0)
		for i := range 36 { // twelve hours
			if r.must("enqueue claims/job-%d 1", i); cause == "parked" {
				r.attempt("fail", "park: true")
			}
			r.pass(20)
		}
		r.want(cause+strings.Repeat(" "+cause, 3), cause)
	}
}

func TestATrickleOfSlowFailuresGetsEverFewerNotices(t *testing.T) {
	r := newStallRig(t, 0)
	for i := range 36 {
		r.must("enqueue claims/job-%d 1", i)
		held := r.take()
		r.pass(7)
		r.must("op fail {key: %q generation: %d park: true}", held.Key, held.Generation)
		r.pass(13)
	}
	r.want("parked parked parked parked", stallOf(r.board()).Cause)
}

func TestWorkIsNewWhenItBecomesDue(t *testing.T) {
	r := newStallRigAt(t, state.Level5, 1)
	r.pass(16)
	r.apply(levelOf(state.Level6))
	r.must(`op enqueue {items {key: "claims/job-later" value: "1" delay_ms: 7200000}}`)
	r.must("board.set default claims/* leased ; facts/** append")
	r.pass(130)
	r.want("no_worker", "no_worker")
	r.pass(10)
	r.want("no_worker no_worker", "no_worker")
}

func TestPausesUnderRetryForAreAnOutage(t *testing.T) {
	for name, fail := range map[string]func(stallRig){
		"an item pauses beside ready ones": func(r stallRig) { r.attempt("fail", "retry_after_ms: 600000") },
		"the only item pauses after its time limit": func(r stallRig) {
			r.must(`op claim_next {pattern: "claims/job-*" time_limit_ms: 1000}`)
			r.must(`op cancel_items {items {pattern: "claims/job-*" statuses: ITEM_STATUS_READY}}`)
			r.pass(1)
			r.must(`op edit_items {items {pattern: "claims/job-0"} delay_ms: 600000}`)
		},
		"a slot pauses": func(r stallRig) {
			for range 5 {
				r.attempt("fail", "")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStallRig(t, 9)
			r.loop = r.slot("host", "worker", "slot: 0 policy {slots: 2 retry_for_ms: 1800000}").loop
			fail(r)
			r.must(`op trigger_add {name: "night" on: "claims/job-*" post: "claims/notify-" event: TRIGGER_EVENT_STALLED stalled_for_ms: 30000}`)
			r.pass(1)
			r.want("outage", "outage")
		})
	}
}
