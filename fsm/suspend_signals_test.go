package fsm

import (
	"testing"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

func (r *queueRig) signal(key, value string) *boardpb.Result {
	return r.run(`op enqueue {items {key: %q value: %q signal: true}}`, key, value)
}

func (r *queueRig) wantSignal(key, value string) {
	r.t.Helper()
	if got := r.signal(key, value); got.Outcome != boardpb.Outcome_OUTCOME_OK {
		r.t.Fatal(got)
	}
}

const (
	awaitsSignal = `items: "claims/s" timeout_ms: 60000`
	awaitsAny    = `items: ["claims/a", "claims/b", "claims/c"] any: true`
)

func TestASignalReachesAWaitWhetherItComesBeforeOrDuringIt(t *testing.T) {
	r := withParent(t, "")
	r.wantSignal("claims/s", "5")
	r.wantWait(awaitsSignal, "s:done5")

	r = withParent(t, "keep:1")
	r.wantWait(awaitsSignal, "suspended")
	r.must(`op queue_set {pattern: "claims/s*" paused: true}`)
	for _, key := range []string{"claims/s", "claims/s2", "claims/s3"} {
		r.wantSignal(key, "5")
	}
	if r.settle(); r.board().Lease("claims/s2").GetPosted() || !r.board().Lease("claims/s").GetPosted() {
		t.Error("retention must remove the signals that nobody awaits, and no others")
	}
	r.wantWait(awaitsSignal, "s:done5")
}

func TestOnlyAWaitWithATimeoutAwaitsAKeyThatIsNoItem(t *testing.T) {
	withParent(t, "").wantWait(`items: "claims/s"`, "s:missing")

	r := withParent(t, "")
	r.wantWait(awaitsSignal, "suspended")
	r.now += 61_000
	r.wantWait(awaitsSignal, "s:unspecified")

	r = withParent(t, "")
	r.wantWait(awaitsSignal, "suspended")
	r.must("enqueue claims/s 1")
	r.must("delete claims/s")
	r.wantWait(awaitsSignal, "s:missing")
}

func TestAnInterruptedWaitAndAForkGoOnExpectingTheirKey(t *testing.T) {
	r := withParent(t, "")
	r.wantWait(awaitsSignal, "suspended")
	r.finishJob(forkAs("copy", 0))
	if copied := r.fsm.View().Board("copy"); !copied.Awaited("claims/p", "w", "claims/s").GetExpected() {
		t.Error("the fork does not expect the key")
	}
	r.must(`op cancel_items {items {pattern: "claims/p"}}`)
	r.must(`op retry_items {items {pattern: "claims/p" statuses: ITEM_STATUS_CANCELLED}}`)
	r.wantWait(awaitsSignal, "suspended")
	r.wantSignal("claims/s", "5")
	r.wantWait(awaitsSignal, "s:done5")
}

func TestASignalMayBeRepeatedButNotChangedOrTakenForWork(t *testing.T) {
	r := withParent(t, "")
	r.wantSignal("claims/s", `{"a":1,"b":2}`)
	if got := r.signal("claims/s", `{"b":2,"a":1}`); got.GetTally().GetExisting() != 1 || got.GetTally().GetDifferent() != 0 {
		t.Error(got)
	}
	r.wantField(r.signal("claims/s", "2"), "other_signal")
	r.must("enqueue claims/c1 1")
	r.finishItem("claims/c1")
	r.wantField(r.signal("claims/c1", "1"), "no_signal")
	r.wantSignal("claims/c2", "1")
	r.wantField(r.postIdenticalChild("claims/c2"), "not_child")
	r.refuses(boardpb.Code_CODE_BAD_REQUEST, `op enqueue {items {key: "claims/x" value: "1" signal: true needs: "claims/c1"}}`)
}

func TestASignalNeverAnswersAQuestion(t *testing.T) {
	const question = `assignee: "w1" question: true`
	r := withParent(t, "")
	r.postChild("claims/c1", question)
	r.wantField(r.signal("claims/c1", "true"), "no_signal")
	r.wantSignal("claims/c2", "1")
	r.wantField(r.postChild("claims/c2", question), "not_child")

	r.must(`op enqueue {items {key: "claims/q" value: "1" assignee: "w1"}}`)
	r.wantWait(`items: ["claims/c1", "claims/q"]`, "suspended")
	r.must("delete claims/q")
	r.wantField(r.signal("claims/q", "true"), "no_signal")
}

func (r *queueRig) wantFirst(key string) {
	r.t.Helper()
	r.must("claim claims/p")
	r.wantField(r.must(`op wait_for {%s name: "w" %s timeout_ms: 60000}`, r.leaseOfParent(), awaitsAny), "over")
	w := r.board().JobWait("claims/p", "w")
	if got := r.board().FirstResult(w); got.GetItem() != key || leaseinfo.LacksResults(w) {
		r.t.Fatalf("%v answers %v, want %s", got, w, key)
	}
}

func TestAWaitForAnyItemKeepsItsFirstResult(t *testing.T) {
	r := withParent(t, "")
	r.must("enqueue claims/c 1")
	r.wantWait(awaitsAny+" timeout_ms: 60000", "suspended")
	r.must(`op cancel_items {items {pattern: "claims/c"}}`)
	if r.board().Lease("claims/p").Wait == "" {
		t.Fatal("a failure has ended the wait")
	}
	r.wantSignal("claims/b", "2")
	r.wantSignal("claims/a", "1")
	r.wantFirst("claims/b")
	r.must("fail claims/p gen=%d park", r.board().Lease("claims/p").Generation)
	r.must(`op retry_items {items {pattern: "claims/*" statuses: [ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED]}}`)
	r.wantFirst("claims/b")
	r.wantField(r.run(`op wait_for {%s name: "w" items: ["claims/a", "claims/b", "claims/c"]}`, r.leaseOfParent()), "other_wait")

	r = withParent(t, "")
	for _, key := range []string{"claims/b", "claims/c", "claims/a"} {
		r.wantSignal(key, "1")
	}
	r.wantFirst("claims/b")
	r.must("op release {%s}", r.leaseOfParent())
	for i, key := range []string{"claims/a", "claims/b"} {
		r.outside("invalidate %s", key)
		w := r.board().JobWait("claims/p", "w")
		if stands := w.State == boardpb.JobWait_STATE_OVER && !w.Outdated; stands != (i == 0) {
			t.Errorf("only the first result can undo the answer; %s was invalidated, and the wait is %v", key, w)
		}
	}
}

func TestAWaitForAnyItemIsStuckOnlyIfAllOfThemAre(t *testing.T) {
	r := withParent(t, "")
	r.must("enqueue claims/x 1")
	r.must(`op enqueue {items {key: "claims/a" value: "1" needs: "claims/x"} items {key: "claims/b" value: "1"}}`)
	r.wantWait(awaitsAny, "suspended")
	for i, cancelled := range []string{"claims/x", "claims/b"} {
		r.must(`op cancel_items {items {pattern: %q}}`, cancelled)
		if got, _ := board.ProgressOf(r.board(), "claims/p"); got.Stuck != uint64(i) {
			t.Errorf("without %s, %d are stuck", cancelled, got.Stuck)
		}
	}
}
