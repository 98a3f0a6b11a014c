package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

const sendBack = `op retry_items {items {pattern: %q statuses: ITEM_STATUS_DONE}}`

func TestRedoingMoreParentsThanFitIntoOneStepEnds(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must("enqueue claims/source 1")
	r.finishItem("claims/source")
	parents := r.postMany(5, &boardpb.Item{Key: "claims/part/%d"})
	for _, key := range parents {
		lease := fmt.Sprintf("key: %q generation: %d", key, r.must("claim %s", key).Generation)
		r.must(`op wait_for {%s name: "w" items: "claims/source"}`, lease)
		r.must(`op complete {%s result: "1"}`, lease)
	}
	r.postStep("claims/all", "claims/part/*")
	r.finishItem("claims/all")
	r.outside(sendBack, "claims/source")
	inSmallSteps(r.fsm)
	r.outside(`op retry_items {items {pattern: "claims/all"} outdated: true}`)
	r.wantStatus("claims/all", "blocked")
	r.wantStatus(parents[4], "ready")
}

// withChildrenOfSource is a running job that has stored a step after the wait for its two children, which need one item.
func withChildrenOfSource(t *testing.T) *queueRig {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must("enqueue claims/source 1")
	r.finishItem("claims/source")
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	for _, key := range []string{"claims/c1", "claims/c2"} {
		r.postChild(key, `needs: "claims/source"`)
		r.finishItem(key)
	}
	r.wantWait(allParts, "c1:done7 c2:done7")
	r.storeStep("later")
	return r
}

func TestRedoingAParentRedoesAllItsOutdatedChildren(t *testing.T) {
	for _, ending := range []string{`op complete {%s result: "7"}`, "op release {%s}"} {
		r := withChildrenOfSource(t)
		r.must(ending, r.leaseOfParent())
		r.outside(sendBack, "claims/source")
		r.finishItem("claims/source")
		r.outside(redoParent)
		r.wantStatus("claims/c1", "ready")
		r.wantStatus("claims/c2", "ready")
	}
}

func TestAnAcceptedJobIsOutdatedWhenItsAcceptedChildIsWithdrawn(t *testing.T) {
	r := withChildrenOfSource(t)
	r.must("op release {%s}", r.leaseOfParent())
	r.outside(sendBack, "claims/source")
	r.outside(`op edit_items {items {pattern: "claims/*"} accept: true}`)
	r.wantStatus("claims/p", "ready")
	r.outside("invalidate claims/c1")
	r.wantStatus("claims/p", "blocked")
}

func TestAParentThatSendsADraftBackAfterItsReviewGoesOn(t *testing.T) {
	for _, withdraw := range []string{fmt.Sprintf(sendBack, "claims/draft"), "invalidate claims/draft"} {
		r := pipelineAt(t, MaxLevel, 0, "")
		r.must("enqueue claims/p 1")
		r.must("claim claims/p")
		r.postChild("claims/draft", "")
		r.postChild("claims/c1", `needs: "claims/draft"`)
		r.finishItem("claims/draft")
		r.finishItem("claims/c1")
		r.wantWait(allParts, "c1:done7")
		r.must("%s", withdraw)
		r.wantStanding("claims/c1", lineage.Outdated)
		r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
		r.wantStanding("claims/p", lineage.Good)
	}
}

func TestAParentGoesOnIfItsReviewerGotTheDraftThroughAWait(t *testing.T) {
	for _, withdraw := range []string{fmt.Sprintf(sendBack, "claims/draft"), "invalidate claims/draft"} {
		r := withParent(t, "")
		r.postChild("claims/draft", "")
		r.postChild("claims/c1", "")
		r.finishItem("claims/draft")
		reviewer := fmt.Sprintf(`key: "claims/c1" generation: %d`, r.must("claim claims/c1").Generation)
		r.must(`op wait_for {%s name: "draft" items: "claims/draft"}`, reviewer)
		r.must(`op complete {%s result: "7"}`, reviewer)
		r.wantWait(allParts, "c1:done7")
		r.must("%s", withdraw)
		r.wantStanding("claims/c1", lineage.Outdated)
		r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
		r.wantStanding("claims/p", lineage.Good)
	}
}

