//go:build long

package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func TestALongRunWithALastStepFitsTheBoardThatItFitsAtLevel4(t *testing.T) {
	t.Parallel()
	const items, round = 300_000, 1000
	run := func(level uint32, rounds int, limit uint64) (r *queueRig, peak uint64) {
		r = pipelineAt(t, level, 10_000, fmt.Sprint("max_board_bytes: ", limit))
		r.postStep("claims/report", "claims/make/*")
		file := r.storeFile(1)
		for i := range rounds {
			keys := r.postMany(round, &boardpb.Item{Key: fmt.Sprintf("claims/make/%03d-%%d", i)})
			peak = max(peak, r.board().Head().LiveBytes)
			r.finishAll(keys, file)
		}
		return r, peak
	}
	_, needed := run(state.Level4, 12, 1<<30)
	for _, limit := range []uint64{needed, 4 * needed} {
		r, _ := run(MaxLevel, items/round, limit)
		left := board.CountsOf(r.board(), "claims/make/*").Done
		t.Logf("a board of %d bytes has kept %d items", limit, left)
		r.acceptGaps("claims/report")
		r.runStep("claims/report", left, items-left)
	}
}
