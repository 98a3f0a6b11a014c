package fsm

import (
	"fmt"
	"slices"
	"testing"

	"raftboard/fsm/board"
)

const ask = `assignee: "w1" question: true`

func TestAQuestionFiresItsTriggersOnce(t *testing.T) {
	r := withParent(t, "")
	wantPosted := func(want string) {
		t.Helper()
		r.settle()
		var got []string
		for trigger := range r.board().Triggers {
			got = append(got, fmt.Sprint(trigger.Name, ":", trigger.Posted))
		}
		if fmt.Sprint(got) != want {
			t.Fatalf("the triggers have posted %v, want %s", got, want)
		}
	}
	r.postChild("claims/c1", ask+" delay_ms: 1000")
	r.must(`op trigger_add {name: "ask" on: "*" post: "claims/note-" event: TRIGGER_EVENT_QUESTION existing: true}`)
	r.must(`op trigger_add {name: "bob" on: "bob" post: "claims/note-" event: TRIGGER_EVENT_QUESTION existing: true}`)
	r.must(`op trigger_add {name: "write" on: "claims/c*" post: "claims/note-" event: TRIGGER_EVENT_WRITE}`)
	r.postChild("claims/c1", ask)
	r.postChild("claims/c2", ask)
	wantPosted("[ask:2 bob:0 write:1]")
	r.startAfresh()
	r.postChild("claims/c2", ask)
	r.wantWait(allParts, "suspended")
	r.tickAfter(30_000)
	wantPosted("[ask:3 bob:0 write:2]")
	r.must(`op cancel_items {items {pattern: "claims/c*"}}`)
	r.must(`op retry_items {items {pattern: "claims/c2" statuses: ITEM_STATUS_CANCELLED}}`)
	r.startAfresh()
	r.postChild("claims/c2", ask)
	wantPosted("[ask:5 bob:0 write:3]")
}

func TestAQuestionStallsItsQueueOnlyWhileAJobWaitsForIt(t *testing.T) {
	r := withParent(t, "")
	r.must(`op trigger_add {name: "stall" on: "claims/c*" post: "claims/note-" event: TRIGGER_EVENT_STALLED stalled_for_ms: 1000}`)
	wantStall := func(cause string, notices uint64) {
		t.Helper()
		r.tickAfter(3000)
		r.fsm = r.restored() // the count of waits is derived
		for trigger := range r.board().Triggers {
			if trigger.Stall.GetCause() != cause || trigger.Posted != notices {
				t.Fatalf("got %v, want the cause %q and %d notices", trigger, cause, notices)
			}
		}
	}
	r.postChild("claims/c1", ask)
	wantStall("", 0)
	r.wantWait(allParts+" timeout_ms: 8000", "suspended")
	wantStall("unanswered", 1)
	wantStall("unanswered", 1)
	wantStall("", 1)
	r.must("claim claims/p")
	r.wantWait(allParts, "c1:unspecified")
	r.must(`op fail {%s park: true failed_wait: "w"}`, r.leaseOfParent())
	wantStall("", 1)
	r.must(`op retry_items {items {pattern: "claims/p"}}`)
	r.wantWait(allParts, "suspended")
	wantStall("unanswered", 2)
	r.must("txn claim claims/c1 ; complete claims/c1 gen=1 result=7")
	wantStall("", 2)
}

func TestTheBoardCancelsTheQuestionsThatAJobLeavesBehind(t *testing.T) {
	for name, end := range map[string]func(*queueRig){
		"done": func(r *queueRig) { r.must("op complete {%s}", r.leaseOfParent()) },
		"removed": func(r *queueRig) {
			r.must("op fail {%s park: true}", r.leaseOfParent())
			r.must("delete claims/p")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := withParent(t, "")
			for _, key := range []string{"claims/c1", "claims/c2", "claims/c3", "claims/c4", "claims/unawaited"} {
				r.postChild(key, ask)
			}
			r.postChild("claims/c5", `assignee: "w1"`)
			r.must(`op enqueue {items {key: "claims/needs" value: "1" needs: "claims/c2"} items {key: "claims/after" value: "1" after: "claims/c3"}
				items {key: "claims/last" value: "1" after: "claims/*1"} items {key: "claims/other" value: "1"}}`)
			r.must("claim claims/other")
			r.must(`op wait_for {key: "claims/other" generation: 1 name: "w" items: "claims/c4"}`)
			r.wantWait(allParts+" timeout_ms: 0 partial: true", "c1:unspecified c2:unspecified c3:unspecified c4:unspecified c5:unspecified")
			r.wantStatus("claims/last", "blocked")
			end(r)
			r.settle()
			r.wantStatus("claims/c1", "cancelled")
			r.wantStatus("claims/unawaited", "cancelled")
			for _, key := range []string{"c2", "c3", "c4", "c5", "last"} {
				r.wantStatus("claims/"+key, "ready")
			}
			r.must(`op cancel_items {items {pattern: "claims/other"}}`)
			r.must("delete claims/other")
			r.settle()
			r.wantStatus("claims/c4", "cancelled")
			r.restored()
		})
	}
}

func TestWhyLinesUpNoIdleWorkerForAJobThatWaits(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", ask)
	r.wantWait(allParts, "suspended")
	r.run("claim_next claims/* wait=1m key=idle")
	rows, _ := board.Why(r.board(), "claims/p")
	if i := slices.IndexFunc(rows, func(row board.WhyRow) bool { return row.What == "waits" }); i >= 0 {
		t.Error(rows[i])
	}
}

func TestAFreshStartLetsNoItemPassAnOpenQuestion(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", ask)
	r.must(`op enqueue {items {key: "claims/deploy" value: "1" after: "claims/c*"}}`)
	r.wantWait(allParts, "suspended")
	r.startAfresh()
	r.wantStatus("claims/deploy", "blocked")
}

func TestAStallTriggerCountsTheQuestionsThatAreOlderThanItself(t *testing.T) {
	for timeout, want := range map[string]string{"": "unanswered", " timeout_ms: 500": ""} {
		r := withParent(t, "")
		for i := range 300 {
			r.postChild(fmt.Sprint("claims/c", i), ask)
		}
		r.wantWait(allParts+timeout, "suspended")
		r.tickAfter(1000)
		for _, name := range []string{"first", "second"} {
			r.must(`op trigger_add {name: %q on: "claims/c*" post: "claims/note-" event: TRIGGER_EVENT_STALLED stalled_for_ms: 1000}`, name)
		}
		r.tickAfter(3000)
		for trigger := range r.board().Triggers {
			if trigger.Stall.GetCause() != want {
				t.Errorf("got %v, want the cause %q", trigger, want)
			}
		}
	}
}
