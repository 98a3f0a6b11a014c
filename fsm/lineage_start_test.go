package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// beforeSum is three done parts, and a sum of them that has not started.
func beforeSum(t *testing.T, keepDone int, options string) *queueRig {
	r := pipelineAt(t, MaxLevel, keepDone, "")
	parts := r.postMany(3, &boardpb.Item{Key: "claims/part/%d"})
	r.must(`op enqueue {items {key: "claims/sum" value: "1" %s}}`, options)
	r.finishAll(parts)
	return r
}

func TestASumDoesNotRunWithoutAnInput(t *testing.T) {
	const pattern, keys, needs = `after: "claims/part/*"`, `after: ["claims/part/0", "claims/part/1"]`, `needs: ["claims/part/0", "claims/part/1"]`
	const purge, invalidate = "purge claims/part/0 done", "invalidate claims/part/0"
	for _, c := range [][2]string{{pattern, purge}, {keys, purge}, {pattern, invalidate}, {keys, invalidate}, {needs, invalidate}} {
		r := beforeSum(t, 0, c[0])
		r.outside("%s", c[1])
		r.wantStatus("claims/sum", "parked")
		if got := r.outside(`op retry_items {items {pattern: "claims/sum"}}`); got.Code != boardpb.Code_CODE_WRONG_STATE {
			t.Errorf("%v: a retry accepts the gap: %v", c, got)
		}
		r.acceptGaps("claims/sum")
		r.finishItem("claims/sum")
		if sum := r.board().Lease("claims/sum"); !lineage.HasDoubtfulResult(sum) || r.board().Mark(r.board().Key("claims/sum").Newest()) != nil {
			t.Errorf("%v: the result is not just incomplete: %v", c, sum)
		}

		r = beforeSum(t, 0, c[0]+" accept_gaps: true")
		r.outside("%s", c[1])
		r.wantStatus("claims/sum", "ready")
	}
}

func TestRedoingAnInvalidatedPartWithItsDependentsRunsTheParkedSum(t *testing.T) {
	r := beforeSum(t, 0, `after: "claims/part/*"`)
	r.outside("invalidate claims/part/0")
	r.outside(`op retry_items {items {pattern: "claims/part/0" statuses: ITEM_STATUS_DONE} dependents: true}`)
	r.finishItem("claims/part/0")
	r.wantStatus("claims/sum", "ready")
}

func TestRetentionSparesWhatASumAwaits(t *testing.T) {
	r := beforeSum(t, 1, `after: "claims/part/*"`)
	r.runStep("claims/sum", 3, 0)
	r.wantStanding("claims/sum", lineage.Good)
	if left := board.CountsOf(r.board(), "claims/part/*").Done; left != 0 {
		t.Errorf("%d parts stay after their sum", left)
	}
}

func TestAFinalItemThatIsRetriedEachNightIsNotParkedForEarlierNights(t *testing.T) {
	r := beforeSum(t, 0, `after: "claims/part/*"`)
	r.finishItem("claims/sum")
	for night := range 3 {
		r.outside("purge claims/part/* done")
		r.finishAll(r.postMany(2, &boardpb.Item{Key: fmt.Sprint("claims/part/", night, "-%d")}))
		r.outside(`op retry_items {items {pattern: "claims/sum" statuses: ITEM_STATUS_DONE}}`)
		r.wantStatus("claims/sum", "ready")
		r.runStep("claims/sum", 2, 0)
	}
}

func TestASumOfWhatIsLeftOfAnEarlierNightIsIncomplete(t *testing.T) {
	for _, again := range []string{`op enqueue {items {key: "claims/second" value: "1" after: "claims/part/*"}}`, fmt.Sprintf(sendBack, "claims/sum")} {
		r := beforeSum(t, 0, `after: "claims/part/*"`)
		r.finishItem("claims/sum")
		r.outside("purge claims/part/0 done")
		r.finishAll(r.postMany(1, &boardpb.Item{Key: "claims/part/new-%d"}))
		r.outside("%s", again)
		r.runStep(r.must("claim_next claims/s*").Key, 3, 1)
	}
}

func TestANightThatWasPurgedWholeIsNoGap(t *testing.T) {
	r := beforeSum(t, 0, `after: "claims/part/*"`)
	r.finishItem("claims/sum")
	r.outside("purge claims/part/* done")
	for night := range uint64(2) {
		r.finishAll(r.postMany(1, &boardpb.Item{Key: fmt.Sprint("claims/part/", night, "-%d")}))
		r.outside(sendBack, "claims/sum")
		r.runStep("claims/sum", night+1, 0)
	}
}

func TestRetentionSparesWhatIsLeftOfAnEarlierNightWhileASumReadsIt(t *testing.T) {
	r := beforeSum(t, 5, `after: "claims/part/*"`)
	r.finishItem("claims/sum")
	r.postStep("claims/second", "claims/part/*")
	r.finishAll(r.postMany(1, &boardpb.Item{Key: "claims/part/new-%d"}))
	r.must("claim claims/second")
	r.finishAll(r.postMany(5, &boardpb.Item{Key: "claims/other/%d"}))
	r.runStep("claims/second", 4, 0)
}

func TestASumIsNotRedoneFromTheRestOfItsParts(t *testing.T) {
	for _, purgesFirst := range []bool{true, false} {
		r := beforeSum(t, 0, `after: "claims/part/*"`)
		r.finishItem("claims/sum")
		if purgesFirst {
			r.outside("purge claims/part/0 done")
		}
		r.outside(`op retry_items {items {pattern: "claims/part/1" statuses: ITEM_STATUS_DONE} dependents: true}`)
		r.finishItem("claims/part/1")
		r.outside("purge claims/part/0 done")
		r.wantStatus("claims/sum", "parked")
	}
}

