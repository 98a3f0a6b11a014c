package fsm

import (
	"testing"

	"raftboard/fsm/insight"
	boardpb "raftboard/fsm/pb"
)

func TestAnAttemptThatReportsOnlyCountsKeepsItsStartAndNumber(t *testing.T) {
	t.Parallel()
	for _, ending := range []string{"fail", "release"} {
		r := newRoomyQueue(t)
		r.must(`op queue_set {pattern: "claims/*" budgets {name: "usd" limit: 9}}`)
		r.must("enqueue claims/a 1")
		r.must("claim claims/a")
		began := r.board().Lease("claims/a").AcquiredWallMs
		r.apply(&boardpb.Command{Board: "default", Actor: worker("w1"), Op: &boardpb.Command_Report{Report: spending("claims/a", 2)}})
		r.now += 1000
		r.must("%s claims/a gen=1", ending)
		r.must("claim claims/a")
		if first := insight.AttemptsOf(r.board(), r.board().Lease("claims/a"))[1]; first.Log.BeganWallMs != began || first.Log.Number != 1 {
			t.Errorf("after a %s, the attempt that began at %d has the log %v", ending, began, first.Log)
		}
	}
}
