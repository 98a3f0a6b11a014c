package fsm

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var waitWalks = flag.Uint64("wait-walks", 6, "seeds of the random model of waiting jobs")

const roomyForWalk = 1 << 30 // a memory budget

// waitWalk lets jobs post children and wait, on a small board with retention, a short history, rules, triggers,
// a schedule, files, prerequisites and an operator who interferes. suspend_oracle_test.go says what must hold.
type waitWalk struct {
	*queueRig
	dice    *rand.Rand
	loops   map[string]string // by principal
	counter int
	inSteps bool // a log entry takes only about two records
	seen    map[string]int

	clock     scheduleRig
	scheduled []string // the keys that the schedule has posted

	jobs    map[string]*modelJob
	results map[string][]string // by key: each result that has stood since the board was last settled
	marked  map[string]uint64   // by key: the place in the order of posting of the last child
	parents map[string]string   // by key: the last job that has posted it as a child
	asked   map[string]string   // by key: the first assignee of the item
}

func TestJobsWaitRightlyUnderRandomOperations(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, *waitWalks) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { walkWaits(t, seed, seen) })
	}
	for _, what := range []string{"suspended", "over", "circle", "fenced", "replaced result", "reopened", "STATUS_DONE", "STATUS_PARKED",
		"STATUS_CANCELLED", "STATUS_MISSING", "STATUS_REMOVED", "STATUS_UNSPECIFIED", "STATUS_WRONG_PERSON", "KIND_AWAITED", "KIND_GATHER", "KIND_JOB_WAITS",
		"scheduled", "file", "redone", "KIND_REWIND", "superseded_child", boardpb.FieldMemoryBudget} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
	t.Log(seen)
}

