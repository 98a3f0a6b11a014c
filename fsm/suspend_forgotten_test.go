package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/lineage"
)

func TestADoneChildThatWasMadeFromAWithdrawnAnswerIsLeftOut(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.postChild("claims/do/old", "")
	r.postChild("claims/do/same", "")
	r.postChild("claims/do/unfinished", "")
	old := fmt.Sprintf(`key: "claims/do/old" generation: %d`, r.must("claim claims/do/old").Generation)
	r.must(`op enqueue {items {key: "claims/grandchild" value: "1"} children: true fence {%s}}`, old)
	r.must(`op complete {%s result: "5000"}`, old)
	r.finishAll([]string{"claims/do/same", "claims/grandchild"})
	r.must("enqueue claims/user 1 needs=claims/do/old")
	r.finishItem("claims/user")
	r.outside(sendBackChild, true)
	for _, key := range []string{"claims/do/old", "claims/do/same", "claims/grandchild"} {
		r.wantStanding(key, lineage.Moot)
	}
	r.wantStanding("claims/user", lineage.Outdated)

	r.finishItem("claims/c1")
	r.wantWait(allParts, "c1:done7")
	r.postChild("claims/do/same", "")
	r.finishItem("claims/do/same")
	r.wantStanding("claims/do/same", lineage.Good)
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	r.wantStanding("claims/p", lineage.Good)
	children, _ := state.ParsePattern("claims/do/*")
	if w := board.WithdrawnOf(r.board(), children); w.MootDone != 1 || w.MootCancelled != 1 || w.Outdated > 0 {
		t.Errorf("results would count %+v", w)
	}
	everyBoardReplays(t, r.fsm.View())
}

func TestAJobThatStartsAfreshOnANewResultWithdrawsItsChildren(t *testing.T) {
	const waits = `op wait_for {%s name: "w" items: "claims/c2"}`
	for _, ending := range []string{`op complete {%s result: "7"}`, waits, "op heartbeat {%s}"} {
		for _, dependents := range []bool{true, false} {
			r := pipelineAt(t, MaxLevel, 0, "")
			r.must("enqueue claims/source 1")
			r.must("enqueue claims/shared 1")
			r.must("enqueue claims/p 1 needs=claims/source")
			r.finishAll([]string{"claims/source", "claims/shared"})
			r.must("claim claims/p")
			r.postChild("claims/c1", "")
			r.postChild("claims/c2", "")
			r.must(`op enqueue {items {key: "claims/shared" value: "1"} children: true accept_identical: true fence {%s}}`, r.leaseOfParent())
			r.finishItem("claims/c1")
			r.must(ending, r.leaseOfParent())
			r.outside(`op retry_items {items {pattern: "claims/source" statuses: ITEM_STATUS_DONE} dependents: %t}`, dependents)
			r.finishItem("claims/source")
			switch {
			case dependents:
				r.wantStatus("claims/c2", "cancelled")
			case ending == waits:
				r.finishItem("claims/c2")
			default:
				if r.board().Lease("claims/p").Status() == boardpb.ItemStatus_ITEM_STATUS_HELD {
					r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
				}
				r.outside(redoParent)
			}
			r.must("claim claims/p")
			r.wantStanding("claims/c1", lineage.Moot)
			r.wantStanding("claims/shared", lineage.Good)
			r.postChild("claims/c1", "")
			r.finishItem("claims/c1")
			r.wantWait(`items: "claims/c1"`, "c1:done7")
			r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
			r.wantStanding("claims/p", lineage.Good)
		}
	}
}

func TestARetryByHandLeavesTheChildrenOfAGoodResult(t *testing.T) {
	r := doneBetweenSteps(t)
	r.outside(sendBack, "claims/p")
	r.must("claim claims/p")
	r.wantStanding("claims/c1", lineage.Good)
}

func TestAReviewerThatHasWaitedForTheDraftIsRedoneWithIt(t *testing.T) {
	r := withParent(t, "")
	r.must("enqueue claims/c1 1")
	r.finishItem("claims/c1")
	r.wantWait(`items: "claims/c1"`, "c1:done7")
	r.storeStep("verdict")
	if got := r.must(sendBackChild, true); got.Tally.Dependents != 1 {
		t.Fatal(got)
	}
	r.wantSteps()
	r.wantWait(`items: "claims/c1"`, "suspended")
}

func TestAChildMayTakeItsOwnParentBack(t *testing.T) {
	for reviewer, want := range map[string]string{"claims/review": "ready", "claims/stranger": "blocked"} {
		r := pipelineAt(t, MaxLevel, 0, "")
		post := r.command("enqueue claims/p 1")
		post.Actor.Principal, post.Loop = "lead", ""
		r.apply(post)
		r.must("claim claims/p")
		r.postChild("claims/c1", "")
		r.postChild("claims/review", "")
		r.finishItem("claims/c1")
		r.wantWait(allParts, "c1:done7")
		r.storeStep("later")
		r.must("op release {%s}", r.leaseOfParent())
		r.must("enqueue claims/stranger 1")
		r.must("claim %s", reviewer)
		retry := r.command(sendBackChild, true)
		retry.Actor.Roles = []boardpb.Role{boardpb.Role_ROLE_WORKER}
		r.apply(retry)
		r.wantStatus("claims/p", want)
	}
}
