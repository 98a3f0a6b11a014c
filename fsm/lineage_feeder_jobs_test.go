package fsm

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
)

// withGradedChild has a done job whose done child, claims/ask/old, has been graded by a trigger's item.
func withGradedChild(t *testing.T) *queueRig {
	r := gradedPipeline(t)
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	r.postChild("claims/ask/old", "")
	r.must(`op complete {%s result: "1"}`, r.leaseOfParent())
	r.finishItem("claims/ask/old")
	r.finishNextGrade()
	return r
}

func (r *queueRig) finishNextGrade() {
	r.t.Helper()
	r.settle()
	got := r.must("claim_next claims/grade/*")
	r.must("complete %s gen=%d result=1", got.Key, got.Generation)
	r.settle()
}

func TestAReportWaitsForTheGradesOfTheChildrenThatReplaceForgottenOnes(t *testing.T) {
	for _, isRedone := range []bool{false, true} {
		r := withGradedChild(t)
		r.postStep("claims/report", "claims/grade/*")
		if isRedone {
			r.finishItem("claims/report")
		}
		r.outside(sendBack, "claims/p")
		r.outside("purge claims/ask/old done") // the job remembers what its children were for
		if isRedone {
			r.outside(sendBack, "claims/report")
		}
		r.fsm = r.restored()
		r.wantStatus("claims/report", "blocked")
		r.must("claim claims/p")
		r.postChild("claims/ask/new-1", "")
		r.postChild("claims/ask/new-2", "")
		r.postChild("claims/mail", "") // it leads to no grade, and so holds nothing up
		r.must(`op complete {%s result: "1"}`, r.leaseOfParent())
		for _, key := range []string{"claims/ask/new-1", "claims/ask/new-2"} {
			r.settle()
			r.wantStatus("claims/report", "blocked")
			r.finishItem(key)
			r.finishNextGrade()
		}
		r.wantStatus("claims/report", "ready")
		everyBoardReplays(t, r.fsm.View())
	}
}

func TestAReportThatIsPostedDuringARedoWaitsForTheJob(t *testing.T) {
	for _, after := range []string{"claims/ask/*", "claims/ask/o*", "claims/grade/*", "claims/gr*/**"} {
		r := withGradedChild(t)
		r.must("enqueue claims/ask/other 1")
		r.finishItem("claims/ask/other")
		r.finishNextGrade()
		r.outside(sendBack, "claims/p")
		r.postStep("claims/report", after)
		r.wantStatus("claims/report", "blocked")
		r.runsJob("claims/p", "claims/ask/once-more")
		r.finishItem("claims/ask/once-more")
		r.finishNextGrade()
		r.wantStatus("claims/report", "ready")
	}
}

func TestARedoHoldsUpNoOtherPatternOfItsFolder(t *testing.T) {
	r := withGradedChild(t)
	r.must("enqueue claims/ask/unrelated 1")
	r.finishItem("claims/ask/unrelated")
	r.outside(sendBack, "claims/p")
	r.postStep("claims/report", "claims/ask/un*")
	r.wantStatus("claims/report", "ready")
}

func TestAReportRunsAlthoughItsOnlyTriggeredItemIsMoot(t *testing.T) {
	r := withGradedChild(t)
	r.postStep("claims/report", "claims/grade/*")
	r.outside(sendBack, "claims/ask/old")
	r.outside(`op cancel_items {items {pattern: "claims/ask/old"}}`)
	r.wantStatus("claims/report", "ready")
}

// withWaitingSum has a ready job that has forgotten claims/pay/1, and a sum that has one other part.
func withWaitingSum(t *testing.T) *queueRig {
	r := withPayment(t, `needs: "claims/source"`)
	r.must("enqueue claims/pay/other 1")
	r.finishItem("claims/pay/other")
	r.postStep("claims/sum", "claims/pay/*")
	r.outside(redoSource)
	r.finishItem("claims/source")
	r.wantStatus("claims/sum", "blocked")
	return r
}

// runsJob claims an item, and completes it after it has posted some children.
func (r *queueRig) runsJob(key string, children ...string) {
	r.t.Helper()
	r.settle()
	r.postsChildren(key, children...)
	r.must("complete %s gen=%d result=1", key, r.board().Lease(key).Generation)
	r.settle()
}

