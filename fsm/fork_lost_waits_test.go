package fsm

import (
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// sleepOnce lets the running job of claims/p sleep, and claims it again. It returns the rev at which the job slept.
func (r *queueRig) sleepOnce() (rev uint64) {
	r.must(`op wait_for {%s name: "rest" sleep: true timeout_ms: 10}`, r.leaseOfParent())
	rev = r.board().Rev()
	r.tickAfter(20)
	r.must("claim claims/p")
	return rev
}

func TestAForkIsRefusedWhileAJobWouldLackItsWait(t *testing.T) {
	for name, lose := range map[string]func(*queueRig){
		"done": func(r *queueRig) { r.must("complete claims/p gen=2 result=7") },
		"afresh": func(r *queueRig) {
			r.must(`op fail {%s park: true}`, r.leaseOfParent())
			r.must(`op retry_items {items {pattern: "claims/p" statuses: ITEM_STATUS_PARKED} forget_steps: true}`)
			r.must("claim claims/p")
			r.sleepOnce()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRoomyQueue(t)
			r.must("enqueue claims/p 1")
			before := r.must("claim claims/p").Rev
			slept := r.sleepOnce()
			r.must("board.fork default early at=%d", slept)
			lose(r)
			r.must("enqueue claims/later 1")
			for _, rev := range []uint64{slept, slept + 1} {
				got := r.run("board.fork default refused at=%d", rev)
				if got.Code != boardpb.Code_CODE_COMPACTED || !strings.Contains(got.Message, "claims/p") {
					t.Fatalf("the fork at rev %d: %v", rev, got)
				}
				r.must("board.fork default next%d at=%d", rev, got.OldestRev)
			}
			r.must("board.fork default before at=%d", before)
		})
	}
}

func TestAForkIsNotRefusedForAWaitThatADoneJobKeeps(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("enqueue claims/p 1")
	r.must("enqueue claims/c1 1")
	r.wantWait(`items: "claims/c1"`, "suspended")
	waited := r.board().Rev()
	r.finishItem("claims/c1")
	r.wantWait(`items: "claims/c1"`, "c1:done7")
	r.finishItem("claims/p")
	r.must("board.fork default copy at=%d", waited)
}

func TestAForkOfLevel6ReplaysWithoutTheLostWait(t *testing.T) {
	r := newRoomyQueueAt(t, state.Level6)
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	slept := r.sleepOnce()
	r.must("complete claims/p gen=2 result=7")
	r.must("board.fork default copy at=%d", slept)
}
