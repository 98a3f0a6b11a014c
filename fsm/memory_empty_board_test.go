package fsm

import (
	"fmt"
	"runtime"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// Every board pays for the tables of all features, whether it uses them or not.
func TestAnEmptyBoardTakesAtMost16KB(t *testing.T) {
	const boards = 500
	r := budgetRigAt(t, MaxLevel, 1<<30)
	before := heap()
	for i := range boards {
		create := &boardpb.BoardCreate{Name: fmt.Sprint("b", i)}
		if got := r.do(&boardpb.Command{Actor: everyRole(), Op: &boardpb.Command_BoardCreate{BoardCreate: create}}); got.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
			t.Fatal(got)
		}
	}
	each := (heap() - before) / boards
	if t.Logf("%d bytes a board", each); each > 16_000 {
		t.Error("a board takes too much memory; run this test with -memprofile and -memprofilerate 1 to see where")
	}
	runtime.KeepAlive(r)
}
