package fsm

import (
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestAtTheBudgetAWriteThatDoesNotGrowItsKeyGivesUpOnlyTheOldestVersion(t *testing.T) {
	r := newBudgetRig(t, 2<<20)
	r.must(`board_create {name: "other"}`)
	write := func() {
		t.Helper()
		c := r.command(`set {key: "plan" overwrite: true value: %q}`, textOf(10_000))
		c.Board = "other"
		if got := r.do(c); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			t.Fatalf("%.400v", got)
		}
	}
	for range 20 {
		write()
	}
	r.fillUp(1000)
	write()
	if k := r.fsm.View().Board("other").Key("plan"); k.OldestVersion() != 2 || k.NewestVersion() != 21 {
		t.Fatalf("versions %d to %d are left, want 2 to 21", k.OldestVersion(), k.NewestVersion())
	}
	r.wantSameAfterRestart()
}

func TestTheHistoryOfFilesStopsGrowingAtTheBudget(t *testing.T) {
	r := newBudgetRig(t, 2<<20)
	r.set(func(s *boardpb.BoardSettings) {
		s.MaxBoardBytes, s.Files = boardpb.WholeBudget, &boardpb.FileSettings{AnyRate: true}
	})
	loop, path := r.must(`loop_open {}`).Loop, state.FilesRoot+"/notes"
	texts := []string{strings.Repeat("a", 15_000), strings.Repeat("b", 15_000)}
	r.must(`loop: %q file_create {path: %q text: %q}`, loop, path, texts[0])
	for i := range 100 {
		r.must(`loop: %q file_str_replace {path: %q old_str: %q new_str: %q}`, loop, path, texts[i%2], texts[1-i%2])
	}
	if r.wantSameAfterRestart(); r.used() > 2<<20+128<<10 || r.used() < 2<<20-128<<10 {
		t.Fatalf("the cluster counts %d bytes, and its budget is %d", r.used(), 2<<20)
	}
}
