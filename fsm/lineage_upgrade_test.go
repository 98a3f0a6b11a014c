package fsm

import (
	"testing"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// withdrawnAtLevel6 has two done sums, one of an invalidated part and one of a part that was redone, and a ready item behind each.
// A job waits for the second sum and for an unfinished item.
func withdrawnAtLevel6(t *testing.T) *queueRig {
	r := pipelineAt(t, state.Level6, 0, "")
	for _, name := range []string{"wrong", "redone"} {
		r.must("enqueue claims/%s 1", name)
		r.must("enqueue claims/sum/%s 1 needs=claims/%[1]s", name)
		r.must("enqueue claims/top/%s 1 needs=claims/sum/%[1]s", name)
		r.finishItem("claims/" + name)
		r.finishItem("claims/sum/" + name)
	}
	r.postStep("claims/report", "claims/wro*")
	r.outside("invalidate claims/wrong")
	r.outside("reopen claims/redone")
	r.finishItem("claims/redone")
	r.must("enqueue claims/late 1")
	r.must("enqueue claims/p 1")
	r.wantWait(`items: ["claims/late", "claims/sum/redone"]`, "suspended")
	return r
}

func TestWhatWasWithdrawnBeforeTheRiseIsNotHandedOnAfterIt(t *testing.T) {
	r := withdrawnAtLevel6(t)
	r.do(levelOf(MaxLevel))
	r.wantStanding("claims/wrong", lineage.Invalidated)
	r.wantStanding("claims/sum/wrong", lineage.Outdated)
	r.wantStatus("claims/report", "parked")
	r.wantStatus("claims/top/wrong", "blocked")
	r.wantStatus("claims/top/redone", "blocked")
	r.finishItem("claims/late")
	r.wantStatus("claims/p", "blocked")
	r.outside(`op edit_items {items {pattern: "claims/sum/*"} accept: true}`)
	r.wantStatus("claims/p", "ready")
	everyBoardReplays(t, r.fsm.View())
}

func TestAJobThatGotAWithdrawnAnswerBeforeTheRiseIsOutdatedUnlessItWaitedAgain(t *testing.T) {
	for waitsAgain, want := range map[bool]lineage.Standing{false: lineage.Outdated, true: lineage.Good} {
		r := betweenSteps(t, state.Level6)
		r.outside(sendBack, "claims/c1")
		r.finishItem("claims/c1")
		if waitsAgain {
			r.must(`op wait_for {%s name: "again" items: "claims/c1"}`, r.leaseOfParent())
		}
		r.do(levelOf(MaxLevel))
		r.settle()
		r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
		r.wantStanding("claims/p", want)
	}
}

func TestAForkOfABoardThatWasClosedBeforeTheRiseHandsOnNothingWithdrawn(t *testing.T) {
	r := withdrawnAtLevel6(t)
	r.must(`op board_close {name: "default"}`)
	r.do(levelOf(MaxLevel))
	r.outside(`op board_fork {from: "default" name: "again"}`)
	if sum := r.fsm.View().Board("again").Lease("claims/sum/wrong"); lineage.StandingOf(sum) != lineage.Outdated {
		t.Error(sum)
	}
}

func TestTheRiseFindsEachOfManyInvalidatedResults(t *testing.T) {
	r := pipelineAt(t, state.Level6, 0, "")
	keys := r.postMany(400, &boardpb.Item{Key: "claims/%d"})
	r.finishAll(keys)
	for _, key := range keys {
		r.outside("invalidate %s", key)
	}
	r.do(levelOf(MaxLevel))
	for _, key := range keys {
		r.wantStanding(key, lineage.Invalidated)
	}
}
