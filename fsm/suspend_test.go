package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// withParent is a board on which the job of claims/p runs.
func withParent(t testing.TB, retention string) *queueRig {
	r := newRoomyQueue(t)
	r.must("board.set default max_board=%d history=2 claims/* leased %s ; results/*/** owned", 1<<30, retention)
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	return r
}

func (r *queueRig) leaseOfParent() string {
	return fmt.Sprintf(`key: "claims/p" generation: %d`, r.board().Lease("claims/p").Generation)
}

func (r *queueRig) postChild(key, more string) *boardpb.Result {
	return r.run(`op enqueue {items {key: %q value: "1" %s} children: true fence {%s}}`, key, more, r.leaseOfParent())
}

func (r *queueRig) finishItem(key string) {
	r.t.Helper()
	r.must("complete %s gen=%d result=7", key, r.must("claim %s", key).Generation)
}

// wantWait runs the job of claims/p up to its wait. want is "suspended", or the answer.
func (r *queueRig) wantWait(options, want string) {
	r.t.Helper()
	r.must("claim claims/p")
	got := r.must(`op wait_for {%s name: "w" %s}`, r.leaseOfParent(), options).Field
	if got == leaseinfo.FieldOver {
		var rows []string
		r.board().AwaitedItems("claims/p", "w", "", func(a *boardpb.Awaited) bool {
			status := strings.ToLower(strings.TrimPrefix(a.Status.String(), "STATUS_"))
			rows = append(rows, fmt.Sprintf("%s:%s%s", strings.TrimPrefix(a.Item, "claims/"), status, r.board().EntryByRef(a.ResultRef).GetValue()))
			return true
		})
		got = strings.Join(rows, " ")
	}
	if got != want {
		r.t.Fatalf("the wait for %s: %s, want %s", options, got, want)
	}
}

const allParts = `items: "claims/c*"`

func TestRetentionSparesChildrenUntilTheirParentIsDone(t *testing.T) {
	r := withParent(t, "keep:1")
	for _, key := range []string{"claims/c1", "claims/c2", "claims/c3"} {
		r.postChild(key, "")
		r.finishItem(key)
	}
	r.wantWait(allParts, "c1:done7 c2:done7 c3:done7")
	r.finishItem("claims/p")
	if r.settle(); r.board().Counts()[0].Done != 1 {
		t.Error(r.board().Counts()[0])
	}
}

func TestAWaitReportsTheItemsThatWentBeforeItBegan(t *testing.T) {
	for retention, want := range map[string]string{"keep:1": "c*:removed c2:done7", "": "c*:removed"} {
		r := withParent(t, retention)
		for _, key := range []string{"claims/c1", "claims/c2"} {
			r.must("enqueue %s 1", key)
			r.finishItem(key)
		}
		if retention == "" {
			r.must("purge claims/* done")
		}
		r.wantWait(allParts, want)
	}
}

func TestTonightsJobTakesNoResultOfLastNight(t *testing.T) {
	r := newRoomyQueue(t)
	r.must("enqueue claims/c1 1")
	r.finishItem("claims/c1")
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	if got := r.postChild("claims/c1", ""); got.Outcome != boardpb.Outcome_OUTCOME_CONFLICT {
		t.Error(got)
	}
	r.postChild("claims/c2", "")
	r.wantWait(allParts, "suspended")
	r.finishItem("claims/c2")
	r.wantWait(allParts, "c2:done7")
}

func TestAJobWithoutChildrenDoesNotGetThoseOfAnother(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.finishItem("claims/c1")
	r.finishItem("claims/p")
	r.must("reopen claims/p")
	r.wantWait(allParts, "c*:missing")
}

func TestAWaitKeepsAResultThatItsItemHasReplaced(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.finishItem("claims/c1")
	r.wantWait(allParts, "c1:done7")
	for range 4 {
		r.must("reopen claims/c1")
		r.must("complete claims/c1 gen=%d result=8", r.must("claim claims/c1").Generation)
	}
	r.compact()
	r.wantWait(allParts, "c1:done7")
	if r.finishJob(forkAs("copy", 0)); r.fsm.View().Board("copy").EntryAt("claims/c1", 2) == nil {
		t.Error("a fork lacks the result")
	}
	if r.finishItem("claims/p"); r.board().EntryAt("claims/c1", 2) != nil {
		t.Error("the result outlives the wait")
	}
}

