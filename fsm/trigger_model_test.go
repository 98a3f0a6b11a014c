//go:build medium || long

package fsm

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var triggerWalks = flag.Uint64("trigger-walks", 9, "seeds of the random model of triggers")

// triggerWalk sends random operations to a board with triggers, and holds the board to a triggerOracle after each.
type triggerWalk struct {
	triggerOracle
	dice    *rand.Rand
	limit   int               // the budget of a log entry; 0 is the real one
	loops   map[string]string // by worker
	counter int               // makes names, values and idempotency keys unique
	full    bool
}

func TestTriggersPostWhatANaiveModelOwes(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, *triggerWalks) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &triggerWalk{triggerOracle: triggerOracle{queueRig: newRoomyQueue(t), items: map[string]*modelItem{}, seen: seen},
				dice: rand.New(rand.NewPCG(seed, 4)), limit: []int{0, limits.ChangeWork, 8 * limits.ChangeWork}[seed%3]}
			w.walk()
		})
	}
	for _, what := range []string{"write", "done", "parked", "invalidated", "question",
		"existing write", "existing done", "existing parked", "existing invalidated", "existing question",
		"ENDED_BY_FAILED", "ENDED_BY_RELEASED", "ENDED_BY_EXPIRED", "ENDED_BY_TIME_LIMIT", "ENDED_BY_LOOP_CLOSED",
		"posted as held", "posted as parked", "depth 3", "deferred", "match during existing", "restored while owing",
		"refused for its item", "posted after a purge", "fork", "txn", "work_batch", "edit_items", "trigger_remove"} {
		if seen[what] == 0 {
			t.Errorf("no walk met the case %q", what)
		}
	}
}

// The board takes the later steps by itself, so no answer tells the model of their writes.
func TestEachStepOfAnEditFiresForItsNewInputs(t *testing.T) {
	r := newRoomyQueue(t)
	r.postMany(9, &boardpb.Item{Key: "claims/job-%d"})
	r.must(`op trigger_add {name: "edited" on: "claims/job-*" post: "claims/check-"}`)
	inSmallSteps(r.fsm)
	r.must(`op edit_items {items {pattern: "claims/job-*"} value: "2"}`)
	if r.settle(); r.board().Counts()[0].Ready != 18 {
		t.Errorf("nine edits left %v", r.board().Counts()[0])
	}
}

// The model's results are so small that the reserve has room for their items too.
func TestAResultIsTakenEvenIfTheReserveHasNoRoomForItsItem(t *testing.T) {
	const size = 65536
	r := newRoomyQueue(t)
	r.must("board.set default max_board=%d claims/* leased ; facts/** append", size)
	r.must("enqueue claims/job 1")
	r.must(`op trigger_add {name: "check" on: "claims/job" post: "claims/check-"}`)
	r.fill()
	r.must("complete claims/job gen=%d result=%s", r.must("claim claims/job").Generation, jsonOf("", size/state.ResultsReserve*3/4))
	r.must("board.set default max_board=%d claims/* leased ; facts/** append", 2*size)
	r.apply(tickCommand())
	r.must("claim_next claims/check-*")
}

func (w *triggerWalk) walk() {
	w.now += 60_000 // past the grace of the election
	w.loops, w.loop = map[string]string{"w1": w.loop, "w2": w.open("w2", "n")}, ""
	w.setCap(1 << 30)
	w.restore()
	w.add(&modelTrigger{name: "alarm", on: "*/*", event: "parked", maxDepth: 2}, false)
	w.steps(200)
	w.fork()
	w.whileFull()
	w.steps(60)
	w.drain()
}

func (w *triggerWalk) oneOf(options ...string) string { return options[w.dice.IntN(len(options))] }

func (w *triggerWalk) next() int {
	w.counter++
	return w.counter
}

// by makes a command outside any loop.
func (w *triggerWalk) by(who, format string, args ...any) *boardpb.Command {
	c := w.command(format, args...)
	c.Actor.Principal, c.IdempotencyKey = who, fmt.Sprint("k", w.next())
	return c
}

