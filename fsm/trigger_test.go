package fsm

import (
	"testing"

	boardpb "raftboard/fsm/pb"
)

func TestAMatchingWriteWaitsForTheItemsOfEarlierOnes(t *testing.T) {
	r := newRoomyQueue(t)
	r.must(`op trigger_add {name: "check" on: "facts/a" post: "claims/check-"}`)
	inSmallSteps(r.fsm)
	r.apply(r.command("txn append facts/a 1 ; append facts/a 2 ; append facts/a 3 ; append facts/a 4"))
	if got := r.apply(r.command("append facts/a 5")); !got.WaitsForJob() {
		t.Errorf("a matching write: %v", got)
	}
	if got := r.apply(r.command("append facts/b 5")); got.Outcome != boardpb.Outcome_OUTCOME_OK {
		t.Errorf("another write: %v", got)
	}
	r.settle()
	if r.must("append facts/a 5"); r.board().Counts()[0].Ready != 5 {
		t.Errorf("five writes left %v", r.board().Counts()[0])
	}
}

func TestAnItemThatDoesNotFitCostsNoHistoryAndAHugeOneTravelsByItsRef(t *testing.T) {
	for result, wantReady := range map[int]uint64{20_000: 0, 30_000: 1} {
		r := newRoomyQueue(t)
		r.must("board.set default max_board=100000 claims/* leased ; facts/** append ; plan shared")
		r.must("enqueue claims/job 1")
		r.must("set plan 2 if=%d", r.must("set plan 1").Version)
		r.must("append facts/a %s", jsonOf("", 64_000))
		r.must(`op trigger_add {name: "check" on: "claims/job" post: "claims/check-" event: TRIGGER_EVENT_DONE}`)
		r.must("complete claims/job gen=%d result=%s", r.must("claim claims/job").Generation, jsonOf("", result))
		r.apply(tickCommand())
		if b := r.board(); b.Key("plan").History().Len() != 2 || b.Counts()[0].Ready != wantReady || b.Unsettled() {
			t.Errorf("a result of %d bytes leaves %d versions and %v", result, b.Key("plan").History().Len(), b.Counts()[0])
		}
	}
}
