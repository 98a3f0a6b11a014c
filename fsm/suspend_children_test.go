package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/question"
)

// runAgain begins the next attempt of claims/p.
func (r *queueRig) runAgain() {
	r.t.Helper()
	r.must("op release {%s}", r.leaseOfParent())
	r.must("claim claims/p")
}

// startAfresh begins an attempt of claims/p without its steps, waits and children.
func (r *queueRig) startAfresh() {
	r.t.Helper()
	r.must(`op cancel_items {items {pattern: "claims/p"}}`)
	r.must(`op retry_items {items {pattern: "claims/p" statuses: ITEM_STATUS_CANCELLED} forget_steps: true}`)
	r.settle()
	r.must("claim claims/p")
}

func (r *queueRig) wantField(got *boardpb.Result, field string) {
	r.t.Helper()
	if got.Field != field {
		r.t.Fatalf("got %v, want the case %q", got, field)
	}
}

func TestAJobThatStartsAfreshRunsItsChildrenAgainWhateverTheirStatus(t *testing.T) {
	for status, commands := range map[string][]string{
		"ready":     nil,
		"held":      {"claim claims/c1"},
		"delayed":   {"claim claims/c1", "fail claims/c1 gen=1 retry=1h"},
		"blocked":   {"claim claims/c1", `op wait_for {key: "claims/c1" generation: 1 name: "own" items: "claims/c2"}`},
		"done":      {"claim claims/c1", "complete claims/c1 gen=1 result=5"},
		"parked":    {"claim claims/c1", "fail claims/c1 gen=1 park"},
		"cancelled": {`op cancel_items {items {pattern: "claims/c1"}}`},
	} {
		t.Run(status, func(t *testing.T) {
			r := withParent(t, "")
			r.postChild("claims/c1", "")
			r.must("enqueue claims/c2 1")
			r.postChild("claims/c3", `needs: "claims/c1"`)
			for _, command := range commands {
				r.must("%s", command)
			}
			if got := r.board().Lease("claims/c1").Status().Word(); got != status {
				t.Fatalf("the child is %s", got)
			}
			r.startAfresh()
			r.must(`op enqueue {items {key: "claims/c1" value: "2"} items {key: "claims/c3" value: "2" needs: "claims/c1"} children: true fence {%s}}`,
				r.leaseOfParent())
			r.wantWait(allParts, "suspended")
			for _, key := range []string{"claims/c1", "claims/c3"} {
				if got := r.must("claim_next claims/*%s", key[len(key)-1:]); string(got.Value) != "2" || got.Attempts != 1 {
					t.Fatal(got)
				}
				r.finishItem(key)
			}
			r.wantWait(allParts, "c1:done7 c3:done7")
		})
	}
}

func TestAnApprovalDoesNotCarryOverToAJobThatStartsAfresh(t *testing.T) {
	const question = `items {key: "claims/c1" value: "1" assignee: "w1"}`
	for _, options := range []string{"children: true", "children: true accept_identical: true"} {
		r := withParent(t, "")
		r.must("op enqueue {%s %s fence {%s}}", question, options, r.leaseOfParent())
		r.finishItem("claims/c1")
		r.startAfresh()
		r.must("op enqueue {%s %s fence {%s}}", question, options, r.leaseOfParent())
		r.wantWait(allParts, "suspended")
	}

	r := withParent(t, "")
	for _, want := range []string{"", "posted"} {
		r.must(`op wait_for {%s name: "first"}`, r.leaseOfParent())
		r.wantField(r.run("op enqueue {%s fence {%s}}", question, r.leaseOfParent()), want)
		r.runAgain()
		r.wantField(r.run("op enqueue {%s fence {%s}}", question, r.leaseOfParent()), want)
		r.startAfresh()
	}
}

func (r *queueRig) postIdenticalChild(key string) *boardpb.Result {
	return r.run(`op enqueue {items {key: %q value: "1"} children: true accept_identical: true fence {%s}}`, key, r.leaseOfParent())
}

