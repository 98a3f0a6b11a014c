package fsm

import (
	"fmt"
	"testing"

	"raftboard/fsm/board"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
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
			case dependents, ending == waits:
				r.wantStatus("claims/c2", "cancelled")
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

func TestEveryFreshStartForgetsTheChildren(t *testing.T) {
	const retryQueued = `op retry_items {items {pattern: "claims/p"} forget_steps: true}`
	for command, want := range map[string]lineage.Standing{
		retryQueued: lineage.Moot,
		`op edit_items {items {pattern: "claims/p"} value: "2"}`:                  lineage.Moot,
		`op edit_items {items {pattern: "claims/p"} needs {keys: "claims/else"}}`: lineage.Moot,
		`op edit_items {items {pattern: "claims/p"} after {keys: "claims/c*"}}`:   lineage.Good,
		`op edit_items {items {pattern: "claims/p"} value: "1"}`:                  lineage.Good,
		`op edit_items {items {pattern: "claims/p"} priority: 3}`:                 lineage.Good,
	} {
		r := withParent(t, "")
		r.must("enqueue claims/else 1")
		r.postChild("claims/c1", "")
		r.postChild("claims/c2", "")
		r.finishItem("claims/c1")
		r.wantWait(allParts, "suspended")
		r.outside("%s", command)
		r.wantStanding("claims/c1", want)
		r.wantStatus("claims/c2", map[lineage.Standing]string{lineage.Moot: "cancelled", lineage.Good: "ready"}[want])
	}
}

func TestADoneJobKeepsItsChildrenUntilItIsRetried(t *testing.T) {
	r := doneBetweenSteps(t)
	r.outside(`op edit_items {items {pattern: "claims/p"} value: "2"}`)
	r.wantStanding("claims/c1", lineage.Good)
	r.outside(sendBack, "claims/p")
	r.wantStanding("claims/c1", lineage.Moot)
}

func TestAChildThatSendsItsParentBackGivesItsVerdict(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.postChild("claims/review", "")
	r.must(`op complete {%s result: "1"}`, r.leaseOfParent())
	r.must("claim claims/review")
	r.must(sendBack, "claims/p")
	r.settle()
	r.wantStatus("claims/c1", "cancelled")
	r.wantStatus("claims/review", "held")
}

func TestAnItemAfterAForgottenChildWaitsForItsNewResult(t *testing.T) {
	r := withPayment(t, `needs: "claims/source"`)
	r.postStep("claims/sum", "claims/pay/1")
	r.outside(redoSource)
	r.wantStatus("claims/sum", "blocked")
	r.finishItem("claims/source")
	r.must("claim claims/p")
	r.postChild("claims/pay/1", "")
	r.finishItem("claims/pay/1")
	r.wantStatus("claims/sum", "ready")
}

func TestAPlainRetryOfAnOutdatedJobWithdrawsItsChildren(t *testing.T) {
	r := doneBetweenSteps(t)
	r.outside("invalidate claims/p")
	r.outside(sendBack, "claims/p")
	r.wantStanding("claims/c1", lineage.Moot)
}

// withPayment has a job whose input is claims/source, and which waits for its child claims/pay/1.
func withPayment(t *testing.T, link string) *queueRig {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must("enqueue claims/source 1")
	r.must(`op enqueue {items {key: "claims/p" value: "1" %s}}`, link)
	r.finishItem("claims/source")
	r.must("claim claims/p")
	r.postChild("claims/pay/1", "")
	r.wantWait(`items: "claims/pay/*"`, "suspended")
	return r
}

const redoSource = `op retry_items {items {pattern: "claims/source" statuses: ITEM_STATUS_DONE} dependents: true}`

func TestASumWaitsForTheChildrenThatReplaceForgottenOnes(t *testing.T) {
	for _, link := range []string{`needs: "claims/source"`, `after: "claims/sour*"`} {
		for _, next := range []string{"claims/pay/1", "claims/pay/2"} {
			r := withPayment(t, link)
			r.postStep("claims/sum", "claims/pay/*")
			r.outside(redoSource)
			r.wantStatus("claims/pay/1", "cancelled")
			r.postStep("claims/second", "claims/pay/*")
			r.finishItem("claims/source")
			r.must("claim claims/p")
			r.wantStatus("claims/sum", "blocked")
			r.wantStatus("claims/second", "blocked")
			r.postChild(next, "")
			r.finishItem(next)
			r.wantStatus("claims/sum", "blocked")
			r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
			r.runStep("claims/sum", 1, 0)
			r.runStep("claims/second", 1, 0)
		}
	}
}

func TestAnotherJobRunsAForgottenChildAgain(t *testing.T) {
	r := withPayment(t, `needs: "claims/source"`)
	r.finishItem("claims/pay/1")
	r.outside(redoSource)
	r.must("enqueue claims/other 1")
	r.must(`op enqueue {items {key: "claims/pay/1" value: "1"} children: true accept_identical: true fence {key: "claims/other" generation: %d}}`,
		r.must("claim claims/other").Generation)
	r.finishItem("claims/pay/1")
	r.wantStanding("claims/pay/1", lineage.Good)
}

func TestAJobDoesNotForgetAChildThatItNeeds(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.must("op release {%s}", r.leaseOfParent())
	r.outside(`op edit_items {items {pattern: "claims/p"} needs {keys: "claims/c1"}}`)
	r.finishItem("claims/c1")
	r.finishItem("claims/p")
	r.outside(sendBackChild, true)
	r.wantStatus("claims/c1", "ready")
}

func TestTheChildrenOfATriggeredJobGoWithItUnlessItIsTheReviewer(t *testing.T) {
	const retry = `op retry_items {items {pattern: "claims/ask/a" statuses: ITEM_STATUS_DONE} dependents: %t}`
	for _, when := range []string{"done", "running", "reviewing"} {
		for _, dependents := range []bool{true, false} {
			r := gradedPipeline(t)
			r.must("enqueue claims/ask/a 1")
			r.finishItem("claims/ask/a")
			job := r.must("claim_next claims/grade/*")
			lease := fmt.Sprintf("key: %q generation: %d", job.Key, job.Generation)
			r.must(`op enqueue {items {key: "claims/pay" value: "1"} children: true fence {%s}}`, lease)
			r.finishItem("claims/pay")
			want := lineage.Moot
			switch when {
			case "done":
				r.must(`op complete {%s result: "1"}`, lease)
				fallthrough
			case "running":
				r.outside(retry, dependents)
			default:
				r.must(retry, dependents)
				r.must(`op complete {%s result: "1"}`, lease)
				want = lineage.Good
			}
			r.wantStanding("claims/pay", want)
		}
	}
}

func TestAChildMayTakeItsOwnParentBack(t *testing.T) {
	for reviewer, want := range map[string]string{"claims/review": "ready", "claims/stranger": "blocked"} {
		r := pipelineAt(t, MaxLevel, 0, "")
		post := r.command("enqueue claims/p 1")
		post.Actor.Principal, post.Loop = "lead", ""
		r.apply(post)
		r.must("claim claims/p")
		r.postChild("claims/c1", "")
		r.postChild("claims/review", `needs: "claims/c1"`)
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

// The job no longer knows what the child was made from, so no later withdrawal would reach it.
func TestAForgottenChildCannotBeAccepted(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.postChild("claims/do/done", "")
	r.postChild("claims/do/unfinished", "")
	r.finishItem("claims/do/done")
	r.outside(sendBackChild, true)
	for _, key := range []string{"claims/do/done", "claims/do/unfinished"} {
		r.wantField(r.outside(acceptItem, key), board.FieldForgottenChild)
	}
	r.wantField(r.outside(sendBack, "claims/do/done"), board.FieldForgottenChild)
	r.outside(`op edit_items {items {keys: ["claims/do/done", "claims/do/unfinished"]} accept: true}`)
	r.wantStanding("claims/do/done", lineage.Moot)
	r.wantStatus("claims/do/unfinished", "cancelled")
}

// The board forgets the children in later commits, which have later revs.
func TestAForkAtTheRevOfARetryHasForgottenTheChildren(t *testing.T) {
	for _, retry := range []string{fmt.Sprintf(sendBackChild, true), fmt.Sprintf(sendBack, "claims/p")} {
		r := betweenSteps(t, MaxLevel)
		for _, key := range []string{"claims/do/a-queued", "claims/do/b-queued", "claims/do/done"} {
			r.postChild(key, "")
		}
		r.finishItem("claims/do/done")
		r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
		before := r.board().Rev()
		machineOf(r.fsm).state.Budget().StepItems = 1
		r.outside("%s", retry)
		machineOf(r.fsm).state.Budget().StepItems = 0
		for rev, want := range map[uint64]string{before: "ready", r.board().Lease("claims/p").Rev: "cancelled"} {
			name := fmt.Sprint("copy", rev)
			r.must("board.fork default %s at=%d", name, rev)
			r.settle()
			queued, done := r.fsm.View().Board(name).Lease("claims/do/b-queued"), r.fsm.View().Board(name).Lease("claims/do/done")
			if queued.Status().Word() != want || lineage.IsForgotten(queued) != (rev > before) || lineage.IsForgotten(done) != (rev > before) {
				t.Errorf("after %s, the fork of rev %d has %v and %v", retry, rev, queued, done)
			}
		}
		everyBoardReplays(t, r.fsm.View())
	}
}

func TestAForkDoesNotForgetAChildThatWasRunningAndIsForgottenOnlyLater(t *testing.T) {
	r := betweenSteps(t, MaxLevel)
	r.must("append facts/f 1")
	r.postChild("claims/do/a", "")
	r.must(`op complete {%s result: "7"}`, r.leaseOfParent())
	rev := r.must("claim claims/do/a").Rev
	r.tickAfter(20)
	invalidate := r.command("invalidate facts/f")
	invalidate.Actor.Principal, invalidate.Loop = "lead", ""
	r.apply(invalidate)
	r.must(`op complete {key: "claims/do/a" generation: 1 result: "1" cites: "kv:facts/f@1"}`)
	r.outside(sendBack, "claims/p")
	r.must("board.fork default copy at=%d", rev)
	if l := r.fsm.View().Board("copy").Lease("claims/do/a"); lineage.IsForgotten(l) {
		t.Error(l)
	}
}
