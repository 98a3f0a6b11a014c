package fsm

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// crowdOfWaits is a cluster with a small memory budget, on which many jobs wait for one pattern. It checks the budget after
// every log entry.
type crowdOfWaits struct {
	*queueRig
	jobs, items int
}

const crowdBudget = 4 << 20

func newCrowdOfWaits(t *testing.T, level uint32, jobs int) *crowdOfWaits {
	c := &crowdOfWaits{queueRig: newRoomyQueueAt(t, level), jobs: jobs}
	c.must("op cluster_set {memory_budget_bytes: %d}", crowdBudget)
	c.post(1)
	for i := range jobs {
		c.must("enqueue claims/job-%d 1", i)
		if got := c.wait(i); got.Field != leaseinfo.FieldSuspended {
			t.Fatal(got)
		}
	}
	return c
}

func (c *crowdOfWaits) send(format string, args ...any) *boardpb.Result {
	c.t.Helper()
	got := c.run(format, args...)
	c.wantWithinReserve()
	return got
}

func (c *crowdOfWaits) wantWithinReserve() {
	c.t.Helper()
	if used := c.fsm.View().MemoryUsed(); used > crowdBudget*5/4+crowdBudget/8 { // the rest is for the records that are never refused
		c.t.Fatalf("the cluster counts %d bytes, and its budget is %d", used, crowdBudget)
	}
}

func (c *crowdOfWaits) finishFollowUps() {
	c.t.Helper()
	for c.board().Unsettled() {
		c.apply(tickCommand())
		c.wantWithinReserve()
	}
}

// wait runs a job up to its wait.
func (c *crowdOfWaits) wait(job int) *boardpb.Result {
	c.t.Helper()
	c.finishFollowUps()
	grant := c.must("claim claims/job-%d", job)
	return c.send(`op wait_for {key: %q generation: %d name: "all" items: "claims/pre-*"}`, grant.Key, grant.Generation)
}

// post posts further items of the pattern in one command. It does not wait for follow-ups.
func (c *crowdOfWaits) post(n int) *boardpb.Result {
	c.t.Helper()
	var items string
	for i := range n {
		items += fmt.Sprintf(`items {key: "claims/pre-%d" value: "1"} `, c.items+i)
	}
	got := c.send("op enqueue {%s}", items)
	if got.Outcome == boardpb.Outcome_OUTCOME_OK {
		c.items += n
	}
	return got
}

func (c *crowdOfWaits) steer(op, pattern, more string) {
	c.t.Helper()
	c.finishFollowUps()
	statuses := "ITEM_STATUS_READY, ITEM_STATUS_BLOCKED"
	if op == "retry_items" {
		statuses = "ITEM_STATUS_CANCELLED"
	}
	for next := c.command(`op %s {items {pattern: %q statuses: [%s]} %s}`, op, pattern, statuses, more); next != nil; {
		next = nextStepOf(next, c.apply(next))
		c.finishFollowUps()
	}
}

// wantWholeAnswer expects that a job's wait is over, and knows how each item has ended.
func (c *crowdOfWaits) wantWholeAnswer(job int, status boardpb.Awaited_Status, reason string) {
	c.t.Helper()
	key, rows := fmt.Sprint("claims/job-", job), 0
	c.board().AwaitedItems(key, "all", "", func(a *boardpb.Awaited) bool {
		if a.Status == status && strings.HasSuffix(a.Reason, reason) {
			rows++
		}
		return true
	})
	if w := c.board().JobWait(key, "all"); w.State != boardpb.JobWait_STATE_OVER || rows != c.items {
		c.t.Fatalf("%v has the ending of %d of %d items", w, rows, c.items)
	}
}

func wantOverMemoryBudget(t *testing.T, got *boardpb.Result) {
	t.Helper()
	if got.Code != boardpb.Code_CODE_LIMIT_BOARD_BYTES || got.Field != boardpb.FieldMemoryBudget {
		t.Fatalf("want a refusal by the memory budget, got %v", got)
	}
}

func TestAPostPaysForTheWaitsThatTakeItIn(t *testing.T) {
	t.Parallel()
	c := newCrowdOfWaits(t, MaxLevel, 100)
	inSmallSteps(c.fsm) // so that all posts come before their follow-ups
	refusal := c.post(256)
	if wantOverMemoryBudget(t, refusal); !strings.Contains(refusal.Message, "jobs wait for a pattern") {
		t.Error(refusal.Message)
	}
	for c.items < 200 && c.post(1).Outcome == boardpb.Outcome_OUTCOME_OK {
	}
	wantOverMemoryBudget(t, c.post(1))
	everyBoardReplays(t, c.fsm.View())
	c.fsm = c.restored()
	if c.finishFollowUps(); c.fsm.View().MemoryUsed() > crowdBudget || c.items < 30 {
		t.Fatalf("%d items count for %d bytes", c.items, c.fsm.View().MemoryUsed())
	}

	// What the board has accepted also finishes, even if other work has taken most of the reserve.
	c.must("op cluster_set {memory_budget_bytes: %d}", crowdBudget*5/6)
	for i := range c.items {
		c.finishItem(fmt.Sprint("claims/pre-", i))
		c.finishFollowUps()
	}
	for job := range c.jobs {
		c.wantWholeAnswer(job, boardpb.Awaited_STATUS_DONE, "")
	}
}