func TestAFreshStartRedoesTheJobsOwnChildrenAndNoOthers(t *testing.T) {
	r := pastItsChild(t)
	r.must("enqueue claims/c2 1")
	r.finishItem("claims/c2")
	r.wantField(r.postIdenticalChild("claims/c2"), "")
	r.startAfresh()
	r.wantField(r.postChild("claims/c2", ""), "not_child")
	for key, want := range map[string]string{"claims/c1": "ready", "claims/c2": "done"} {
		if r.postIdenticalChild(key); r.board().Lease(key).Status().Word() != want {
			t.Errorf("%v is not %s", r.board().Lease(key), want)
		}
	}
}

func TestAChildRunsAgainAlthoughItsSiblingHasWaitedForIt(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.postChild("claims/c2", "")
	r.must(`op wait_for {key: "claims/c2" generation: %d name: "w" items: "claims/c1"}`, r.must("claim claims/c2").Generation)
	r.startAfresh()
	r.wantField(r.postChild("claims/c1", ""), "")
}

func TestAJobDoesNotRedoItsOwnPrerequisite(t *testing.T) {
	r := pastItsChild(t)
	r.must(`op cancel_items {items {pattern: "claims/p"}}`)
	r.must(`op edit_items {items {pattern: "claims/p"} needs {keys: "claims/c1"}}`)
	r.startAfresh()
	r.wantField(r.postChild("claims/c1", ""), "not_child")
}

func TestRedoneChildrenMayChangeTheirOrderButCloseNoCycle(t *testing.T) {
	for _, link := range []string{"needs", "after"} {
		r := withParent(t, "")
		r.postChild("claims/c1", "")
		r.postChild("claims/c2", link+`: "claims/c1"`)
		r.startAfresh()
		r.refuses(boardpb.Code_CODE_BAD_REQUEST, `op enqueue {items {key: "claims/c1" value: "1" %[1]s: "claims/c2"} items {key: "claims/c2" value: "1" %[1]s: "claims/c1"}
			children: true fence {%s}}`, link, r.leaseOfParent())
		r.must(`op enqueue {items {key: "claims/c2" value: "1" %[1]s: "claims/*x"} items {key: "claims/c1" value: "1" %[2]s: "claims/c2"} children: true fence {%[3]s}}`,
			"after", link, r.leaseOfParent())
	}
}

func TestALoopDoesNotGetTheResultOfItsLastRoundAgain(t *testing.T) {
	r := pastItsChild(t)
	r.wantField(r.postChild("claims/c1", ""), "used_child")
	r.wantField(r.postIdenticalChild("claims/c1"), "")
	r.runAgain()
	r.wantField(r.postChild("claims/c1", ""), "")

	r = withParent(t, "")
	r.postChild("claims/c1", `assignee: "ann"`)
	r.wantWait(allParts+" timeout_ms: 0 partial: true", "c1:unspecified")
	r.wantField(r.postChild("claims/c1", `assignee: "ann"`), "") // a reminder

	r = withParent(t, "")
	for range 2 {
		r.wantWait(`items: "claims/c1" partial: true`, "c1:missing")
		r.wantField(r.postChild("claims/c1", ""), "")
		r.runAgain()
	}
}

func TestAJobWhoseWaitsHaveNewNamesInEachRunIsStopped(t *testing.T) {
	r := withParent(t, "")
	sleep := func(name int) *boardpb.Result {
		r.now += 1000
		r.must("claim claims/p")
		return r.run(`op wait_for {%s name: "%d" sleep: true timeout_ms: 1}`, r.leaseOfParent(), name)
	}
	for name := range leaseinfo.MaxUnreadWaits + 1 {
		r.wantField(sleep(name), "suspended")
	}
	r.wantField(sleep(100), "unread_waits")
	r.wantField(sleep(0), "over")
	r.wantField(sleep(100), "suspended")
}

