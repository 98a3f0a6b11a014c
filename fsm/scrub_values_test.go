package fsm

import (
	"bytes"
	"io"
	"math"
	"runtime"
	"testing"

	"raftboard/fsm/values"
)

func (r *valuesRig) scrub() {
	scrub, err := r.store.BeginScrub()
	if err != nil {
		r.t.Fatal(err)
	}
	defer scrub.End()
	r.fsm.WholeView().EachStoredValue(func(ref *values.Ref) bool { scrub.Keep(ref); return true })
	if _, err := scrub.Overwrite(r.t.Context(), math.MaxInt64); err != nil {
		r.t.Fatal(err)
	}
}

func (r *valuesRig) holds(n int) bool { return bytes.Contains(r.file.Bytes(), []byte(longValue(n))) }

func TestAScrubRemovesValuesThatOnlyAnOldViewShows(t *testing.T) {
	r := newValuesRig(t)
	before := r.file.Bytes()
	if r.scrub(); !bytes.Equal(r.file.Bytes(), before) {
		t.Fatal("a scrub has changed values that the board has")
	}
	r.must(`board_fork {from: "default" name: "copy"}`)
	old := r.fsm.View()
	r.must(`complete {key: "claims/0" generation: 1}`)
	r.must(`purge {pattern: "claims/*" state: LEASE_STATE_DONE}`)
	if r.scrub(); !r.holds(0) {
		t.Error("the value that a fork shares is gone")
	}
	deleteCopy := r.command(`board_delete {name: "copy"}`)
	deleteCopy.Board, deleteCopy.Loop = "", ""
	r.do(deleteCopy)
	if r.scrub(); r.holds(0) || r.holds(200) || !r.holds(1) {
		t.Errorf("the file has the purged input: %v, its step: %v, and another input: %v", r.holds(0), r.holds(200), r.holds(1))
	}
	if err := writeView(io.Discard, old); err != nil {
		t.Errorf("an export that began before the scrub fails: %v", err)
	}
	runtime.KeepAlive(old)
}
