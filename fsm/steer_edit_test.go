package fsm

import (
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestAnEditOfNeedsIsRefusedOnlyForACycleThroughTheNewNeeds(t *testing.T) {
	for level, want := range map[uint32]boardpb.Code{state.Level5: boardpb.Code_CODE_BAD_REQUEST, state.Level6: boardpb.Code_CODE_UNSPECIFIED} {
		r := newRoomyQueueAt(t, level)
		r.must("enqueue claims/first 1")
		r.must(`op enqueue {items {key: "claims/report" value: "1" after: "claims/*"}}`)
		r.finishItem("claims/first")
		r.finishItem("claims/report")
		r.must("enqueue claims/other 1")
		// If the report ran again, it and this item would wait for each other.
		r.must(`op enqueue {items {key: "claims/late" value: "1" after: "claims/r*"}}`)

		if got := r.run(`op edit_items {items {pattern: "claims/report"} needs {keys: "claims/other"}}`); got.Code != want {
			t.Errorf("at level %d: got %v, want %v", level, got, want)
		}
		r.wantField(r.run(`op edit_items {items {pattern: "claims/report"} needs {keys: "claims/late"}}`), "cycle")
		r.wantField(r.run(`op retry_items {items {pattern: "claims/report" statuses: ITEM_STATUS_DONE}}`), "cycle")
	}
}