func TestWhenARetryRepeatsAFailedWait(t *testing.T) {
	const (
		store      = `op store_steps {%s steps {name: "s" value: "1"}}`
		notify     = `op store_steps {%s steps {name: "__post__/x" value: "1"}}`
		partial    = `op wait_for {%s name: "w" items: "claims/c*" partial: true}`
		park       = `op fail {%s park: true}`
		retryJob   = `op retry_items {items {pattern: "claims/p"}}`
		claimJob   = "claim claims/p"
		parkChild  = "txn claim claims/c1 ; fail claims/c1 gen=1 park"
		retryChild = `op retry_items {items {pattern: "claims/c1"}}`
		endChild   = "txn claim claims/c1 ; complete claims/c1 gen=1 result=7"

		needsItems = `its next run gets the same answer at "w", until the items that it lacks are answered or retried; see which`
	)
	for name, test := range map[string]struct {
		afterTimeout []string
		isRepeated   bool
		why          string
	}{
		"nothing stored":             {[]string{notify, park, retryJob}, true, ""},
		"a step":                     {[]string{store, park, retryJob}, false, needsItems},
		"the child is retried first": {[]string{store, park, parkChild, retryChild, retryJob}, true, ""},
		"the child is retried last":  {[]string{store, park, parkChild, retryJob, retryChild}, true, ""},
		"the job runs already":       {[]string{store, park, parkChild, retryJob, claimJob, retryChild}, false, ""},
		"done while parked":          {[]string{store, park, endChild, retryJob}, true, ""},
		"done just after the retry":  {[]string{store, park, retryJob, endChild}, true, ""},
		"done while it ran":          {[]string{store, endChild, park, retryJob}, false, needsItems},
		"partial":                    {[]string{partial, park, retryJob}, false, needsItems},
		"partial and mended":         {[]string{partial, park, endChild, retryJob}, true, ""},
		"partial and a step":         {[]string{partial, store, park, endChild, retryJob}, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := withParent(t, "")
			r.postChild("claims/c1", "")
			r.wantWait(allParts+" timeout_ms: 0", "c1:unspecified")
			for _, command := range test.afterTimeout {
				r.must("%s", strings.Replace(command, "%s", r.leaseOfParent(), 1))
			}
			if isRepeated := r.board().JobWait("claims/p", "w").State != boardpb.JobWait_STATE_OVER; isRepeated != test.isRepeated {
				t.Errorf("the wait begins anew: %v", isRepeated)
			}
			rows, _ := board.Why(r.board(), "claims/p")
			var why string
			for _, row := range rows {
				if row.What == leaseinfo.WhyKeeps {
					why += row.About
				}
			}
			if why != test.why {
				t.Errorf("why says %q, want %q", why, test.why)
			}
		})
	}
}

func TestAJobForgetsWhatItMadeWhileAWaitLackedResults(t *testing.T) {
	const (
		report = `op store_steps {%s steps {name: "report" value: "1"}}`
		alert  = `op store_steps {%s steps {name: "alert" value: "1"}}`
		child  = `op enqueue {items {key: "claims/merge" value: "1"} children: true fence {%s}}`
		giveUp = `op fail {%s park: true failed_wait: "w"}`
		park   = `op fail {%s park: true}`
	)
	for name, test := range map[string]struct {
		afterTimeout []string
		forgotten    []string
	}{
		"nothing stored":        {[]string{giveUp}, nil},
		"it gives up":           {[]string{alert, report, giveUp}, []string{"alert", "report"}},
		"it fails in other way": {[]string{report, park}, []string{"report"}},
		"a child":               {[]string{alert, child, giveUp}, []string{"alert"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := withParent(t, "")
			r.must(`op store_steps {%s steps {name: "before" value: "1"}}`, r.leaseOfParent())
			r.postChild("claims/c1", "")
			r.wantWait(allParts+" timeout_ms: 0", "c1:unspecified")
			for _, command := range test.afterTimeout {
				r.must(command, r.leaseOfParent())
			}
			r.finishItem("claims/c1")
			r.must(`op retry_items {items {pattern: "claims/p"}}`)
			r.wantSteps("before")
			if got := r.board().JobWait("claims/p", "").Forgotten; !slices.Equal(got, test.forgotten) {
				t.Errorf("the job names %q as forgotten, want %q", got, test.forgotten)
			}
			if child := r.board().Lease("claims/merge"); child != nil && !child.Cancelled {
				t.Errorf("the child goes on: %v", child)
			}
			r.must("claim claims/p")
			r.wantWait(allParts+" timeout_ms: 0", "c1:done7")
		})
	}
}