func TestASumWaitsForAJobThatHasPostedTheSameKeyAgain(t *testing.T) {
	r := withWaitingSum(t)
	r.must("claim claims/p")
	r.postChild("claims/pay/1", "")
	r.wantWait(`items: "claims/pay/1"`, "suspended")
	r.finishItem("claims/pay/1")
	r.wantStatus("claims/sum", "blocked")
}

func TestASumStopsWaitingForAJobWithoutChildren(t *testing.T) {
	r := withWaitingSum(t)
	r.outside(`op purge {pattern: "claims/pay/*" state: LEASE_STATE_PARKED cancelled: true}`)
	r.wantStatus("claims/sum", "blocked")
	r.finishItem("claims/p")
	r.wantStatus("claims/sum", "ready")
}

func TestASumStopsWaitingForAJobThatComesToWaitForIt(t *testing.T) {
	t.Run("through a child", func(t *testing.T) {
		r := withWaitingSum(t)
		r.must("claim claims/p")
		r.postChild("claims/mail", "")
		r.wantWait(`items: "claims/mail"`, "suspended")
		r.wantStatus("claims/sum", "blocked")
		r.must(`op wait_for {key: "claims/mail" generation: %d name: "w" items: "claims/sum"}`, r.must("claim claims/mail").Generation)
		r.wantStatus("claims/sum", "ready")
	})
	t.Run("through an edit", func(t *testing.T) {
		r := withWaitingSum(t)
		r.must("enqueue claims/gate 1")
		r.outside(`op edit_items {items {pattern: "claims/p"} needs {keys: "claims/gate"}}`)
		r.outside(`op edit_items {items {pattern: "claims/gate"} needs {keys: "claims/sum"}}`)
		r.wantStatus("claims/sum", "ready")
	})
}

func TestASumWithManyDependentsStopsWaitingForAJobThatWaitsForIt(t *testing.T) {
	r := withWaitingSum(t)
	r.postMany(7000, &boardpb.Item{Key: "claims/mail/%d", Needs: []string{"claims/sum"}})
	r.settle()
	r.wantWait(`items: "claims/sum"`, "suspended")
	r.wantStatus("claims/sum", "ready")
}

func TestAReportDoesNotWaitForAFeederThatWaitsForItsDependent(t *testing.T) {
	r := withGradedChild(t)
	r.must("enqueue claims/ask/1 1")
	r.postStep("claims/report", "claims/grade/*")
	r.must("enqueue claims/mail 1 needs=claims/report")
	r.must(`op wait_for {key: "claims/ask/1" generation: %d name: "w" items: "claims/mail"}`, r.must("claim claims/ask/1").Generation)
	r.wantStatus("claims/report", "ready")
}

func TestASumIsIncompleteWithoutAJobThatHasStopped(t *testing.T) {
	for _, status := range []string{"PARKED", "CANCELLED"} {
		r := withWaitingSum(t)
		stop := func() {
			if status == "CANCELLED" {
				r.outside(`op cancel_items {items {pattern: "claims/p"}}`)
			} else {
				r.must("fail claims/p gen=%d park", r.must("claim claims/p").Generation)
			}
			r.wantStatus("claims/sum", "ready")
		}
		stop()
		r.outside(`op retry_items {items {pattern: "claims/p" statuses: ITEM_STATUS_%s}}`, status)
		r.wantStatus("claims/sum", "blocked")
		stop()
		r.finishItem("claims/sum")
		if sum := r.board().Lease("claims/sum"); !lineage.HasDoubtfulResult(sum) {
			t.Errorf("nothing marks %v", sum)
		}
		r.postStep("claims/next-night", "claims/pay/*")
		r.finishItem("claims/next-night")
		if sum := r.board().Lease("claims/next-night"); lineage.HasDoubtfulResult(sum) != (status == "PARKED") {
			t.Errorf("the job is %s, and a later sum is %v", status, sum)
		}
	}
}