func TestAParkedReviewOfAResultThatWasSentBackIsNoGap(t *testing.T) {
	r := gradedPipeline(t)
	r.must("enqueue claims/ask/a 1")
	r.finishItem("claims/ask/a")
	failed := r.must("claim_next claims/grade/*")
	r.must("op fail {key: %q generation: %d park: true}", failed.Key, failed.Generation)
	r.outside(sendBack, "claims/ask/a")
	r.wantStatus(failed.Key, "cancelled")
}

func TestAJobInAForkOfThePastForgetsItsLaterChildren(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.postChild("claims/d", "")
	r.must("op release {%s}", r.leaseOfParent())
	rev := r.board().Rev()
	r.must("append facts/a 1")
	r.must(`op board_fork {from: "default" name: "past" at_rev: %d}`, rev)
	c := r.command(sendBackChild, true)
	c.Board, c.Loop = "past", ""
	r.apply(c)
	r.settle()
	if child := r.fsm.View().Board("past").Lease("claims/d"); !child.Cancelled {
		t.Errorf("the job keeps %v", child)
	}
}

func TestADryRunCountsTheParkedSumThatARetryBringsBack(t *testing.T) {
	r := beforeSum(t, 0, `after: "claims/part/*"`)
	r.outside("invalidate claims/part/0")
	for _, dryRun := range []bool{true, false} {
		got := r.outside(`op retry_items {items {pattern: "claims/part/0" statuses: ITEM_STATUS_DONE dry_run: %t} dependents: true}`, dryRun)
		if got.Tally.Dependents != 1 {
			t.Errorf("dry run %t: %v", dryRun, got)
		}
	}
}

func TestAJobThatGoesBackResumesFromNoPartialWork(t *testing.T) {
	for _, asks := range []bool{true, false} {
		r := pipelineAt(t, MaxLevel, 0, "")
		r.must("enqueue claims/p 1")
		r.must("claim claims/p")
		r.postChild("claims/c1", "")
		r.finishItem("claims/c1")
		r.wantWait(allParts, "c1:done7")
		r.must(`op set {key: "results/w1/state" value: "1" for_claim {%s}}`, r.leaseOfParent())
		r.must("op release {%s}", r.leaseOfParent())
		r.outside(sendBackChild, asks)
		if attempt := r.board().Lease("claims/p").Previous[0]; len(attempt.PartialRefs) > 0 || len(attempt.OutdatedRefs) != 1 {
			t.Errorf("the next attempt would resume from %v", attempt)
		}
	}
}

func TestNoAttemptResumesFromWorkOnAnInputThatWasRedone(t *testing.T) {
	for _, inputs := range []string{`after: "claims/part/*"`, `needs: "claims/part/0"`} {
		for _, when := range []string{"never", "while it runs", "between its attempts"} {
			r := pipelineAt(t, MaxLevel, 0, "")
			r.must("enqueue claims/part/0 1")
			r.must(`op enqueue {items {key: "claims/p" value: "1" %s}}`, inputs)
			r.finishItem("claims/part/0")
			redoIf := func(now string) {
				if now == when {
					r.outside("reopen claims/part/0")
					r.finishItem("claims/part/0")
				}
			}
			r.must("claim claims/p")
			redoIf("while it runs")
			r.must(`op set {key: "results/w1/state" value: "1" for_claim {%s}}`, r.leaseOfParent())
			r.must("op release {%s}", r.leaseOfParent())
			redoIf("between its attempts")
			attempt := r.must("claim claims/p").Previous[0]
			if resumes := len(attempt.PartialRefs) > 0; resumes != (when == "never") {
				t.Errorf("%s, redone %s: the claim tells of %v", inputs, when, attempt)
			}
		}
	}
}

func TestAnAcceptedResultIsOutdatedAgainWhenItsOutdatedInputIsInvalidated(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must("enqueue claims/a 1")
	r.must("enqueue claims/b 1 needs=claims/a")
	r.must("enqueue claims/c 1 needs=claims/b")
	for _, key := range []string{"claims/a", "claims/b", "claims/c"} {
		r.finishItem(key)
	}
	r.outside("reopen claims/a")
	r.outside(`op edit_items {items {pattern: "claims/c"} accept: true}`)
	r.wantStanding("claims/c", lineage.Good)
	r.outside("invalidate claims/b")
	r.wantStanding("claims/c", lineage.Outdated)
}