func TestTheMarkOfAResultPassesToEveryJobAboveIt(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.wantWait(allParts, "suspended")
	r.must("enqueue claims/top 1")
	r.must("claim claims/c1")
	r.must(`op store_steps {key: "claims/c1" generation: 1 repeated: "s"}`)
	r.must("complete claims/c1 gen=1 result=7")
	r.finishItem("claims/p")
	r.must("claim claims/top")
	r.must(`op wait_for {key: "claims/top" generation: 1 name: "below" items: "claims/p"}`)
	r.must("complete claims/top gen=1 result=7")
	restored := r.restored().View().Board(r.board().Name())
	for key, want := range map[string]string{"claims/c1": "", "claims/p": "w", "claims/top": "below"} {
		if got := restored.Lease(key).DoubtfulWait; got != want {
			t.Errorf("%s is marked with %q, want %q", key, got, want)
		}
	}
}

func TestAParentHasNoMarkIfItsChildWasRedoneInTime(t *testing.T) {
	for name, isParked := range map[string]bool{"while it waits": false, "before it is retried": true} {
		t.Run(name, func(t *testing.T) {
			r := withParent(t, "")
			r.postChild("claims/c1", "")
			r.postChild("claims/c2", "")
			r.wantWait(allParts+" timeout_ms: 5000", "suspended")
			r.must("claim claims/c1")
			r.must(`op store_steps {key: "claims/c1" generation: 1 repeated: "s"}`)
			r.must("complete claims/c1 gen=1 result=7")
			if isParked {
				r.tickAfter(6000)
				r.wantWait(allParts, "c1:done7 c2:unspecified")
				r.must(`op fail {%s park: true failed_wait: "w"}`, r.leaseOfParent())
			}
			r.must(`op retry_items {items {pattern: "claims/c1" statuses: ITEM_STATUS_DONE}}`)
			r.finishItem("claims/c1")
			r.finishItem("claims/c2")
			if isParked {
				r.must(`op retry_items {items {pattern: "claims/p"}}`)
			}
			r.wantWait(allParts, "c1:done7 c2:done7")
			r.must("op complete {%s}", r.leaseOfParent())
			if wait := r.board().Lease("claims/p").DoubtfulWait; wait != "" {
				t.Errorf("the result is marked with %q", wait)
			}
		})
	}
}

func TestAnAnswerCountsOnlyFromThePersonFirstNamed(t *testing.T) {
	r := withParent(t, "")
	r.must(`op enqueue {items {key: "claims/c1" value: "1" assignee: "ann"}}`)
	r.must(`op edit_items {items {pattern: "claims/c1"} assignee: "w1"}`)
	r.postChild("claims/c2", `assignee: "ann"`)
	r.refuses(boardpb.Code_CODE_WRONG_STATE, "delete claims/c2")
	r.must(`op edit_items {items {pattern: "claims/c2"} assignee: ""}`)
	r.finishItem("claims/c1")
	r.finishItem("claims/c2")
	r.wantWait(`items: ["claims/c1", "claims/c2"]`, "c1:wrong_person c2:wrong_person")
}

func TestAPausedQueueTakesAnAnswerButStartsNoJob(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", `assignee: "w1"`)
	r.wantWait(allParts, "suspended")
	r.must(`op queue_set {pattern: "claims/*" paused: true}`)
	if got := r.run("claim claims/c1"); got.Field != boardpb.FieldPaused {
		t.Error(got)
	}
	r.must("txn claim claims/c1 ; complete claims/c1 gen=1 result=7")
	r.wantStatus("claims/p", "ready")
}

func TestAJobThatSleepsAfterAFailureIsNotListedAsFailing(t *testing.T) {
	r := withParent(t, "")
	r.must(`op fail {%s reason: "boom"}`, r.leaseOfParent())
	r.wantWait("sleep: true timeout_ms: 9000", "suspended")
	if l := r.board().Lease("claims/p"); state.Retrying(l) || board.FailureOf(l) != "" {
		t.Error(l)
	}
}