func TestASumWaitsForTheChildThatPostsItsParts(t *testing.T) {
	for _, sentBack := range [][]string{{"claims/p"}, {"claims/middle/old", "claims/p"}} {
		r := pipelineAt(t, MaxLevel, 0, "")
		r.must("enqueue claims/pay/other 1")
		r.finishItem("claims/pay/other")
		r.must("enqueue claims/p 1")
		r.runsJob("claims/p", "claims/middle/old")
		r.runsJob("claims/middle/old", "claims/pay/old")
		r.postStep("claims/sum", "claims/pay/*")
		for _, key := range sentBack {
			r.outside(sendBack, key)
			r.wantStatus("claims/sum", "blocked")
		}
		r.runsJob("claims/p", "claims/middle/new")
		r.wantStatus("claims/sum", "blocked")
		r.runsJob("claims/middle/new", "claims/pay/new", "claims/mail")
		r.finishItem("claims/pay/new")
		r.wantStatus("claims/sum", "ready")
	}
}

func TestASumWaitsForTheTriggeredItemThatPostsItsParts(t *testing.T) {
	r := gradedPipeline(t)
	r.must("enqueue claims/pay/other 1")
	r.finishItem("claims/pay/other")
	r.must("enqueue claims/ask/a 1")
	postsPart := func(key string) {
		r.settle()
		job := r.must("claim_next claims/grade/*")
		r.must(`op enqueue {items {key: %q value: "1"} children: true fence {key: %q generation: %d}}`, key, job.Key, job.Generation)
		r.must("complete %s gen=%d result=1", job.Key, job.Generation)
		r.finishItem(key)
	}
	r.finishItem("claims/ask/a")
	postsPart("claims/pay/old")
	r.postStep("claims/sum", "claims/pay/*")
	r.outside(sendBack, "claims/ask/a")
	r.wantStatus("claims/sum", "blocked")
	r.finishItem("claims/ask/a")
	r.wantStatus("claims/sum", "blocked")
	postsPart("claims/pay/new")
	r.wantStatus("claims/sum", "ready")
}

func TestManySumsWaitForTheJobThatHasForgottenTheirParts(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must("enqueue claims/p 1")
	r.runsJob("claims/p", keysLike("claims/pay/%d/old", 20)...)
	r.finishAll(r.postMany(20, &boardpb.Item{Key: "claims/pay/%d/other"}))
	for i := range 20 {
		r.postStep(fmt.Sprint("claims/sum/", i), fmt.Sprintf("claims/pay/%d/*", i))
	}
	r.must("enqueue claims/elsewhere/1 1")
	r.finishItem("claims/elsewhere/1")
	r.postStep("claims/stranger", "claims/elsewhere/*")
	r.outside(sendBack, "claims/p")
	r.finishItem("claims/stranger")
	r.outside(`op purge {pattern: "claims/pay/*/old" state: LEASE_STATE_PARKED cancelled: true}`)
	r.outside("purge claims/pay/*/old done")
	r.outside(`op cancel_items {items {pattern: "claims/sum/0"}}`)
	r.outside(`op retry_items {items {pattern: "claims/sum/0" statuses: ITEM_STATUS_CANCELLED}}`) // it looks for the job anew
	r.settle()
	if c := r.board().Counts()[0]; c.Blocked != 20 {
		t.Errorf("the redo has left %v", c)
	}
	r.finishItem("claims/p")
	if c := r.board().Counts()[0]; c.Ready != 20 {
		t.Errorf("the job has left %v", c)
	}
}

func TestTheGrantsOfOneEntryDoNotAllSearchForFeeders(t *testing.T) {
	r := withGradedChild(t)
	r.finishAll(r.postMany(2000, &boardpb.Item{Key: "claims/ask/%d"}))
	r.outside(`op cancel_items {items {pattern: "claims/grade/*"}}`)
	var reports []string
	for i := range 4 {
		reports = append(reports, r.postMany(100, &boardpb.Item{Key: fmt.Sprint("claims/report/", i, "-%d"), After: []string{"claims/grade/*"}})...)
		r.settle()
	}
	var claims []*boardpb.Command
	for _, key := range reports {
		claims = append(claims, r.command("claim %s", key))
	}
	if worst, _ := r.applyEach([]*raft.Log{r.entry(claims...)}, func() int64 { return int64(machineOf(r.fsm).state.Work()) }); worst > 500_000 {
		t.Errorf("one entry took %d units of work", worst)
	}
	if held := r.board().Counts()[0].Held; held == 0 || held == 400 {
		t.Errorf("the entry has granted %d items", held)
	}
}

