package fsm

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/fsm/lineage"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// betweenTwoPosts has a running job whose first part is done, and a sum that is ready because of that.
func betweenTwoPosts(t *testing.T, level uint32) *queueRig {
	r := pipelineAt(t, level, 0, "")
	r.must("enqueue claims/p 1")
	r.postStep("claims/sum", "claims/pay/*")
	r.must("claim claims/p")
	r.postChild("claims/pay/1", "")
	r.finishItem("claims/pay/1")
	return r
}

func TestASumThatBeganBetweenTwoPostsOfAJobIsOutdated(t *testing.T) {
	for _, isDoneFirst := range []bool{true, false} {
		r := betweenTwoPosts(t, MaxLevel)
		r.must("enqueue claims/mail 1 needs=claims/sum")
		complete := fmt.Sprint("complete claims/sum result=1 gen=", r.must("claim claims/sum").Generation)
		if isDoneFirst {
			r.must("%s", complete)
			r.finishItem("claims/mail")
		}
		r.postChild("claims/other", "")
		r.postChild("claims/pay/2", "")
		if r.settle(); isDoneFirst {
			r.wantStanding("claims/mail", lineage.Outdated)
		} else {
			r.must("%s", complete)
		}
		r.fsm = r.restored()
		r.wantStanding("claims/sum", lineage.Outdated)
		if cause := marktext.Cause(r.board().Lease("claims/sum")); !strings.Contains(cause, "still posting") {
			t.Errorf("it is outdated because %s", cause)
		}
		r.finishItem("claims/pay/2")
		r.outside(`op retry_items {items {pattern: "claims/sum"} outdated: true}`)
		r.finishItem("claims/sum")
		r.wantStanding("claims/sum", lineage.Good)
		everyBoardReplays(t, r.fsm.View())
	}
}

func TestASumThatWasPostedBetweenTwoPostsOfAJobIsOutdated(t *testing.T) {
	r := betweenTwoPosts(t, MaxLevel)
	r.postStep("claims/second", "claims/pay/*")
	r.finishItem("claims/second")
	r.postChild("claims/pay/2", "")
	r.wantStanding("claims/second", lineage.Outdated)
}

func TestASumThatBeganBehindACancelledChildIsOutdated(t *testing.T) {
	r := betweenTwoPosts(t, MaxLevel)
	r.postChild("claims/pay/2", "")
	r.outside(`op cancel_items {items {pattern: "claims/pay/2"}}`)
	r.finishItem("claims/sum")
	r.postChild("claims/pay/3", "")
	r.wantStanding("claims/sum", lineage.Outdated)
}

func TestAReportThatBeganBetweenTwoPostsOfAJobIsOutdated(t *testing.T) {
	r := gradedPipeline(t)
	r.must("enqueue claims/p 1")
	r.postStep("claims/report", "claims/grade/*")
	r.must("claim claims/p")
	r.postChild("claims/ask/1", "")
	r.finishItem("claims/ask/1")
	r.finishNextGrade()
	r.finishItem("claims/report")
	r.postChild("claims/ask/2", "")
	r.wantStanding("claims/report", lineage.Outdated)
}

func TestLaterChildrenLeaveASumAloneThatWasNotEarly(t *testing.T) {
	for name, run := range map[string]func(*queueRig){
		"the job has waited for it": func(r *queueRig) {
			r.finishItem("claims/sum")
			r.must(`op wait_for {%s name: "w" items: "claims/sum"}`, r.leaseOfParent())
			r.postChild("claims/pay/2", "")
		},
		"the job has waited for what was made from it": func(r *queueRig) {
			r.must("enqueue claims/verdict 1 needs=claims/sum")
			r.finishItem("claims/sum")
			r.finishItem("claims/verdict")
			r.must(`op wait_for {%s name: "w" items: "claims/verdict"}`, r.leaseOfParent())
			r.postChild("claims/pay/2", "")
		},
		"it accepts gaps": func(r *queueRig) {
			r.outside(`op delete {key: "claims/sum"}`)
			r.must(`op enqueue {items {key: "claims/sum" value: "1" after: "claims/pay/*" accept_gaps: true}}`)
			r.finishItem("claims/sum")
			r.postChild("claims/pay/2", "")
		},
		"it is the job's child for the first round": func(r *queueRig) {
			r.outside(`op delete {key: "claims/sum"}`)
			r.postChild("claims/sum", `after: "claims/pay/*"`)
			r.finishItem("claims/sum")
			r.postChild("claims/pay/2", "")
		},
		"they are the next night's": func(r *queueRig) {
			r.finishItem("claims/sum")
			r.must("enqueue claims/tonight 1")
			r.postsChildren("claims/tonight", "claims/pay/2")
			r.now += 1000
			r.finishItem("claims/pay/2")
			r.must(`op enqueue {items {key: "claims/pay/3" value: "1"} children: true fence {key: "claims/tonight" generation: 1}}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := betweenTwoPosts(t, MaxLevel)
			run(r)
			r.wantStanding("claims/sum", lineage.Good)
		})
	}
	r := betweenTwoPosts(t, state.Level6)
	r.finishItem("claims/sum")
	r.postChild("claims/pay/2", "")
	r.wantStanding("claims/sum", lineage.Good)
}

func TestManyEarlySumsAreOutdatedInSmallSteps(t *testing.T) {
	r := pipelineAt(t, MaxLevel, 0, "")
	r.must("enqueue claims/p 1")
	sums := r.postMany(30, &boardpb.Item{Key: "claims/sum/%d", After: []string{"claims/pay/*"}})
	r.must("claim claims/p")
	r.postChild("claims/pay/1", "")
	r.finishItem("claims/pay/1")
	r.finishAll(sums)
	inSmallSteps(r.fsm)
	var children string // the last are too many for the entry of their post
	for _, key := range append(keysLike("claims/other/%d", 20), "claims/pay/2", "claims/pay/3") {
		children += fmt.Sprintf(`items {key: %q value: "1"} `, key)
	}
	r.must(`op enqueue {%s children: true fence {%s}}`, children, r.leaseOfParent())
	r.fsm = r.restored()
	for _, key := range sums {
		r.wantStanding(key, lineage.Outdated)
	}
}