func TestChildrenAreNoNewInputOfAParentThatComesAfterTheirPattern(t *testing.T) {
	r := newRoomyQueue(t)
	r.postAndFinish("claims/first")
	r.postStep("claims/p", "claims/*")
	r.must("claim claims/p")
	r.postChild("claims/c1", "")
	r.wantWait(allParts, "suspended")
	r.finishItem("claims/c1")
	r.wantWait(allParts, "c1:done7")
}

func TestAPatternTakesInWhatItsLastItemPostsAsItCompletes(t *testing.T) {
	r := withParent(t, "")
	r.must("enqueue claims/c1 1")
	r.wantWait(allParts, "suspended")
	r.must("txn claim claims/c1 ; complete claims/c1 gen=1 result=7 ; set claims/c2 1")
	r.finishItem("claims/c2")
	r.wantWait(allParts, "c1:done7 c2:done7")
}

func TestAnEditLetsAWaitTimeOutNow(t *testing.T) {
	for _, timeout := range []string{"", "timeout_ms: 9000"} {
		r := withParent(t, "")
		r.postChild("claims/c1", "")
		r.wantWait(allParts+timeout, "suspended")
		r.must(`op edit_items {items {pattern: "claims/p"} delay_ms: 0}`)
		r.wantWait(allParts+timeout, "c1:unspecified")
	}
}

func TestAWaitNeedsRoomForAllItsItems(t *testing.T) {
	r := withParent(t, "")
	r.postMany(1000, &boardpb.Item{Key: "claims/c%d"})
	r.must("board.set default max_board=%d claims/* leased ; results/*/** owned", r.board().Head().LiveBytes+200_000)
	r.refuses(boardpb.Code_CODE_LIMIT_BOARD_BYTES, `op wait_for {%s name: "w" %s}`, r.leaseOfParent(), allParts)
	r.wantWait(`items: "claims/c1*"`, "suspended")
	if !slices.ContainsFunc(r.board().RoomUses(), func(use *state.RoomUse) bool { return use.LargestKey == "claims/p" && use.LargestKeyBytes > 50_000 }) {
		t.Error("the uses of room leave the wait out")
	}
}

func TestAnAnswerToOneDraftDoesNotPassForAnother(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.wantWait(allParts, "suspended")
	r.finishItem("claims/c1")
	for range 2 {
		r.must("claim claims/p")
		r.wantField(r.postChild("claims/c2", ""), leaseinfo.FieldDifferingRun)
		r.must(`op release {%s}`, r.leaseOfParent())
	}
}

// pastItsChild is a board on which claims/p has got the result of claims/c1.
func pastItsChild(t *testing.T) *queueRig {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.wantWait(allParts, "suspended")
	r.finishItem("claims/c1")
	r.wantWait(allParts, "c1:done7")
	return r
}

func TestALoopMayPostMoreChildrenOfAPatternAfterItsWait(t *testing.T) {
	r := pastItsChild(t)
	r.postChild("claims/c2", "")
	r.must(`op release {%s}`, r.leaseOfParent())
	r.wantWait(allParts, "c1:done7")
}

func TestARetryNamesAJobThatHasTheOldResultOrRedoesIt(t *testing.T) {
	for _, then := range []string{"runs", "sleeps", "is cancelled"} {
		r := pastItsChild(t)
		switch then {
		case "is cancelled":
			r.must(`op cancel_items {items {pattern: "claims/p"}}`)
		case "sleeps":
			r.must(`op wait_for {%s name: "rest" sleep: true timeout_ms: 9000}`, r.leaseOfParent())
		}
		retryFromOutside := func(op string) *boardpb.Tally {
			c := r.command("op retry_items {%s}", op)
			c.Loop = ""
			return r.apply(c).Tally
		}
		tally := retryFromOutside(`items {pattern: "claims/c1" statuses: ITEM_STATUS_DONE}`)
		// A sleeping job has stored nothing since, so it goes back by itself.
		if slices.Equal(tally.OutdatedKeys, []string{"claims/p"}) == (then == "sleeps") {
			t.Error(then, tally)
		}
		r.finishItem("claims/c1")
		tally = retryFromOutside(`items {pattern: "claims/c1"} dependents: true`)
		if isRedone := tally.Dependents == 1; isRedone != (then == "runs") || tally.Outdated != 0 {
			t.Error(then, tally)
		}
	}
}

func TestWhyNamesTheChildToRetryFirst(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.wantWait(allParts, "suspended")
	r.must(`op cancel_items {items {pattern: "claims/*"}}`)
	r.wantWhyOfParent("claims/c1 is cancelled, so retry that first")
}

