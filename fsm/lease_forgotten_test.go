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

// failsAndPauses claims a key that has no item, and fails it.
func (r *queueRig) failsAndPauses(key string, ms int64) {
	r.t.Helper()
	grant := r.must(`op claim {key: %q duration_ms: 9000}`, key)
	r.must(`op fail {key: %q generation: %d retry_after_ms: %d}`, key, grant.Generation, ms)
}