func TestAReviewThatRejectsHoldsUpNothing(t *testing.T) {
	r := gradedPipeline(t)
	r.must("enqueue claims/ask/a 1")
	r.postStep("claims/report", "claims/grade/*")
	r.finishItem("claims/ask/a")
	rejecting := r.must("claim_next claims/grade/*")
	r.must(`op retry_items {items {pattern: "claims/ask/a" statuses: ITEM_STATUS_DONE}}`)
	r.must("complete %s gen=%d result=0", rejecting.Key, rejecting.Generation)
	r.wantStanding(rejecting.Key, lineage.Moot)
	r.wantStatus("claims/report", "blocked")
	r.finishItem("claims/ask/a")
	r.finishNext("claims/grade/*")
	r.finishItem("claims/report")
	r.wantStanding("claims/report", lineage.Good)
}

func TestTheVerdictOfAJobThatInvalidatesItsCauseIsGood(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must(`op trigger_add {name: "verify" on: "facts/*" post: "claims/verify/"}`)
	r.must(`op trigger_add {name: "repair" on: "facts/*" post: "claims/repair/" event: TRIGGER_EVENT_INVALIDATED}`)
	r.must("append facts/a 1")
	verifier := r.must("claim_next claims/verify/*")
	r.must("invalidate facts/a@1")
	r.must("complete %s gen=%d result=0", verifier.Key, verifier.Generation)
	r.wantStanding(verifier.Key, lineage.Good)
	r.wantStanding(r.finishNext("claims/repair/*"), lineage.Good)
}

func TestAResultThatCitesAnInvalidatedRecordIsOutdated(t *testing.T) {
	for _, whileItRuns := range []bool{true, false} {
		r := pipelineAt(t, MaxLevel, 0, "")
		r.must("append facts/a 1")
		r.must(`op append {key: "facts/b" value: "1" cites: "facts/a@1"}`)
		r.must("enqueue claims/sum 1")
		r.must("claim claims/sum")
		invalidate := r.command("invalidate facts/a@1")
		invalidate.Actor.Principal, invalidate.Loop = "lead", ""
		if r.now += 10; whileItRuns {
			r.apply(invalidate)
		}
		r.must(`op complete {key: "claims/sum" generation: 1 result: "1" cites: "facts/b@1"}`)
		r.apply(invalidate)
		r.wantStanding("claims/sum", lineage.Outdated)
	}
}

func TestAnAcceptedSumIsOutdatedWhenItsPartIsSentBackAgain(t *testing.T) {
	r := beforeSum(t, 0, `needs: "claims/part/0"`)
	r.finishItem("claims/sum")
	for range 2 {
		r.outside("reopen claims/part/0")
		r.wantStanding("claims/sum", lineage.Outdated)
		r.finishItem("claims/part/0")
		r.outside(`op edit_items {items {pattern: "claims/sum"} accept: true}`)
		r.wantStanding("claims/sum", lineage.Good)
	}
}

func TestAWithdrawalReachesALargeSumWhosePartsWerePurged(t *testing.T) {
	for _, waits := range []bool{false, true} {
		for _, withdraw := range []string{"reopen claims/setup", "invalidate claims/setup"} {
			r := pipelineAt(t, MaxLevel, 0, "")
			r.must("enqueue claims/setup 1")
			r.finishItem("claims/setup")
			r.finishAll(r.postMany(1100, &boardpb.Item{Key: "claims/part/%d"}))
			r.finishAll(r.postMany(2, &boardpb.Item{Key: "claims/part/z%d", Needs: []string{"claims/setup"}}))
			r.postSumOfParts(waits)
			r.finishItem("claims/p")
			r.settle()
			r.outside("purge claims/part/z* done")
			r.wantStanding("claims/p", lineage.Good)
			r.outside("%s", withdraw)
			r.wantStanding("claims/p", lineage.Outdated)
		}
	}
}

// postSumOfParts makes claims/p ready to be completed. It comes after the parts, or is a job that has waited for them.
func (r *queueRig) postSumOfParts(waits bool) {
	if !waits {
		r.postStep("claims/p", "claims/part/*")
		return
	}
	r.must("enqueue claims/p 1")
	for over := false; !over; r.settle() {
		r.must("claim claims/p")
		over = r.must(`op wait_for {%s name: "w" items: "claims/part/*"}`, r.leaseOfParent()).Field == leaseinfo.FieldOver
	}
}

func TestATriggeredItemFollowsItsCause(t *testing.T) {
	const accept = `op edit_items {items {pattern: %q} accept: true}`
	r := gradedPipeline(t)
	r.must("enqueue claims/fetch 1")
	r.must("enqueue claims/ask/a 1 needs=claims/fetch")
	r.finishItem("claims/fetch")
	r.finishItem("claims/ask/a")
	grade := r.finishNext("claims/grade/*")
	r.outside("reopen claims/fetch")
	if got := r.outside(accept, grade); got.Field != board.FieldNothingToAccept {
		t.Errorf("it would stand beside its successor: %v", got)
	}
	r.outside(accept, "claims/ask/a")
	r.wantStanding(grade, lineage.Good)
	r.outside("reopen claims/ask/a")
	r.outside(accept, grade)
	r.wantStanding(grade, lineage.Moot)
}

func TestRedoingASumRedoesItsInvalidatedPart(t *testing.T) {
	for _, hasRun := range []bool{true, false} {
		r := beforeSum(t, 0, `after: "claims/part/*"`)
		if hasRun {
			r.finishItem("claims/sum")
		}
		r.outside("invalidate claims/part/0")
		r.outside(`op retry_items {items {pattern: "claims/sum"} outdated: true}`)
		r.finishItem("claims/part/0")
		r.wantStatus("claims/sum", "ready")
	}
}