func TestARetryReopensEachOfTheFailedWaitsThatOverlap(t *testing.T) {
	r := withParent(t, "")
	wait := func(child string) *boardpb.Result {
		r.must("claim claims/p")
		return r.must(`op wait_for {%s name: %[2]q items: %[2]q}`, r.leaseOfParent(), child)
	}
	children := []string{"claims/c1", "claims/c2"}
	for _, child := range children {
		r.must("enqueue %s 1", child)
		r.wantField(wait(child), "suspended")
		r.must(`op cancel_items {items {pattern: %q}}`, child)
	}
	r.wantField(wait("claims/c1"), "over")
	r.must("fail claims/p gen=%d park", r.board().Lease("claims/p").Generation)
	r.must(`op retry_items {items {pattern: "claims/*" statuses: [ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED]}}`)
	for _, child := range children {
		r.wantField(wait(child), "suspended")
		r.finishItem(child)
	}
}

func TestARetryReopensTheWaitThatEndedItsJobWhateverOtherBranchesHaveStored(t *testing.T) {
	for failedWait, want := range map[string][]string{
		"":          nil,
		"unknown":   nil,
		"claims/c1": {"claims/c1", "claims/c2", "claims/c3"},
		"claims/c2": {"claims/c2", "claims/c3"}, // the job had gone on from c1 before
		"claims/c3": {"claims/c2", "claims/c3"}, // which overlap
	} {
		r := withParent(t, "")
		for _, overlapping := range [][]string{{"claims/c1"}, {"claims/c2", "claims/c3"}} {
			for _, key := range overlapping {
				r.wantField(r.must(`op wait_for {%s name: %[2]q items: %[2]q}`, r.leaseOfParent(), key), "over")
			}
			r.must(`op store_steps {%s steps {name: %q value: "1"}}`, r.leaseOfParent(), overlapping[0])
		}
		r.must(`op fail {%s park: true failed_wait: %q}`, r.leaseOfParent(), failedWait)
		r.must(`op retry_items {items {pattern: "claims/p"}}`)
		reopened := slices.DeleteFunc([]string{"claims/c1", "claims/c2", "claims/c3"}, func(name string) bool {
			return r.board().JobWait("claims/p", name).GetState() == boardpb.JobWait_STATE_OVER
		})
		if !slices.Equal(reopened, want) {
			t.Errorf("after %q: %v begin anew, want %v", failedWait, reopened, want)
		}
	}
}

func TestALateAnswerLetsARetryRepeatItsWaitWheneverItCame(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", `assignee: "w1" question: true`)
	r.wantWait(allParts+" timeout_ms: 0", "c1:unspecified")
	r.must(`op store_steps {%s steps {name: "page" value: "1"}}`, r.leaseOfParent())
	r.must("op fail {%s park: true}", r.leaseOfParent())
	r.wantWhyOfParent("claims/c1 is late, and the job has gone on without it; to wait for it anew, finish or answer that first")
	r.must(`op retry_items {items {pattern: "claims/p"}}`)
	r.wantWait(allParts, "c1:unspecified")
	r.finishItem("claims/c1")
	r.wantWait(allParts, "c1:unspecified")
	r.must("op fail {%s park: true}", r.leaseOfParent())
	r.must(`op retry_items {items {pattern: "claims/p"}}`)
	r.wantWait(allParts, "c1:done7")
}