func TestATriggerPaysForTheWaitsThatTakeItsItemIn(t *testing.T) {
	t.Parallel()
	c := newCrowdOfWaits(t, MaxLevel, 100)
	for i := range 200 {
		c.must("append facts/a %d", i)
	}
	c.must(`op trigger_add {name: "t" on: "facts/*" post: "claims/pre-t-" existing: true}`)
	c.finishFollowUps()
	if used := c.fsm.View().MemoryUsed(); used > crowdBudget || used < crowdBudget*9/10 {
		t.Errorf("the cluster counts %d bytes", used)
	}
}

func TestAWaitThatResumesNeedsRoom(t *testing.T) {
	t.Parallel()
	c := newCrowdOfWaits(t, MaxLevel, 100)
	c.steer("cancel_items", "claims/job-*", "")
	c.post(200)
	c.steer("retry_items", "claims/job-*", "")
	var got *boardpb.Result
	for job := range c.jobs {
		got = c.wait(job)
	}
	wantOverMemoryBudget(t, got)
}

// Nothing can refuse a cancel, and each wait keeps its reason. The waits of level 6 have not even paid for results.
func TestAWaitWithoutRoomForAnEndingAsksAgain(t *testing.T) {
	t.Parallel()
	for _, level := range []uint32{state.Level6, MaxLevel} {
		c := newCrowdOfWaits(t, level, 100)
		for c.fsm.View().MemoryUsed() < crowdBudget*19/20 {
			c.post(1)
			c.finishFollowUps()
		}
		c.do(levelOf(MaxLevel))
		reason := strings.Repeat("x", 480)
		c.must("op cluster_set {memory_budget_bytes: %d}", crowdBudget*9/10)
		c.steer("cancel_items", "claims/pre-*", fmt.Sprintf("reason: %q", reason))
		everyBoardReplays(t, c.fsm.View())
		if w := c.board().JobWait("claims/job-99", "all"); w.State != boardpb.JobWait_STATE_UNSPECIFIED {
			t.Fatalf("the wait was not interrupted: %v", w)
		}
		wantOverMemoryBudget(t, c.wait(99))

		c.must("op cluster_set {memory_budget_bytes: %d}", 4*crowdBudget)
		for job := range c.jobs {
			c.settle()
			grant := c.must("claim claims/job-%d", job)
			c.must(`op wait_for {key: %q generation: %d name: "all" items: "claims/pre-*"}`, grant.Key, grant.Generation)
			c.settle()
			c.wantWholeAnswer(job, boardpb.Awaited_STATUS_CANCELLED, reason)
		}
	}
}

func TestItemsThatTriggersOweStayWithinTheReserve(t *testing.T) {
	t.Parallel()
	c := &crowdOfWaits{queueRig: newRoomyQueue(t)}
	c.must("op cluster_set {memory_budget_bytes: %d}", crowdBudget)
	c.must("enqueue claims/other 1")
	for i := range 50 {
		c.must(`op trigger_add {name: "t%d" on: "claims/pre-*" post: "claims/next%d-" event: TRIGGER_EVENT_DONE}`, i, i)
	}
	for c.post(10).Outcome == boardpb.Outcome_OUTCOME_OK {
	}
	got := c.must("claim claims/pre-0")
	for i := 0; i < c.items && got.Outcome == boardpb.Outcome_OUTCOME_OK; i++ {
		c.finishFollowUps()
		got = c.send("complete claims/pre-%d gen=%d result=7", i, c.must("claim claims/pre-%d", i).Generation)
	}
	wantOverMemoryBudget(t, got)
	c.finishItem("claims/other") // the stages that make room go on
}

func TestAFailingBacklogUnderATriggerStaysWithinTheReserve(t *testing.T) {
	t.Parallel()
	c := &crowdOfWaits{queueRig: newRoomyQueue(t)}
	c.must("op cluster_set {memory_budget_bytes: %d}", crowdBudget)
	c.must("enqueue claims/other 1")
	c.must(`op trigger_add {name: "alert" on: "claims/pre-*" post: "claims/alert-" event: TRIGGER_EVENT_PARKED}`)
	for c.send("enqueue claims/pre-%d text(20000)", c.items).Outcome == boardpb.Outcome_OUTCOME_OK {
		c.items++
	}
	got := c.must("claim_next claims/pre-*")
	for got.Outcome == boardpb.Outcome_OUTCOME_OK {
		c.must("fail %s gen=%d park", got.Key, got.Generation)
		c.finishFollowUps()
		got = c.send("claim_next claims/pre-*")
	}
	wantOverMemoryBudget(t, got)
	wantOverMemoryBudget(t, c.send("claim %s", got.Key))
	c.finishItem("claims/other")
	c.must("purge claims/pre-* parked")
	c.settle()
	c.must("claim_next claims/pre-*")
}

// BenchmarkWaitsForOnePattern posts and finishes items for which 100 jobs wait.
func BenchmarkWaitsForOnePattern(b *testing.B) {
	r := newRoomyQueue(b)
	r.must("enqueue claims/pre-first 1")
	for i := range 100 {
		r.must("enqueue claims/job-%d 1", i)
		r.must("claim claims/job-%d", i)
		r.must(`op wait_for {key: "claims/job-%d" generation: 1 name: "all" items: "claims/pre-*"}`, i)
	}
	for i := 0; b.Loop(); i++ {
		r.must("enqueue claims/pre-%d 1", i)
		r.finishItem(fmt.Sprint("claims/pre-", i))
	}
}