func walkWaits(t *testing.T, seed uint64, seen map[string]int) {
	w := &waitWalk{queueRig: newQueueRig(t), dice: rand.New(rand.NewPCG(seed, 85)), inSteps: seed%2 == 1, seen: seen,
		loops: map[string]string{}, jobs: map[string]*modelJob{}, results: map[string][]string{}, asked: map[string]string{},
		marked: map[string]uint64{}, parents: map[string]string{}}
	w.do(levelOf(MaxLevel))
	w.addBallast()
	w.must("board.set default claims/* leased ; notes/* leased")
	for _, who := range []string{"w1", "ann"} {
		w.loops[who] = w.do(on(who, "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: 24 * 3600_000}}})).Loop
	}
	w.must(`op trigger_add {name: "log" on: "claims/a1" post: "notes/" event: TRIGGER_EVENT_DONE}`)
	w.must(`op trigger_add {name: "stall" on: "claims/*" post: "notes/s-" event: TRIGGER_EVENT_STALLED stalled_for_ms: 20000}`)
	w.must(`op trigger_add {name: "ask" on: "*" post: "notes/q-" event: TRIGGER_EVENT_QUESTION}`)
	w.must(`op queue_set {pattern: "claims/*" max_running: 6 fair: true budgets {name: "usd" limit: 100}}`)
	w.must(`op trigger_add {name: "often" post: "claims/b-" schedule {every_ms: 3000}}`)
	w.must("op cluster_set {attachment_grace_ms: 1000}")
	w.changeSettings()
	w.clock.queueRig = w.queueRig
	w.paced(w.fsm)
	for step := range 1000 {
		if step%100 == 99 || w.board().Unsettled() && (step%15 == 0 || w.hasNewKindOfFollowUp()) {
			w.copyBoard()
		}
		if step%400 == 150 {
			w.crowdIn()
		}
		w.step()
	}
}

func (w *waitWalk) paced(f *FSM) *FSM {
	if w.inSteps {
		return inSmallSteps(f)
	}
	return f
}

func (w *waitWalk) hasNewKindOfFollowUp() (isNew bool) {
	_ = w.board().Export(func(r *boardpb.SnapshotRecord) error {
		isNew = isNew || w.seen[r.GetFollowUp().GetKind().String()] == 0
		return nil
	})
	return isNew
}

// copyBoard checks a snapshot and a fork.
func (w *waitWalk) copyBoard() {
	w.twin = w.paced(w.restored())
	if w.twin.View().MemoryUsed() != w.fsm.View().MemoryUsed() {
		w.t.Fatal("a snapshot counts other memory")
	}
	_ = w.board().Export(func(r *boardpb.SnapshotRecord) error { w.seen[r.GetFollowUp().GetKind().String()]++; return nil })
	w.send("w1", "board.fork default copy at=%d", max(w.board().Rev(), 6)-w.dice.Uint64N(6))
	everyBoardReplays(w.t, w.fsm.View())
	w.send("w1", "board.delete copy")
}

func (w *waitWalk) oneOf(options ...string) string { return options[w.dice.IntN(len(options))] }

func (w *waitWalk) key(statuses ...string) (key string) {
	for range 20 {
		key = fmt.Sprintf("claims/%c%d", 'a'+w.dice.IntN(4), w.dice.IntN(4))
		if len(w.scheduled) > 0 && w.dice.IntN(12) == 0 {
			key = w.scheduled[len(w.scheduled)-1]
		}
		if slices.Contains(statuses, w.board().Lease(key).Status().Word()) {
			break
		}
	}
	return key
}

func (w *waitWalk) pattern() string {
	return w.oneOf("claims/a*", "claims/b*", "claims/c*", "claims/*1")
}

func (w *waitWalk) value() int {
	w.counter++
	return w.counter
}

func (w *waitWalk) send(who, format string, args ...any) *boardpb.Result {
	return w.sendCommand(who, w.command(format, args...))
}

func (w *waitWalk) sendCommand(who string, c *boardpb.Command) *boardpb.Result {
	if !isCluster(c) && c.GetScheduleDue() == nil {
		c.TakesAttachments = true
		c.Board, c.Loop, c.Actor = "default", w.loops[who], everyRole()
		c.Actor.Principal, c.IdempotencyKey = who, fmt.Sprint("k", w.value())
	}
	before := w.board()
	got := w.applyToBoth(c)
	if *showWalks {
		w.t.Log(w.now, who, c.Op, "→", got.Outcome, got.Code, got.Field, got.Key, w.board().Unsettled())
	}
	if got.Code == boardpb.Code_CODE_INTERNAL {
		w.t.Fatalf("%v: %v", c, got)
	}
	w.check(before, c, got)
	w.checkRoom(before, c)
	return got
}

func (w *waitWalk) changeSettings() {
	w.send("w1", "board.set default max_board=%s history=2 claims/* leased attempts:3 keep:%d ; notes/* leased ; results/*/** owned",
		w.oneOf("60000", "9000000", "9000000"), 1+w.dice.IntN(3))
	// The memory budget is roomy, almost used up, or used up together with most of its reserve.
	used := w.fsm.View().MemoryUsed()
	budgets := []uint64{roomyForWalk, roomyForWalk, roomyForWalk, used + 20_000, (used - machineOf(w.fsm).state.ExemptMemory() + 5000) * 4 / 5}
	w.send("w1", "op cluster_set {memory_budget_bytes: %d}", budgets[w.dice.IntN(len(budgets))])
}

// crowdIn starts some jobs afresh that all wait for one pattern, so that one change of an item needs many records. It then
// changes such items with little room left.
func (w *waitWalk) crowdIn() {
	const crowd = 8
	pattern := w.oneOf("claims/c", "claims/d")
	w.send("w1", "op cluster_set {memory_budget_bytes: %d}", roomyForWalk)
	w.send("w1", `op enqueue {items {key: "notes/gate" value: "1"} skip_existing: true}`) // it keeps the waits from ending
	for i := range crowd {
		key := fmt.Sprint("notes/crowd", i)
		w.send("w1", `op enqueue {items {key: %q value: "1"} skip_existing: true}`, key)
		w.sendWhenSettled(`op wait_for {key: %q generation: %d name: "x" items: [%q, "notes/gate"]}`,
			key, w.sendWhenSettled("claim %s 9s", key).Generation, pattern+"*")
	}
	used := w.fsm.View().MemoryUsed()
	w.send("w1", "op cluster_set {memory_budget_bytes: %d}", (used-machineOf(w.fsm).state.ExemptMemory()+w.dice.Uint64N(6000))*4/5)
	w.sendWhenSettled(`op cancel_items {items {pattern: %q} reason: %q}`, pattern+"*", strings.Repeat("x", 490))
	w.sendWhenSettled("op cluster_set {memory_budget_bytes: %d}", roomyForWalk)
	w.sendWhenSettled(`op cancel_items {items {pattern: "notes/crowd*" statuses: [ITEM_STATUS_READY, ITEM_STATUS_BLOCKED, ITEM_STATUS_HELD]}}`)
	for i := range crowd {
		w.sendWhenSettled("delete notes/crowd%d", i)
	}
}

func (w *waitWalk) sendWhenSettled(format string, args ...any) *boardpb.Result {
	for w.board().Unsettled() {
		w.sendCommand("", tickCommand())
	}
	return w.send("w1", format, args...)
}

// addBallast fills another board, so that a memory budget can be tight although it has a lower limit.
func (w *waitWalk) addBallast() {
	w.must("board.create ballast facts/* append")
	for range 6 {
		c := w.command("append facts/a text(250000)")
		c.Board, c.Loop = "ballast", ""
		w.do(c)
	}
}

func (w *waitWalk) step() {
	who := w.oneOf("w1", "w1", "ann")
	switch n := w.dice.IntN(20); {
	case w.board().Unsettled() && w.dice.IntN(3) > 0:
		w.sendCommand("", tickCommand())
	case n < 2:
		w.send(who, "op enqueue {%s}", w.newItem())
	case n < 5:
		w.claim()
	case n < 6:
		w.send(who, "claim_next claims/* 9s wait=2s")
	case n < 16:
		w.work()
	case n < 19:
		w.interfere()
	default:
		w.now += 1000
		w.sendCommand("", tickCommand())
		w.postWhatIsDue()
	}
}

// postWhatIsDue sends each command twice, as two leaders might.
func (w *waitWalk) postWhatIsDue() {
	for _, c := range slices.Repeat(w.clock.due(), 2) {
		got := w.sendCommand("", c)
		if got.Outcome != boardpb.Outcome_OUTCOME_OK || got.Key == "" {
			continue
		}
		if slices.Contains(w.scheduled, got.Key) {
			w.t.Fatalf("%s was posted twice", got.Key)
		}
		w.seen["scheduled"]++
		w.scheduled = append(w.scheduled, got.Key)
	}
}

func (w *waitWalk) newItem() string { return w.itemUnder(w.key("unposted")) }

func (w *waitWalk) itemUnder(key string) string {
	other := w.key("held", "blocked")
	option := w.oneOf("", "", "", "", `assignee: "ann"`, `assignee: "ann"`, fmt.Sprintf("needs: %q", other), fmt.Sprintf("after: %q", other))
	return fmt.Sprintf(`items {key: %q value: "%d" %s}`, key, w.value(), option)
}

// claim posts an item if it finds none that is ready.
func (w *waitWalk) claim() {
	if l := w.board().Lease(w.key("ready")); l.Status().Word() == "ready" {
		w.send(cmp.Or(l.Assignee, "w1"), "claim %s 9s", l.Key)
	} else {
		w.send("w1", "op enqueue {%s}", w.newItem())
	}
}

// work is what the job of an item does.
func (w *waitWalk) work() {
	l := w.board().Lease(w.key("held"))
	if l.Status().Word() != "held" {
		w.claim()
		return
	}
	lease := fmt.Sprintf("key: %q generation: %d", l.Key, l.Generation)
	if w.postEarlierChildren(l, lease) {
		return
	}
	switch n := w.dice.IntN(18); {
	case n < 6:
		w.wait(l, l.Generation)
	case n < 7:
		w.wait(l, l.Generation-1)
	case n < 9:
		item := strings.Replace(w.newItem(), "assignee:", w.oneOf("assignee:", "question: true assignee:"), 1)
		w.send(l.Owner, "op enqueue {%s children: true fence {%s}}", item, lease)
		if w.dice.IntN(3) == 0 {
			w.runAgain(l)
		}
	case n < 12:
		c := w.command("complete %s gen=%d result=%d "+w.oneOf("", "to=results/"+l.Owner+"/all"), l.Key, l.Generation, w.value())
		// The oracle does not see the entries of an upload, which would carry on a follow-up.
		if !w.board().Unsettled() && state.BudgetOf(w.fsm.View().Cluster()).Bytes == roomyForWalk {
			c.GetComplete().Attachments = []*boardpb.Attachment{w.storeFile(w.value())}
		}
		w.sendCommand(l.Owner, c)
	case n < 15:
		w.send(l.Owner, `op work_batch {steps {complete {%s result: "%d"}} steps {claim_next {pattern: "claims/*" duration_ms: 9000}}}`, lease, w.value())
	case n < 17:
		w.send(l.Owner, "op fail {%s %s}", lease, w.oneOf("park: true", `park: true failed_wait: "x"`, "retry_after_ms: 2000"))
	default:
		w.send(l.Owner, `op store_steps {%s steps {name: "s" value: "1"}}`, lease)
	}
}

// runAgain lets a job fail after a post. Its next run posts one more child, and waits for all.
func (w *waitWalk) runAgain(l *boardpb.Lease) {
	w.send(l.Owner, "op release {key: %q generation: %d}", l.Key, l.Generation)
	grant := w.send(l.Owner, "claim %s 9s", l.Key)
	if grant.Outcome != boardpb.Outcome_OUTCOME_OK {
		return
	}
	lease := fmt.Sprintf("key: %q generation: %d", l.Key, grant.Generation)
	w.postEarlierChildren(l, lease)
	w.send(l.Owner, "op enqueue {%s children: true fence {%s}}", w.newItem(), lease)
	w.seen[w.send(l.Owner, `op wait_for {%s name: "all" items: "claims/*"}`, lease).Field]++
}

// postEarlierChildren may come to a post that an earlier run of a job has made, before or after a fresh start.
func (w *waitWalk) postEarlierChildren(l *boardpb.Lease, lease string) (posted bool) {
	var keys []string
	for _, key := range slices.Sorted(maps.Keys(w.parents)) {
		if w.parents[key] == l.Key && w.dice.IntN(3) == 0 {
			keys = append(keys, key)
		}
	}
	var items string
	for _, key := range keys {
		if slices.Contains(w.job(l.Key).children, key) {
			w.send(l.Owner, "op repeat_children {%s items: %q}", lease, key)
			return true
		}
		items += w.itemUnder(key) + " "
	}
	if items != "" {
		w.send(l.Owner, "op enqueue {%s children: true fence {%s}}", items, lease)
	}
	return items != ""
}

func (w *waitWalk) wait(l *boardpb.Lease, generation uint64) {
	o := &boardpb.WaitFor{Key: l.Key, Generation: generation, Name: w.oneOf("x", "y"), Partial: w.dice.IntN(3) == 0, Sleep: w.dice.IntN(8) == 0}
	if o.Sleep || w.dice.IntN(4) == 0 {
		o.TimeoutMs = new(w.dice.Int64N(3) * 1000)
	}
	for i := 0; !o.Sleep && i <= w.dice.IntN(3); i++ {
		o.Items = append(o.Items, w.oneOf(w.pattern(), w.key("ready", "held"), "claims/a0", w.key("ready", "done", "blocked")))
	}
	o.Items = slices.Compact(slices.Sorted(slices.Values(o.Items)))
	o.Items = slices.DeleteFunc(o.Items, func(key string) bool { return key == l.Key })
	if earlier := w.job(l.Key).waits[o.Name]; earlier != nil {
		o.Items, o.Sleep, o.TimeoutMs = earlier.op.Items, earlier.op.Sleep, earlier.op.TimeoutMs
	}
	got := w.sendCommand(l.Owner, &boardpb.Command{Op: &boardpb.Command_WaitFor{WaitFor: o}})
	w.seen[got.Field]++
	now := w.board().Lease(l.Key)
	if generation != l.Generation {
		if w.seen["fenced"]++; got.Outcome == boardpb.Outcome_OUTCOME_OK || now.GetWait() != "" {
			w.t.Fatalf("a fenced worker has suspended %v", now)
		}
	}
	if got.Field == leaseinfo.FieldSuspended && now.Generation == l.Generation && now.Attempts != l.Attempts-1 {
		w.t.Fatalf("a wait has used an attempt: %v", now)
	}
}

// answerForAnother lets w1 finish an item for which a job awaits somebody else.
func (w *waitWalk) answerForAnother() {
	w.board().Asked("", func(a *boardpb.Awaited) bool {
		w.send("w1", `op edit_items {items {pattern: %q} assignee: ""}`, a.Item)
		w.send("w1", "complete %s gen=%d result=%d", a.Item, max(1, w.send("w1", "claim %s 9s", a.Item).Generation), w.value())
		return false
	})
}

// interfere is what an operator or the cluster does.
func (w *waitWalk) interfere() {
	const ended = "statuses: [ITEM_STATUS_DONE, ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED]"
	switch n := w.dice.IntN(21); n {
	case 0, 1:
		w.send("w1", `op cancel_items {items {pattern: %q} reason: %q}`, w.oneOf(w.pattern(), w.key("blocked"), w.key("ready")), w.oneOf("", strings.Repeat("x", 450)))
	case 2:
		w.send("w1", `op retry_items {items {pattern: %q} forget_steps: true}`, w.key("blocked", "delayed"))
	case 3:
		w.send("w1", `op edit_items {items {pattern: %q} %s}`, w.key("blocked", "done"), w.oneOf(`value: "0"`, "priority: 1", "delay_ms: 0", "delay_ms: 2000"))
	case 4:
		w.answerForAnother()
	case 5, 6:
		w.send("w1", `op edit_items {items {pattern: %q} assignee: ""}`, w.pattern())
	case 7:
		w.send("w1", `op edit_items {items {pattern: %q} needs {keys: %q}}`, w.key("ready"), w.key("blocked"))
	case 8:
		w.send("w1", "delete %s", w.key(w.oneOf("ready", "blocked", "done")))
	case 9, 10:
		w.send("w1", "purge %s %s", w.oneOf("claims/*", "results/**"), w.oneOf("done", "parked"))
	case 11:
		w.send("w1", "board.compact default %d", w.board().Rev())
	case 12, 15:
		w.changeSettings()
	case 13:
		w.sendCommand("", &boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "n1"}}})
	case 14:
		w.send("w1", `op retry_items {items {pattern: %q %s} dependents: true}`, w.oneOf(w.pattern(), w.key("done")), ended)
	default:
		w.send("w1", `op retry_items {items {pattern: %q %s}}`, w.oneOf(w.pattern(), w.key("parked", "cancelled"), w.key("done")), ended)
	}
}

func postedItems(b *state.Board) map[string]*boardpb.Lease {
	items := map[string]*boardpb.Lease{}
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		if l.Posted {
			items[key] = l
		}
		return true
	})
	return items
}