func TestNoWorkerTakesAQuestion(t *testing.T) {
	r := withParent(t, "")
	r.run("claim_next claims/c* 9s wait=60s key=idle")
	r.postChild("claims/c1", `assignee: "w1" question: true`)
	r.wantStatus("claims/c1", "ready")
	if got := r.run("claim_next claims/c1 9s"); got.Outcome == boardpb.Outcome_OUTCOME_OK {
		t.Fatal(got)
	}
	r.must(`op edit_items {items {pattern: "claims/c1"} assignee: ""}`)
	r.wantStatus("claims/c1", "ready")
	r.must(`op edit_items {items {pattern: "claims/c1"} assignee: "w1"}`)
	r.must("txn claim claims/c1 ; complete claims/c1 gen=1 result=7")
	r.wantWait(allParts, "c1:done7")

	r.startAfresh()
	r.postChild("claims/c1", `assignee: "w1"`)
	r.wantStatus("claims/c1", "held") // the waiting claim has it
	r.refuses(boardpb.Code_CODE_BAD_REQUEST, `op enqueue {items {key: "claims/c2" value: "1" assignee: "w1" question: true}}`)
	r.wantField(r.postChild("claims/c2", "question: true"), "assignee")
	r.wantField(r.postChild("claims/c2", `assignee: "human" question: true`), "assignee")
}

func TestAChildComesAfterNoPatternOfChildren(t *testing.T) {
	r := withParent(t, "")
	r.wantField(r.run(`op enqueue {items {key: "claims/sum" value: "1" after: "claims/c*"} items {key: "claims/c1" value: "1"} children: true fence {%s}}`,
		r.leaseOfParent()), "mixed_pattern")
	r.postChild("claims/c1", "")
	r.wantField(r.postChild("claims/sum", `after: "claims/c*"`), "mixed_pattern")
	r.wantField(r.postChild("claims/sum", `after: "claims/c1"`), "")
	r.must("enqueue claims/d1 1")
	r.wantField(r.postChild("claims/d-sum", `after: "claims/d*"`), "")
	r.startAfresh()
	r.wantField(r.postChild("claims/sum", `after: "claims/c*"`), "mixed_pattern")
	r.wantField(r.postChild("claims/d-sum", `after: "claims/d*"`), "")
}

func TestAPatternDoesNotReturnAChildBesideItsReplacement(t *testing.T) {
	post := func(key, step string) string {
		return fmt.Sprintf(`op enqueue {items {key: "claims/%s" value: "1"} children: true step: %q fence {%%s}}`, key, step)
	}
	const (
		store   = `op store_steps {%s steps {name: "s" value: "1"}}`
		repeat  = `op repeat_children {%s items: "claims/c1"}`
		timeout = `op wait_for {%s name: "early" items: "claims/c1" timeout_ms: 0 partial: true}`
		refused = "superseded_child"
	)
	for name, test := range map[string]struct {
		runs [][]string
		want string
	}{
		"the child varies":        {[][]string{{post("c1", "")}, {post("c2", "")}}, refused},
		"it varied once":          {[][]string{{post("c1", "")}, {post("c2", "")}, {post("c2", "")}}, refused},
		"it is no longer posted":  {[][]string{{post("c1", "")}, {repeat}, {post("c2", "")}}, refused},
		"its step failed":         {[][]string{{post("c1", "s")}, {post("c2", "s"), store}}, refused},
		"another step was stored": {[][]string{{post("c1", ""), store}, {post("c2", "")}}, refused},
		"it varies back":          {[][]string{{post("c1", "")}, {post("c2", "")}, {post("c1", "")}}, refused},
		"a run posts fewer":       {[][]string{{post("c1", ""), post("c2", "")}, {repeat}}, refused},
		"it is posted again":      {runs: [][]string{{post("c1", "")}, {post("c1", ""), post("c2", "")}}},
		"it is repeated":          {runs: [][]string{{post("c1", "")}, {post("c2", ""), repeat}}},
		"its step is skipped":     {runs: [][]string{{post("c1", "s"), store}, {post("c2", "")}}},
		"its step went further":   {runs: [][]string{{post("c1", "s")}, {post("c1", "s"), post("c2", "s"), store}, {post("c3", "")}}},
		"a checkpoint skips it":   {runs: [][]string{{post("c1", "*")}, {post("c2", "*")}}},
		"a wait has covered it":   {runs: [][]string{{post("c1", ""), timeout}, {timeout, post("c2", "")}}},
		"nothing replaces it":     {runs: [][]string{{post("c1", "")}, {post("other", "")}}},
	} {
		t.Run(name, func(t *testing.T) {
			r := withParent(t, "")
			for _, commands := range test.runs {
				r.runAgain()
				for _, command := range commands {
					r.must(command, r.leaseOfParent())
				}
			}
			r.wantField(r.run(`op wait_for {%s name: "w" %s}`, r.leaseOfParent(), allParts), cmp.Or(test.want, "suspended"))
		})
	}
}