func TestASumWaitsForAJobThatHasForgottenSomeOfItsParts(t *testing.T) {
	for _, ending := range []string{"completes", "waits for the sum", "waits for what needs the sum", "is cancelled"} {
		r := withPayment(t, `needs: "claims/source"`)
		r.must("enqueue claims/pay/other 1")
		r.finishItem("claims/pay/other")
		r.postStep("claims/sum", "claims/pay/*")
		r.must("enqueue claims/mail 1 needs=claims/sum")
		r.outside(redoSource)
		r.finishItem("claims/source")
		r.must("claim claims/p")
		r.postChild("claims/pay/2", "")
		r.finishItem("claims/pay/2")
		r.settle()
		r.wantStatus("claims/sum", "blocked")
		switch ending {
		case "completes":
			r.must(`op complete {%s result: "1"}`, r.leaseOfParent())
		case "waits for the sum":
			r.wantWait(`items: "claims/sum"`, "suspended")
		case "waits for what needs the sum":
			r.wantWait(`items: "claims/mail"`, "suspended")
		default:
			r.outside(`op cancel_items {items {pattern: "claims/p"}}`)
		}
		r.settle()
		r.wantStatus("claims/sum", "ready")
	}
}

func TestAReportThatLeavesOutNewerFeedersIsIncomplete(t *testing.T) {
	r := withGradedChild(t)
	r.postStep("claims/report", "claims/grade/*")
	r.must("enqueue claims/ask/newer 1")
	r.settle()
	r.finishItem("claims/report")
	if report := r.board().Lease("claims/report"); !lineage.HasDoubtfulResult(report) {
		t.Errorf("nothing marks %v", report)
	}
}

func TestASumStopsWaitingForAJobThatComesAfterItAndLosesItsHolder(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.finishAll(r.postMany(1, &boardpb.Item{Key: "claims/pay/%d"}))
	r.finishAll(r.postMany(1, &boardpb.Item{Key: "claims/sum/%d"}))
	r.postStep("claims/p", "claims/sum/*")
	r.runsJob("claims/p", "claims/pay/old")
	r.outside(sendBack, "claims/p")
	r.must("claim claims/p")
	r.postStep("claims/sum/new", "claims/pay/*")
	r.wantStatus("claims/sum/new", "blocked")
	r.must(`op release {%s}`, r.leaseOfParent())
	r.wantStatus("claims/sum/new", "ready")
}

func TestARedoHoldsUpNoSumOfAnotherTeamInItsFolder(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	for _, team := range []string{"red", "blue"} {
		r.must("enqueue claims/split/%s 1", team)
		r.postStep("claims/sum/"+team, "claims/part/"+team+"-*")
		r.runsJob("claims/split/"+team, "claims/part/"+team+"-old")
		r.outside(sendBack, "claims/split/"+team)
	}
	r.runsJob("claims/split/blue", "claims/part/blue-new")
	r.finishItem("claims/part/blue-new")
	r.wantStatus("claims/sum/blue", "ready")
}

func TestAReportPassesOverAStuckChildOfARedoneJob(t *testing.T) {
	r := withGradedChild(t)
	r.postStep("claims/report", "claims/grade/*")
	r.outside(sendBack, "claims/p")
	r.must("claim claims/p")
	r.postChild("claims/ask/1", "")
	r.postChild("claims/ask/2", `needs: "claims/ask/1"`)
	r.must(`op complete {%s result: "1"}`, r.leaseOfParent())
	r.must("fail claims/ask/1 gen=%d park", r.must("claim claims/ask/1").Generation)
	r.wantStatus("claims/report", "ready")
}

func TestAReportWithManyDependentsWaitsForASuspendedFeeder(t *testing.T) {
	r := withGradedChild(t)
	r.must("enqueue claims/ask/1 1")
	r.must("enqueue claims/slow 1")
	r.postStep("claims/report", "claims/grade/*")
	r.postMany(7000, &boardpb.Item{Key: "claims/mail/%d", Needs: []string{"claims/report"}})
	r.settle()
	r.must(`op wait_for {key: "claims/ask/1" generation: %d name: "w" items: "claims/slow"}`, r.must("claim claims/ask/1").Generation)
	r.wantStatus("claims/report", "blocked")
}
