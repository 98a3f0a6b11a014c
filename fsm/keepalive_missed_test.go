package fsm

import (
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
)

func (r *rig) onlyHeldLease() board.LeaseRow {
	r.t.Helper()
	rows, _, refused := board.Leases(r.fsm.View().Board("default"), board.LeaseFilter{})
	if len(rows) != 1 {
		r.t.Fatalf("the held leases are %v, and the refusal is %v", rows, refused)
	}
	return rows[0]
}

func (r *rig) tickAfter(ms int64) {
	r.now += ms
	r.do(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
}

// The ticks between two keepalives move the stored deadline up to what the last keepalive has reached.
func TestAWorkerThatSendsItsKeepalivesHasMissedNone(t *testing.T) {
	r := newRig(t)
	keepalive := r.held(1, 1)[0]
	for range 20 {
		r.do(keepalive)
		sent := r.fsm.View().Board("default").T()
		for range 6 {
			r.tickAfter(1000)
			if row := r.onlyHeldLease(); row.Missed != 0 || row.Lease.HeartbeatTMs != sent {
				t.Fatalf("after a keepalive at %d, it has missed %d, and its heartbeat is at %d", sent, row.Missed, row.Lease.HeartbeatTMs)
			}
		}
	}
	r.tickAfter(8000)
	if missed := r.onlyHeldLease().Missed; missed != 2 {
		t.Errorf("after 14 silent seconds of 20, it has missed %d", missed)
	}
}

func TestNoKeepaliveIsDueDuringALongExtension(t *testing.T) {
	r := queueOfItems(t, 1)
	r.must(`op claim {key: "claims/0" duration_ms: 3000}`)
	r.must(`op heartbeat {key: "claims/0" generation: 1 extend_ms: 30000}`)
	r.tickAfter(20_000)
	if missed := r.onlyHeldLease().Missed; missed != 0 {
		t.Errorf("with 10 s left, it has missed %d", missed)
	}
	r.tickAfter(8500)
	if missed := r.onlyHeldLease().Missed; missed != 1 {
		t.Errorf("with half of its duration left, it has missed %d", missed)
	}
}

func TestALockForAnItemShowsTheHeartbeatOfTheItem(t *testing.T) {
	r := queueOfItems(t, 1)
	r.must("claim claims/0")
	r.must(`op lock_paths {paths: "src" for_claim {key: "claims/0" generation: 1}}`)
	r.tickAfter(5000)
	r.must(`op heartbeat {key: "claims/0" generation: 1}`)
	_, held, _, _ := board.LoopByID(r.board(), r.onlyHeldLease().Lease.Loop, 0, "")
	if len(held) != 2 || held[0].HeartbeatTMs != held[1].HeartbeatTMs {
		t.Errorf("the loop holds %v", held)
	}
}
