package fsm

import (
	"testing"

	"raftboard/fsm/state"
)

// A node that applied the log still knows the number of a dropped tombstone, and one that loaded a snapshot does not.
func TestNodesAgreeOnARestoredInputThatTakesTheNumberOfADroppedTombstone(t *testing.T) {
	r := newItemRig(t, 1, "")
	r.must("claim claims/a")
	r.must("set claims/a 11 gen=1")
	r.must("delete claims/a gen=1")
	r.must("set claims/a 22 gen=1")
	r.must("release claims/a gen=1")
	r.compact()
	r.do(levelOf(state.Level3))
	r.twin = r.restored()
	if got := r.must("enqueue skip claims/a 22").Tally; got.Restored != 1 {
		t.Fatalf("%v", got)
	}
	r.wantValue("claims/a", r.must("claim claims/a").PostedVersion, "22")
}
