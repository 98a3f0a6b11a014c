package fsm

import (
	"fmt"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestTheLimitOnTombstonesEndsNoDelay(t *testing.T) {
	for level, want := range map[uint32]bool{state.Level6: false, state.Level7: true} {
		r := newRoomyQueueAt(t, level)
		r.must("board.set default tombstones=2 claims/* leased")
		r.loop = r.must("op loop_open {ttl_ms: 86400000}").Loop
		r.failsAndPauses("claims/printer", 60_000)
		useOtherKeys := func(from int) {
			for n := range 5 {
				r.failsAndPauses(fmt.Sprint("claims/", from+n), 0)
			}
		}
		useOtherKeys(0)
		if l := r.board().Lease("claims/printer"); l.Status() == boardpb.ItemStatus_ITEM_STATUS_DELAYED != want || r.board().Lease("claims/0") != nil {
			t.Errorf("at level %d, the board has %v and %v", level, l, r.board().Lease("claims/0"))
		}
		r.now += 60_000
		useOtherKeys(5)
		if l := r.board().Lease("claims/printer"); l != nil {
			t.Errorf("at level %d, the board has %v after the delay", level, l)
		}
	}
}

func TestManyDelayedKeysOnlyPutOffTheLimitOnTombstones(t *testing.T) {
	for delayed, isPutOff := range map[int]bool{63: false, 64: true} {
		r := newRoomyQueueAt(t, MaxLevel)
		r.must("board.set default tombstones=2 claims/* leased")
		r.loop = r.must("op loop_open {ttl_ms: 86400000}").Loop
		useKeys := func(prefix string, count int, pauseMs int64) {
			for n := range count {
				r.failsAndPauses(fmt.Sprint(prefix, n), pauseMs)
			}
		}
		useKeys("claims/printer", delayed, 600_000)
		useKeys("claims/early", 5, 0)
		if stays := r.board().Lease("claims/early0") != nil; stays != isPutOff {
			t.Errorf("behind %d delayed keys, an unused one stays: %t", delayed, stays)
		}
		for n := range delayed {
			if l := r.board().Lease(fmt.Sprint("claims/printer", n)); l.Status() != boardpb.ItemStatus_ITEM_STATUS_DELAYED {
				t.Fatalf("key %d of %d has lost its delay: %v", n, delayed, l)
			}
		}
		r.now += 600_000
		useKeys("claims/late", 30, 0) // a commit forgets only a few keys
		if a, b := r.board().Lease("claims/printer0"), r.board().Lease("claims/early4"); a != nil || b != nil {
			t.Errorf("after %d delays, the board still has %v and %v", delayed, a, b)
		}
	}
}

// failsAndPauses claims a key that has no item, and fails it.
func (r *queueRig) failsAndPauses(key string, ms int64) {
	r.t.Helper()
	grant := r.must(`op claim {key: %q duration_ms: 9000}`, key)
	r.must(`op fail {key: %q generation: %d retry_after_ms: %d}`, key, grant.Generation, ms)
}
