package fsm

import (
	"fmt"
	"slices"
	"testing"

	"raftboard/fsm/board"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const (
	sendBackChild = `op retry_items {items {pattern: "claims/c1" statuses: ITEM_STATUS_DONE} dependents: %t}`
	redoParent    = `op retry_items {items {pattern: "claims/p"} outdated: true}`
)

// outside sends a command that belongs to no job, and lets the board settle.
func (r *queueRig) outside(format string, args ...any) *boardpb.Result {
	c := r.command(format, args...)
	c.Loop = ""
	got := r.apply(c)
	r.settle()
	return got
}

func (r *queueRig) storeStep(name string) {
	r.t.Helper()
	r.must(`op store_steps {%s steps {name: %q value: "1"}}`, r.leaseOfParent(), name)
}

func (r *queueRig) wantSteps(want ...string) {
	r.t.Helper()
	r.settle()
	var got []string
	r.board().Steps("claims/p", "", func(step *boardpb.JobStep) bool { got = append(got, step.Name); return true })
	if !slices.Equal(got, want) {
		r.t.Fatalf("the job has the steps %q, want %q", got, want)
	}
}

func (r *queueRig) wantStanding(key string, want lineage.Standing) {
	r.t.Helper()
	if r.settle(); lineage.StandingOf(r.board().Lease(key)) != want {
		r.t.Fatalf("%v does not have the standing %d", r.board().Lease(key), want)
	}
}

// betweenSteps is a running job that has stored a step before the wait for its child, and one after it.
func betweenSteps(t *testing.T, level uint32) *queueRig {
	r := pipelineAt(t, level, 0, "")
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	r.postChild("claims/c1", "")
	r.finishItem("claims/c1")
	r.storeStep("before")
	r.wantWait(allParts, "c1:done7")
	r.storeStep("later")
	return r
}

func doneBetweenSteps(t *testing.T) *queueRig {
	r := betweenSteps(t, MaxLevel)
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	return r
}

func TestADoneParentGoesBackToTheWaitForARedoneChild(t *testing.T) {
	for _, dependents := range []bool{true, false} {
		r := doneBetweenSteps(t)
		got := r.outside(sendBackChild, dependents)
		if !dependents {
			r.wantStanding("claims/p", lineage.Outdated)
			r.wantSteps("before", "later")
			got = r.outside(redoParent)
		}
		if got.Tally.Changed != 1 {
			t.Fatal(got)
		}
		r.wantSteps("before")
		r.must("claim claims/p")
		if got := r.postChild("claims/c1", ""); got.Tally.Existing != 1 {
			t.Errorf("the child runs once more: %v", got)
		}
		r.wantWait(allParts, "suspended")
	}
}

func TestAnUnfinishedJobPaysForNothingAgainUnasked(t *testing.T) {
	for answer, steps := range map[string][]string{redoParent: {"before"}, `op edit_items {items {pattern: "claims/p"} accept: true}`: {"before", "later"}} {
		r := betweenSteps(t, MaxLevel)
		r.must("op release {%s}", r.leaseOfParent())
		r.outside(sendBackChild, false)
		r.finishItem("claims/c1")
		r.wantStatus("claims/p", "blocked")
		r.wantSteps("before", "later")
		r.outside("%s", answer)
		r.wantStatus("claims/p", "ready")
		r.wantSteps(steps...)
	}
}

func TestAJobThatSendsItsOwnChildBackGoesOn(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.must(sendBackChild, true)
	r.finishItem("claims/c1")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.wantStanding("claims/p", lineage.Good)
}

func TestRemovingAUsedChildWithdrawsNothingAndFreesItsRecords(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.postChild("claims/d", "")
	r.finishItem("claims/d")
	r.must(`op wait_for {%s name: "second" items: "claims/d"}`, r.leaseOfParent())
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	if got := r.outside("purge claims/d done"); got.Tally.Purged != 1 || r.board().Awaited("claims/p", "", "claims/d") != nil {
		t.Fatal(got)
	}
	r.wantStanding("claims/p", lineage.Good)
	r.wantSteps()
	if got := r.outside(sendBackChild, true); got.Tally.Skipped != 1 {
		t.Errorf("the parent would pay for its children again: %v", got)
	}
	r.wantStanding("claims/p", lineage.Outdated)
	if got := r.outside(redoParent); got.Field != board.FieldLostSteps {
		t.Error(got)
	}
}

func TestRetryFromAStepOrAWait(t *testing.T) {
	for from, kept := range map[string][]string{"later": {"before"}, "w": {"before"}, "before": nil} {
		r := doneBetweenSteps(t)
		r.outside(`op retry_items {items {pattern: "claims/p"} from_step: %q}`, from)
		r.wantStatus("claims/p", "ready")
		r.wantSteps(kept...)
		if keepsAnswer := r.board().JobWait("claims/p", "w").GetState() == boardpb.JobWait_STATE_OVER; keepsAnswer != (from == "later") {
			t.Errorf("from %s, the job keeps its answer: %t", from, keepsAnswer)
		}
		if got := r.outside("purge claims/c1 done"); got.Tally.Purged != 0 {
			t.Errorf("from %s, the job no longer keeps its child", from)
		}
	}
	if got := doneBetweenSteps(t).outside(`op retry_items {items {pattern: "claims/p"} from_step: "none"}`); got.Field != board.FieldNoSuchStep {
		t.Error(got)
	}
}

func TestAJobFromLevel6GoesBackAfterTheRise(t *testing.T) {
	r := pipelineAt(t, state.Level6, 0, "")
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	r.storeStep("before")
	r.postChild("claims/c1", "")
	r.wantWait(allParts, "suspended")
	r.finishItem("claims/c1")
	r.must("claim claims/p")
	r.wantWait(allParts, "c1:done7")
	r.storeStep("later")
	r.do(levelOf(MaxLevel))
	r.storeStep("newest")
	r.outside(sendBackChild, true)
	r.wantSteps("before")
}

func TestAMarkPassesUpALongChainOfParents(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	keys := r.postMany(300, &boardpb.Item{Key: "claims/%d"})
	r.finishItem(keys[0])
	for i, key := range keys[1:] {
		lease := fmt.Sprintf("key: %q generation: %d", key, r.must("claim %s", key).Generation)
		r.must(`op wait_for {%s name: "w" items: %q}`, lease, keys[i])
		r.must(`op complete {%s result: "1"}`, lease)
	}
	r.outside("invalidate %s", r.board().Lease(keys[0]).ResultRef)
	r.wantStanding(keys[299], lineage.Outdated)
}

func TestOutputThatAWorkerHasKeptDoesNotOutlastItsAnswer(t *testing.T) {
	for _, retry := range []string{
		fmt.Sprintf(sendBackChild, true),
		`op retry_items {items {pattern: "claims/p"} from_step: "later"}`,
		`op retry_items {items {pattern: "claims/p"} forget_steps: true}`,
		`op retry_items {items {pattern: "claims/p"}}`,
	} {
		r := betweenSteps(t, MaxLevel)
		r.must("op fail {%s park: true keeps_output: true}", r.leaseOfParent())
		r.outside("%s", retry)
		isPlain := retry == `op retry_items {items {pattern: "claims/p"}}`
		if got := r.must("claim claims/p"); got.Previous[0].Forgotten == isPlain {
			t.Errorf("after %s, the grant lists %v", retry, got.Previous)
		}
	}
}

func TestAResultFromPartialResultsIsIncomplete(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.wantWait(allParts+" timeout_ms: 0 partial: true", "c1:unspecified")
	r.must(`op complete {%s result: "0"}`, r.leaseOfParent())
	if !lineage.HasDoubtfulResult(r.board().Lease("claims/p")) {
		t.Error(r.board().Lease("claims/p"))
	}
}

func TestMendingAChildTakesNoStepFromItsRunningParent(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.must(`op fail {key: "claims/c1" generation: %d park: true}`, r.must("claim claims/c1").Generation)
	r.wantWait(allParts+" partial: true", "c1:parked")
	r.storeStep("later")
	r.must("op fail {%s park: true}", r.leaseOfParent())
	r.outside(`op retry_items {items {pattern: "claims/p"}}`)
	r.must("claim claims/p")
	r.outside(`op retry_items {items {pattern: "claims/c1"}}`)
	r.finishItem("claims/c1")
	r.wantSteps("later")
	r.must(`op complete {%s result: "0"}`, r.leaseOfParent())
	if !lineage.HasDoubtfulResult(r.board().Lease("claims/p")) {
		t.Error(r.board().Lease("claims/p"))
	}
}

func TestAWrongSignalIsCorrectedAndNeverRuns(t *testing.T) {
	const signal = `op enqueue {items {key: "claims/c1" value: "%d" signal: true}}`
	r := withParent(t, "")
	r.must(signal, 5)
	r.wantWait(allParts, "c1:done5")
	r.must(`op complete {%s result: "5"}`, r.leaseOfParent())
	if got := r.outside(sendBackChild, true); got.Code != boardpb.Code_CODE_WRONG_STATE {
		t.Errorf("a worker would get the signal: %v", got)
	}
	r.outside("invalidate claims/c1")
	r.outside(signal, 6)
	r.wantStanding("claims/p", lineage.Outdated)
	r.outside(redoParent)
	r.wantWait(allParts, "c1:done6")
	everyBoardReplays(t, r.fsm.View())
}
