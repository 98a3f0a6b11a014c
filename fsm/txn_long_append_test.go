package fsm

import (
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestATxnTakes256AppendsToOneKey(t *testing.T) {
	r := newTextRig(t, state.Level5)
	appends := func(n int) string { return numbered(`ops{append{key:"facts/a" value:"%d"}}`, n) }
	for n, want := range map[int]uint32{64: 1, 65: state.Level5} {
		if got := board.RequiredLevel(r.command(`txn{%s}`, appends(n))); got != want {
			t.Errorf("%d appends need level %d, want %d", n, got, want)
		}
	}
	for _, more := range []string{appends(192), `ops{append{key:"facts/b" value:"1"}}`, `ops{delete{key:"facts/a"}}`, numbered(`guards{absent:"facts/%d"}`, 65)} {
		if got := r.try(`txn{%s %s}`, appends(65), more); got.Code != boardpb.Code_CODE_LIMIT_TXN {
			t.Errorf("with %.40s: %v", more, got.Code)
		}
	}
	r.must(`txn{%s}`, appends(3))
	for try := range 2 { // the second answer comes from the kept one
		got := r.must(`txn{%s} idempotency_key:"k"`, appends(256)).Results
		for i := range 256 {
			if got[i].Key != "facts/a" || got[i].Version != uint64(4+i) {
				t.Fatalf("try %d, append %d: %v", try, i, got[i])
			}
		}
		r.fsm = r.restored()
	}
}
