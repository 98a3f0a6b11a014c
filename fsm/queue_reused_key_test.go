package fsm

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// These tests remove an item, post another under its key, and expect that the new one inherits nothing.

// replaceParent cancels and removes claims/p, and lets the job of a new item run under that key.
func (r *queueRig) replaceParent(remove string) {
	r.t.Helper()
	r.must(`op cancel_items {items {pattern: "claims/p" statuses: [ITEM_STATUS_HELD, ITEM_STATUS_BLOCKED, ITEM_STATUS_READY]}}`)
	r.must("%s", remove)
	r.settle()
	r.must("enqueue claims/p 2")
	r.must("claim claims/p")
}

func waysToRemoveParent() []string {
	return []string{"delete claims/p", `op purge {pattern: "claims/p" state: LEASE_STATE_PARKED cancelled: true}`}
}

func TestANewItemTakesNoChildOfAnEarlierOne(t *testing.T) {
	for _, level := range []uint32{state.Level6, MaxLevel} {
		for _, remove := range waysToRemoveParent() {
			r := newRoomyQueueAt(t, level)
			r.must("enqueue claims/p 1")
			r.must("claim claims/p")
			children := []string{"claims/done", "claims/held", "claims/ready"}
			for _, key := range children {
				r.postChild(key, "")
			}
			r.finishItem("claims/done")
			r.must("claim claims/held")
			r.replaceParent(remove)
			r.do(levelOf(MaxLevel))
			for _, key := range children {
				before := r.board().Lease(key)
				if got := r.postChild(key, ""); got.Field != leaseinfo.FieldNotOwnChild || !proto.Equal(before, r.board().Lease(key)) {
					t.Errorf("after %s at level %d, the post of %s: %v", remove, level, key, got)
				}
			}
		}
	}
}

func TestANewItemKeepsNoQuestionOfAnEarlierOneOpen(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/q", `assignee: "ann" question: true`)
	r.must(`op cancel_items {items {pattern: "claims/p" statuses: [ITEM_STATUS_HELD, ITEM_STATUS_BLOCKED, ITEM_STATUS_READY]}}`)
	r.must("txn delete claims/p ; set claims/p 2")
	if r.settle(); !r.board().Lease("claims/q").Cancelled {
		t.Error(r.board().Lease("claims/q"))
	}
}

func TestANewItemDoesNotOwnTheResultOfAnEarlierOne(t *testing.T) {
	r := withParent(t, "")
	r.must("complete claims/p gen=1 result=7 to=results/w1/p")
	r.must(`op purge {pattern: "claims/p" state: LEASE_STATE_DONE keep_results: true}`)
	r.must("enqueue claims/p 2")
	r.must("fail claims/p gen=%d park", r.must("claim claims/p").Generation)
	if got := r.must("purge results/** parked"); got.Tally.PurgedResults != 0 {
		t.Errorf("a purge of what parked items wrote has removed the result of a done one: %v", got)
	}
	if got := r.must("purge results/** done"); got.Tally.PurgedResults != 1 {
		t.Error(got)
	}
}

func TestANewItemWithdrawsNothingThatAnEarlierOneTriggered(t *testing.T) {
	r := withParent(t, "")
	r.must(`op trigger_add {name: "t" on: "claims/p" post: "claims/t-" event: TRIGGER_EVENT_DONE}`)
	triggered := fmt.Sprint("claims/t-", r.must("complete claims/p gen=1 result=7").Rev)
	r.must("claim %s", triggered)
	r.must(`op retry_items {items {pattern: "claims/p" statuses: ITEM_STATUS_DONE}}`)
	r.replaceParent("delete claims/p")
	r.finishItem("claims/p")
	got := r.must(`op retry_items {items {pattern: "claims/p" statuses: ITEM_STATUS_DONE} dependents: true}`)
	if got.Tally.Withdrawn != 1 || !r.board().Lease(triggered).Pending() {
		t.Errorf("%v has left %v", got, r.board().Lease(triggered))
	}
}

func TestANewItemHasTheRecordsOfAFirstOne(t *testing.T) {
	for _, remove := range waysToRemoveParent() {
		r := withParent(t, "")
		r.must("complete claims/p gen=1 result=7")
		r.must(`op retry_items {items {pattern: "claims/p" statuses: ITEM_STATUS_DONE} note: "again"}`)
		r.must(`op edit_items {items {pattern: "claims/p"} value: "3" priority: 1 assignee: "w1"}`)
		r.must("fail claims/p gen=%d", r.must("claim claims/p").Generation)
		r.must(`op claim {key: "claims/p" max_attempts: 7 time_limit_ms: 5000}`)
		r.must(`op store_steps {%s steps {name: "s" value: "1"}}`, r.leaseOfParent())
		r.must(`op report {attempts {%s counts {name: "usd" value: 1} output {data: "secret"}}}`, r.leaseOfParent())
		r.postChild("claims/c1", "")
		r.wantWait(allParts, "suspended")
		r.replaceParent(remove)

		r.must("enqueue claims/first 2")
		r.must("claim claims/first")
		records := map[string][]string{}
		_ = r.board().Export(func(record *boardpb.SnapshotRecord) error {
			m := record.ProtoReflect()
			arm := m.WhichOneof(m.Descriptor().Oneofs().ByName("record"))
			if v, hasKey := m.Get(arm).Message().Interface().(interface{ GetKey() string }); hasKey && !isHistory(string(arm.Name())) {
				records[v.GetKey()] = append(records[v.GetKey()], string(arm.Name()))
			}
			return nil
		})
		if len(records["claims/p"]) != len(records["claims/first"]) {
			t.Errorf("after %s, the key has %v, and a first item %v", remove, records["claims/p"], records["claims/first"])
		}
		if got, want := withoutIdentity(r.board().Lease("claims/p")), withoutIdentity(r.board().Lease("claims/first")); !proto.Equal(got, want) {
			t.Errorf("after %s, the item is %v, and a first item %v", remove, got, want)
		}
	}
}

// isHistory tells whether a table keeps the past of a key, whichever item had it.
func isHistory(table string) bool {
	return table == "entry" || table == "event" || table == "lease" || table == "lease_state" || table == "kept"
}

func withoutIdentity(l *boardpb.Lease) *boardpb.Lease {
	l = proto.CloneOf(l)
	l.Key, l.Generation, l.Rev, l.PostedVersion, l.PostedPos, l.First = "", 0, 0, 0, 0, false
	l.AcquiredTMs, l.AcquiredWallMs, l.HeartbeatTMs, l.ExpiresTMs = 0, 0, 0, 0
	return l
}

func TestTheMemoryBudgetCountsTheKeysOfRemovedQuestions(t *testing.T) {
	usedAfterPurge := func(assignee string) uint64 {
		r := newRoomyQueue(t)
		r.must(`op enqueue {items {key: "claims/q" value: "1" assignee: %q}}`, assignee)
		r.must(`op cancel_items {items {pattern: "claims/q"}}`)
		r.must(`op purge {pattern: "claims/q" state: LEASE_STATE_PARKED cancelled: true}`)
		return r.fsm.View().MemoryUsed()
	}
	const blockBytes = 512
	if asked, plain := usedAfterPurge("ann"), usedAfterPurge(""); asked < plain+blockBytes {
		t.Errorf("a removed question leaves %d bytes, and another item %d", asked, plain)
	}
}