func (w *triggerWalk) inLoop(who, format string, args ...any) *boardpb.Command {
	c := w.by(who, format, args...)
	c.Loop = w.loops[who]
	return c
}

// send applies a command whose writes should have a depth, and checks the items.
func (w *triggerWalk) send(c *boardpb.Command, depth int) *boardpb.Result {
	got, owedBefore := w.apply(c), len(w.owed)
	if *showWalks {
		w.t.Logf("%v\n\t%v", c, got)
	}
	if got.Code == boardpb.Code_CODE_BAD_REQUEST {
		w.t.Fatalf("%v: %v", c, got)
	}
	if got.Outcome == boardpb.Outcome_OUTCOME_OK && !got.Replayed {
		w.seen[string(armOf(c).Name())]++
		w.follow(c.ProtoReflect().Get(armOf(c)).Message().Interface(), got, c.Actor.Principal, depth)
	}
	w.followEndings()
	for _, fresh := range w.owed[min(owedBefore, len(w.owed)):] {
		if slices.ContainsFunc(w.owed[:owedBefore], func(old owedItem) bool { return old.existing && old.trigger == fresh.trigger }) {
			w.seen["match during existing"]++
		}
	}
	switch w.collect(); {
	case w.full:
	case w.limit == 0 || !w.board().Unsettled():
		w.wantNothingOwed()
	case slices.ContainsFunc(w.owed, func(item owedItem) bool { return !item.existing }):
		w.seen["deferred"]++
	}
	return got
}

// drain sends the ticks that a leader would send at once.
func (w *triggerWalk) drain() {
	for ticks := 0; w.fsm.View().Overdue(); ticks++ {
		if w.send(tickCommand(), 0); ticks == 10_000 {
			w.t.Fatal("the board does not settle")
		}
	}
}

func (w *triggerWalk) steps(n int) {
	for range n {
		switch n := w.dice.IntN(40); {
		case n < 11:
			w.write()
		case n < 20:
			w.claim()
		case n < 30:
			w.endAttempt()
		case n < 33:
			w.changeTriggers()
		case n < 36:
			w.steer()
		case n < 39:
			w.now += 1000
			w.send(tickCommand(), 0)
		default:
			w.restore()
		}
		if w.dice.IntN(4) == 0 {
			w.drain()
		}
	}
}

// itemsThatAre lists the leases of the items with a status, by key.
func (w *triggerWalk) itemsThatAre(status string) (leases []*boardpb.Lease) {
	for _, key := range slices.Sorted(maps.Keys(w.items)) {
		if l := w.board().Lease(key); l.Status().Word() == status {
			leases = append(leases, l)
		}
	}
	return leases
}

func (w *triggerWalk) itemThatIs(status string) *boardpb.Lease {
	if leases := w.itemsThatAre(status); len(leases) > 0 {
		return leases[w.dice.IntN(len(leases))]
	}
	return nil
}

func (w *triggerWalk) heldBy(who string) []*boardpb.Lease {
	return slices.DeleteFunc(w.itemsThatAre("held"), func(l *boardpb.Lease) bool { return l.Owner != who })
}

// write sends something that ends no attempt: by itself, under an item that it names, or from a loop that holds items.
func (w *triggerWalk) write() {
	line := w.oneOf("append facts/a N", "append facts/ab N", "set results/ME/plan N if=*", "set plan N",
		"enqueue claims/job-N N", "enqueue claims/job-N N",
		"txn append facts/a N ; set results/ME/plan N if=* ; append facts/a -N", "txn append facts/a N ; set plan N if=999",
		fmt.Sprintf("invalidate facts/a@%d", 1+w.dice.IntN(6)), `op post {content: "@human N?" no_parent: true}`,
		w.oneOf(`op post {content: "human N" no_parent: true}`, `op post {content: "@human N?" no_parent: true person: true}`))
	who, depth := w.oneOf("w1", "w2"), 0
	c := w.by(who, "%s", strings.NewReplacer("ME", who, "N", fmt.Sprint(w.next())).Replace(line))
	if held := w.heldBy(who); len(held) > 0 && w.dice.IntN(4) > 0 {
		c.UnderItem, depth = held[0].Key, w.items[held[0].Key].depth
		if w.dice.IntN(2) == 0 {
			c.UnderItem, c.Loop = "", w.loops[who]
			for _, l := range held {
				depth = min(depth, w.items[l.Key].depth)
			}
		}
	}
	if w.send(c, depth).Outcome == boardpb.Outcome_OUTCOME_OK && w.dice.IntN(5) == 0 {
		w.send(c, depth) // a retry must fire nothing
	}
}