func (r *queueRig) wantWhyOfParent(about string) {
	r.t.Helper()
	if rows, _ := board.Why(r.board(), "claims/p"); !slices.ContainsFunc(rows, func(row board.WhyRow) bool { return row.About == about }) {
		r.t.Error(rows)
	}
}

func TestAStallNamesAnOpenQuestionAsItsCause(t *testing.T) {
	r := withParent(t, "")
	r.must(`op trigger_add {name: "s" on: "claims/c*" post: "claims/note-" event: TRIGGER_EVENT_STALLED stalled_for_ms: 1000}`)
	r.postChild("claims/c1", `assignee: "ann"`)
	r.wantWait(allParts, "suspended")
	r.tickAfter(30_000)
	if stall := slices.Collect(r.board().Triggers)[0].Stall; stall.GetCause() != "unanswered" {
		t.Error(stall)
	}
}

func TestAJobIsStuckBehindAChildThatCannotRun(t *testing.T) {
	for timeout, want := range map[string]uint64{"": 1, "timeout_ms: 9000": 0} {
		r := withParent(t, "")
		r.must("enqueue claims/bad 1")
		r.postChild("claims/c1", `needs: "claims/bad"`)
		r.wantWait(allParts+timeout, "suspended")
		r.must("fail claims/bad gen=%d park", r.must("claim claims/bad").Generation)
		if progress, _ := board.ProgressOf(r.board(), "claims/p"); progress.Stuck != want {
			t.Errorf("with %q, %d are stuck", timeout, progress.Stuck)
		}
	}
}

func TestAWaitForAPatternThatMayStillGrowIsRefused(t *testing.T) {
	for _, op := range []string{`queue_set {pattern: "claims/c*" open: true}`, `trigger_add {name: "t" on: "claims/a*" post: "claims/c-" event: TRIGGER_EVENT_DONE}`} {
		r := withParent(t, "")
		r.must("op %s", op)
		r.refuses(boardpb.Code_CODE_WRONG_STATE, `op wait_for {%s name: "w" %s}`, r.leaseOfParent(), allParts)
	}
}

func TestARestoreRefusesAWaitThatCouldNeverEnd(t *testing.T) {
	r := withParent(t, "")
	r.postChild("claims/c1", "")
	r.wantWait(allParts, "suspended")
	got := forge(t, r.rig, func(record *boardpb.SnapshotRecord) {
		if w := record.GetJobWait(); w != nil {
			w.Pending++
		}
	})
	if !strings.Contains(got.Message, "is not valid") {
		t.Error(got)
	}
	if got = forge(t, r.rig, func(*boardpb.SnapshotRecord) {}); r.fsm.View().Board("forged").Lease("claims/p").GetWait() != "w" {
		t.Errorf("the unchanged board does not wait: %v", got)
	}
}

// largeWait is a job that begins to wait for many items, or that ends afterwards.
type largeWait struct {
	items        int
	byKeys, ends bool
}

func (f largeWait) entries(r *queueRig) []*raft.Log {
	keys := r.postMany(f.items, &boardpb.Item{Key: "claims/c%d"})
	r.must("enqueue claims/p 1")
	r.must("claim claims/p")
	c := r.command(`op wait_for {%s name: "w" %s timeout_ms: 0}`, r.leaseOfParent(), allParts)
	if f.byKeys {
		c.GetWaitFor().Items = slices.Sorted(slices.Values(keys))
	}
	if f.ends {
		r.apply(c)
		r.settle()
		c = r.command("complete claims/p gen=%d", r.must("claim claims/p").Generation)
	}
	return []*raft.Log{r.entry(c)}
}

// manyWaits is a board on which many jobs wake at once.
type manyWaits struct {
	jobs    int
	options string
}

func (f manyWaits) entries(r *queueRig) []*raft.Log {
	r.must("enqueue claims/gate 1")
	r.must("claim claims/gate")
	for _, key := range r.postMany(f.jobs, &boardpb.Item{Key: "claims/job-%d"}) {
		r.must(`op wait_for {key: %q generation: %d name: "w" %s}`, key, r.must("claim %s", key).Generation, f.options)
	}
	r.now += 2000
	return []*raft.Log{r.entry(r.command("complete claims/gate gen=1 result=1"))}
}