func TestAQuestionSaysWhenNoJobIsGoingToUseItsAnswer(t *testing.T) {
	r := withParent(t, "")
	want := func(field string) {
		t.Helper()
		if got := question.WhyUnawaited(r.board(), r.board().Lease("claims/c1")); got.GetField() != field {
			t.Fatalf("got %v, want the case %q", got, field)
		}
	}
	r.postChild("claims/c1", `assignee: "ann"`)
	want("")
	r.wantWait(allParts, "suspended")
	want("")
	r.must(`op cancel_items {items {pattern: "claims/p"}}`)
	want("job_stopped")
	r.must(`op retry_items {items {pattern: "claims/p" statuses: ITEM_STATUS_CANCELLED}}`)
	want("")
	r.wantWait(allParts+" timeout_ms: 0 partial: true", "c1:unspecified")
	want("wait_over")
	r.must(`op wait_for {%s name: "reminder" items: "claims/c1"}`, r.leaseOfParent())
	want("")
	r.must(`op edit_items {items {pattern: "claims/p"} delay_ms: 0}`)
	r.finishItem("claims/p")
	r.settle()
	want("no_job")
	r.must(`op enqueue {items {key: "claims/user" value: "1" needs: "claims/c1"}}`)
	want("")
}

// laterRun is a job with many children that runs again and begins to wait, or that starts afresh and posts them again.
type laterRun struct {
	children int
	afresh   bool
}

func (f laterRun) entries(r *queueRig) (logs []*raft.Log) {
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	var items []*boardpb.Item
	for i := range f.children {
		items = append(items, &boardpb.Item{Key: fmt.Sprint("claims/c", i), Value: []byte("1")})
		if f.afresh && i > 0 {
			items[i].Needs = []string{items[i-1].Key}
		}
	}
	post := func(part []*boardpb.Item) *boardpb.Command {
		c := r.command(`op enqueue {children: true step: "fan" fence {%s}}`, r.leaseOfParent())
		c.GetEnqueue().Items = part
		return c
	}
	for part := range slices.Chunk(items, 256) {
		r.apply(post(part))
	}
	if !f.afresh {
		r.must(`op store_steps {%s steps {name: "fan" value: "1"}}`, r.leaseOfParent())
		r.runAgain()
		return []*raft.Log{r.entry(r.command(`op wait_for {%s name: "w" %s}`, r.leaseOfParent(), allParts))}
	}
	r.startAfresh()
	r.must("enqueue claims/setup 1")
	for _, item := range items {
		item.Needs = append(item.Needs, "claims/setup")
	}
	for part := range slices.Chunk(items, 256) {
		logs = append(logs, r.entry(post(part)))
	}
	return logs
}

// leftQuestions is a job that ends although so many of its questions have no answer.
type leftQuestions int

func (n leftQuestions) entries(r *queueRig) []*raft.Log {
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	var items []*boardpb.Item
	for i := range n {
		items = append(items, &boardpb.Item{Key: fmt.Sprint("claims/c", i), Value: []byte("1"), Assignee: "ann", Question: true})
	}
	for part := range slices.Chunk(items, 256) {
		c := r.command(`op enqueue {children: true fence {%s}}`, r.leaseOfParent())
		c.GetEnqueue().Items = part
		r.apply(c)
	}
	r.must(`op trigger_add {name: "stall" on: "claims/c*" post: "claims/note-" event: TRIGGER_EVENT_STALLED}`)
	return []*raft.Log{r.entry(r.command("op complete {%s}", r.leaseOfParent()))}
}