func (w *triggerWalk) claim() {
	pattern := w.oneOf("claims/*", "fired/*", "fired/"+w.triggers[w.dice.IntN(len(w.triggers))].name+"-*")
	w.send(w.inLoop(w.oneOf("w1", "w2"), "op claim_next {pattern: %q %s %s %s}", pattern, w.oneOf("", "wait_ms: 3000"), w.oneOf("", "max_attempts: 1"),
		w.oneOf("duration_ms: 1000", "duration_ms: 9000", "duration_ms: 9000 time_limit_ms: 1000")), 0)
}

func (w *triggerWalk) endAttempt() {
	l := w.itemThatIs("held")
	if l == nil {
		return
	}
	line := w.oneOf("complete IT", "complete IT result=N", "complete IT result=N to=results/"+l.Owner+"/N", "fail IT", "fail IT park", "release IT",
		"txn append facts/a N ; complete IT result=N", "txn complete IT result=N ; set plan N if=999", "txn fail IT park",
		"force_release "+l.Key, "loop.close", "batch")
	if line == "batch" {
		line = "op work_batch {"
		for _, held := range w.heldBy(l.Owner) {
			line += fmt.Sprintf("steps {%s key: %q generation: %d}} ", w.oneOf(`complete {result: "N"`, "fail {park: true", "release {",
				`complete {next {pattern: "fired/*"}`), held.Key, held.Generation)
		}
		line += `steps {claim_next {pattern: "fired/*"}}}`
	}
	line = strings.NewReplacer("IT", fmt.Sprintf("%s gen=%d", l.Key, l.Generation), "N", fmt.Sprint(w.next())).Replace(line)
	got := w.send(w.inLoop(l.Owner, "%s", line), w.items[l.Key].depth)
	if got.Code != boardpb.Code_CODE_UNSPECIFIED {
		w.t.Fatalf("even a full board must take an ending, and %q was answered %v", line, got)
	}
	if line == "loop.close" {
		w.loops[l.Owner] = w.send(w.by(l.Owner, "loop.open n%d ttl=10m", w.next()), 0).Loop
	}
}

func (w *triggerWalk) add(t *modelTrigger, existing bool) {
	c := w.by("lead", `op trigger_add {name: %q on: %q post: "fired/%[1]s-" event: TRIGGER_EVENT_%[3]s max_depth: %d existing: %t}`,
		t.name, t.on, strings.ToUpper(t.event), t.maxDepth, existing)
	if got := w.send(c, 0); got.Outcome != boardpb.Outcome_OUTCOME_OK {
		w.t.Fatalf("%v: %v", c, got)
	}
}

func (w *triggerWalk) changeTriggers() {
	switch {
	case len(w.triggers) > 5: // the first one stays, so that every parking is checked
		w.send(w.by("lead", "op trigger_remove {name: %q}", w.triggers[1+w.dice.IntN(5)].name), 0)
	case w.dice.IntN(5) == 0:
		w.add(w.triggers[w.dice.IntN(len(w.triggers))], true)
	default:
		event, on, _ := strings.Cut(w.oneOf("write facts/*", "write facts/a", "write results/*/plan", "write */*", "write results/w1/*", "done claims/*",
			"done */*", "parked */*", "invalidated facts/*", w.oneOf("question *", "question w1")), " ")
		w.add(&modelTrigger{name: fmt.Sprint("t", w.next()), on: on, event: event, maxDepth: 1 + w.dice.IntN(3)}, w.dice.IntN(3) > 0)
	}
}

func (w *triggerWalk) steer() {
	status, line, _ := strings.Cut(w.oneOf("parked unpark KEY", "done reopen KEY", "done purge KEY done", "parked purge KEY parked",
		`held op cancel_items {items {pattern: "KEY"}}`, `parked op edit_items {items {pattern: "KEY"} priority: 9}`), " ")
	if l := w.itemThatIs(status); l != nil {
		w.send(w.by("lead", "%s", strings.ReplaceAll(line, "KEY", l.Key)), 0)
	}
}

// restore goes on from a snapshot. The machine that wrote it must keep agreeing.
func (w *triggerWalk) restore() {
	if len(w.owed) > 0 {
		w.seen["restored while owing"]++
	}
	w.fsm, w.twin = w.restored(), w.fsm
	machineOf(w.fsm).state.Budget().Limit, machineOf(w.twin).state.Budget().Limit = w.limit, w.limit
}

func (w *triggerWalk) fork() {
	w.drain()
	for w.run("board.fork default copy"); machineOf(w.fsm).state.Job() != nil; { // a large board is forked by a job
		tick := tickCommand()
		tick.GetTick().FinishJob = w.fsm.View().PreparedJob()
		w.send(tick, 0)
	}
	if w.fsm.View().Board("copy") == nil {
		w.t.Fatal("the fork made no board")
	}
	w.send(tickCommand(), 0)
	w.drain()
	w.fsm.View().Board("copy").Keys("", func(key string, _ *state.Key) bool {
		if w.board().Key(key) == nil {
			w.t.Fatalf("the fork posted %s", key)
		}
		return true
	})
	everyBoardReplays(w.t, w.fsm.View())
	w.must("board.delete copy")
	w.seen["fork"]++
}

func (w *triggerWalk) setCap(bytes uint64) {
	w.drain()
	w.must("board.set default max_board=%d claims/* leased attempts:2 ; fired/* leased attempts:2 ; ballast leased max:250000 ; facts/* append ; "+
		"plan shared ; results/*/** owned ; spare append ; probe append", bytes)
}

// whileFull walks on a board that one large item fills, and then purges that item.
func (w *triggerWalk) whileFull() {
	w.add(&modelTrigger{name: "results", on: "*/*", event: "write", maxDepth: 2}, false) // their writes must not be refused
	w.add(&modelTrigger{name: "probe", on: "probe", event: "write", maxDepth: 1}, false)
	w.drain()
	w.must(`enqueue ballast "%s"`, strings.Repeat("x", 200_000))
	w.must(`op cancel_items {items {pattern: "ballast"}}`)
	w.setCap(w.board().Head().LiveBytes + 30_000)
	w.full = true
	w.probeRoom()
	w.steps(60)
	w.drain()
	w.seen["posted after a purge"] += len(w.owed)
	w.send(w.by("lead", `op purge {pattern: "ballast" state: LEASE_STATE_PARKED cancelled: true}`), 0)
	w.full = false
	w.send(tickCommand(), 0)
	w.setCap(1 << 30)
}

// probeRoom uses up the room with a value that fits once, but not a second time in its item.
func (w *triggerWalk) probeRoom() {
	value := `"` + strings.Repeat("x", 29_000) + `"`
	if got := w.send(w.by("w1", "append probe %s", value), 0); got.Outcome == boardpb.Outcome_OUTCOME_OK || w.board().Key("probe") != nil {
		w.t.Fatalf("a write whose item does not fit was answered %v, and left %v", got, w.board().Key("probe"))
	}
	if w.send(w.by("w1", "append spare %s", value), 0).Outcome == boardpb.Outcome_OUTCOME_OK {
		w.seen["refused for its item"]++
	}
}
