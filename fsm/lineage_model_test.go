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

	"raftboard/fsm/board"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var pipelineWalks = flag.Uint64("pipeline-walks", 9, "seeds of the random model with everything switched on")

// pipelineWalk runs pipelines at random, with triggers, files, retention, purges, a full board, steering,
// invalidations, forks, restores and recoveries.
type pipelineWalk struct {
	lineageOracle
	dice            *rand.Rand
	limit, keepDone int
	counter         int
}

func walkPipelines(t *testing.T, seeds []uint64, level uint32) (seen map[string]int, broken map[string]string) {
	seen, broken = map[string]int{}, map[string]string{}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &pipelineWalk{dice: rand.New(rand.NewPCG(seed, 5)), limit: []int{0, limits.ChangeWork, 8 * limits.ChangeWork}[seed%3], keepDone: 2 + 5*int(seed%4),
				lineageOracle: lineageOracle{queueRig: newRoomyQueueAt(t, level), items: map[string]*tracedItem{}, facts: map[string]*fact{},
					stepsDone: map[string][]*fact{}, seen: seen, broken: broken}}
			w.walk()
		})
	}
	return seen, broken
}

func TestNoStepOfARandomPipelineRunsOnWrongInputInSilence(t *testing.T) {
	t.Parallel()
	seen, _ := walkPipelines(t, walkSeeds(t, *pipelineWalks), MaxLevel)
	seenAtLevel6, _ := walkPipelines(t, []uint64{0, 1, 2}, state.Level6) // only there does a step run on an outdated input
	seen["outdated input"] = seenAtLevel6["outdated input"]
	for _, what := range []string{"gone", "outdated input", "waits for a feeder", "waits for an owed item", "flagged through a removed item",
		"cited a removed cause", "withdrawn", "spared", "file", "fork", "restore", "recovery", "snapshot during a follow-up"} {
		if seen[what] == 0 {
			t.Errorf("no walk met the case %q", what)
		}
	}
}

func TestTheRulesOfLevel4BreakEachPropertyOfAPipeline(t *testing.T) {
	t.Parallel()
	_, broken := walkPipelines(t, []uint64{0, 3, 6, 9}, state.Level4)
	for _, property := range []string{toldOfGone, toldOfOutdated, awaitsFeeders, awaitsOwed, sparesFiles, withdrawsStale, flagsInvalid, citesItsCause, circlesEnd} {
		if t.Logf("%s: %s", property, broken[property]); broken[property] == "" {
			t.Errorf("no walk shows that level 4 breaks the property %q", property)
		}
	}
}

func (w *pipelineWalk) walk() {
	w.now += 60_000 // past the grace of the election
	w.must("op cluster_set {attachment_grace_ms: 1000}")
	w.setCap(1 << 30)
	w.loadSnapshot()
	w.must(`op trigger_add {name: "verify" on: "facts/*" post: "claims/verify/"}`)
	w.must(`op trigger_add {name: "review" on: "claims/convert/*" post: "claims/review/" event: TRIGGER_EVENT_DONE max_depth: 3}`)
	w.must(`op trigger_add {name: "publish" on: "claims/review/*" post: "claims/publish/" event: TRIGGER_EVENT_DONE}`)
	w.steps(250)
	w.whileFull()
	w.steps(150)
	w.rejectForEver()
}

func (w *pipelineWalk) next() int {
	w.counter++
	return w.counter
}

func (w *pipelineWalk) oneOf(options ...string) string { return options[w.dice.IntN(len(options))] }

func (w *pipelineWalk) anyItem(pattern string, statuses ...string) *tracedItem {
	if items := slices.DeleteFunc(w.itemsOf(pattern), func(it *tracedItem) bool { return !it.is(statuses...) }); len(items) > 0 {
		return items[w.dice.IntN(len(items))]
	}
	return nil
}

// anyFact is the ref of a finding or a result that the board still has, or "".
func (w *pipelineWalk) anyFact() string {
	refs := slices.DeleteFunc(slices.Sorted(maps.Keys(w.facts)), func(ref string) bool {
		return w.board().EntryByRef(ref) == nil || strings.HasPrefix(ref, "kv:claims/") && w.facts[ref].item == nil
	})
	return w.oneOf(append(refs, "")...)
}

// send applies a command, and calls taken before the oracle looks at the board.
func (w *pipelineWalk) send(c *boardpb.Command, taken func(*boardpb.Result)) *boardpb.Result {
	w.now += 10
	c.TakesAttachments = c.Loop != ""
	got := w.apply(c)
	if *showWalks {
		w.t.Logf("%d: %.300v\n\t%.300v", w.index, c, got)
	}
	if got.Code == boardpb.Code_CODE_BAD_REQUEST {
		w.t.Fatalf("%v: %v", c, got)
	}
	if got.Outcome == boardpb.Outcome_OUTCOME_OK && taken != nil {
		taken(got)
	}
	if w.observe(c.GetPurge() == nil && c.GetDelete() == nil); !w.board().Unsettled() {
		w.checkWaiting()
	}
	return got
}

// lead sends a command from outside any item.
func (w *pipelineWalk) lead(taken func(*boardpb.Result), format string, args ...any) *boardpb.Result {
	c := w.command(format, args...)
	c.Actor.Principal, c.Loop = "lead", ""
	return w.send(c, taken)
}

func (w *pipelineWalk) drain() {
	for ticks := 0; w.fsm.View().Overdue(); ticks++ {
		if w.send(tickCommand(), nil); ticks == 10_000 {
			w.t.Fatal("the board does not settle")
		}
	}
}

func (w *pipelineWalk) steps(n int) {
	for i := range n {
		switch n := w.dice.IntN(100); {
		case n < 9:
			w.post()
		case n < 46:
			w.claim(w.oneOf("claims/**", "claims/**", "claims/report/*", "claims/review/*", "claims/publish/*"))
		case n < 82:
			w.endAttempt(w.anyItem("*/*/*", "held"))
		case n < 88:
			w.sendBack(w.anyItem("*/*/*", "done"), nil)
		case n < 95:
			w.steer()
		default:
			w.disturb()
		}
		if w.board().Unsettled() && w.dice.IntN(8) == 0 {
			w.seen["snapshot during a follow-up"]++
			w.loadSnapshot()
		}
		if w.dice.IntN(3) > 0 {
			w.drain()
		}
		if i%10 == 0 {
			w.checkFlags()
			sweeps, _ := board.PlanSweep(w.fsm.View(), w.now)
			w.sendSweeps(sweeps)
			w.observe(true)
			w.checkFiles()
		}
	}
}

func (w *pipelineWalk) post() {
	switch n, cited := w.next(), w.anyFact(); w.dice.IntN(6) {
	case 0:
		w.lead(func(got *boardpb.Result) { w.facts[fmt.Sprint("kv:facts/a@", got.Version)] = &fact{} }, "append facts/a %d", n)
	case 1, 2:
		w.lead(nil, `op enqueue {items {key: "claims/report/%d" value: "1" after: "claims/%s/*" accept_gaps: %t}}`,
			n, w.oneOf("convert", "review", "review", "publish"), w.board().AtLevel(state.Level7))
	default:
		if cited != "" {
			cited = w.oneOf("", fmt.Sprintf("cites: %q", cited))
		}
		w.lead(nil, `op enqueue {items {key: "claims/fetch/%d" value: "1" %s} items {key: "claims/convert/%[1]d" value: "1" needs: "claims/fetch/%[1]d"}}`, n, cited)
	}
}

func (w *pipelineWalk) claim(pattern string) *tracedItem {
	if !w.board().Unsettled() { // the oracle could not tell whether a removal in the entry of a claim came before it
		w.drain()
	}
	return w.items[w.send(w.command("claim_next %s 30m", pattern), w.checkGrant).Key]
}

func (w *pipelineWalk) endAttempt(it *tracedItem) {
	switch n := w.dice.IntN(20); {
	case it == nil:
	case n < 2:
		w.send(w.command("fail %s gen=%d %s", it.key, it.lease.Generation, w.oneOf("park", "")), nil)
	case n < 4 && it.cause != nil:
		w.sendBack(it.cause.item, it)
	case n < 9 && it.cause != nil:
		if w.board().EntryByRef(it.causeRef) == nil {
			w.seen["cited a removed cause"]++
		}
		got := w.send(w.command(`op append {key: "notes" value: "1" cites: %q}`, it.causeRef), func(got *boardpb.Result) {
			w.facts[fmt.Sprint("kv:notes@", got.Version)] = &fact{from: []*fact{it.cause}}
		})
		w.want(got.Code != boardpb.Code_CODE_NOT_FOUND, citesItsCause, "%s was answered %v", it.key, got)
	default:
		w.complete(it)
	}
}

func (w *pipelineWalk) complete(it *tracedItem) {
	n := w.next()
	c := w.command("complete %s gen=%d result=%d %s", it.key, it.lease.Generation, n, w.oneOf("", "", fmt.Sprint("to=results/w1/", n)))
	hasFile := w.dice.IntN(3) > 0
	if hasFile {
		c.GetComplete().Attachments = []*boardpb.Attachment{w.storeFile(n)}
		w.observe(true)
	}
	w.send(c, func(got *boardpb.Result) { w.noteCompletion(it, got, hasFile) })
	for _, other := range w.items {
		w.seen["spared"] += len(other.lease.Lineage.GetSparedFor())
	}
}

// sendBack retries a done item, from outside or in the job of a reviewer.
func (w *pipelineWalk) sendBack(it, reviewer *tracedItem) {
	if w.drain(); !it.is("done") {
		return
	}
	result, dependents := it.attempt, w.dice.IntN(2) == 0
	c := w.command("op retry_items {items {pattern: %q statuses: ITEM_STATUS_DONE} dependents: %t}", it.key, dependents)
	if c.Loop = ""; reviewer != nil {
		c.UnderItem = reviewer.key
	}
	got := w.send(c, func(got *boardpb.Result) { w.seen["withdrawn"] += int(got.Tally.Withdrawn) })
	if got.Outcome == boardpb.Outcome_OUTCOME_OK && dependents {
		w.drain()
		for _, other := range w.items {
			w.want(other.cause != result || other == reviewer || other.is("cancelled"), withdrawsStale, "%v stays", other.lease)
		}
	}
}

func (w *pipelineWalk) steer() {
	status, line, _ := strings.Cut(w.oneOf("parked unpark KEY", "parked unpark KEY", "done purge KEY done", "done delete KEY", "parked purge KEY parked",
		`ready op cancel_items {items {pattern: "KEY"}}`, `done op edit_items {items {pattern: "KEY"} priority: 1}`, "pause", "invalidate", "invalidate"), " ")
	switch it, ref := w.anyItem("*/*/*", status), w.anyFact(); {
	case status == "pause" || w.paused:
		w.lead(func(*boardpb.Result) { w.paused = !w.paused }, `op queue_set {pattern: "claims/convert/*" paused: %t}`, !w.paused)
	case status == "invalidate" && ref != "":
		w.lead(func(*boardpb.Result) { w.facts[ref].invalid = true }, "invalidate %s", ref)
	case it != nil:
		w.lead(nil, "%s", strings.ReplaceAll(line, "KEY", it.key))
	}
}

// loadSnapshot goes on from a snapshot. The machine that wrote it must keep agreeing.
func (w *pipelineWalk) loadSnapshot() {
	w.fsm, w.twin = w.restored(), w.fsm
	if got, want := w.fsm.View().MemoryUsed(), w.twin.View().MemoryUsed(); got != want {
		w.t.Fatalf("%d bytes count against the budget, and after a snapshot %d", want, got)
	}
	machineOf(w.fsm).state.Budget().Limit, machineOf(w.twin).state.Budget().Limit = w.limit, w.limit
}

// disturb goes on with a copy of the board, in which all leases have ended.
func (w *pipelineWalk) disturb() {
	how := w.oneOf("snapshot", "snapshot", "fork", "restore", "recovery")
	job := func(c *boardpb.Command) {
		if got := w.finishJob(c); got.Outcome != boardpb.Outcome_OUTCOME_OK {
			w.t.Fatalf("%v: %v", c, got)
		}
	}
	w.seen[how]++
	switch w.twin = nil; how {
	case "fork":
		w.drain()
		everyBoardReplays(w.t, w.fsm.View())
		w.run("board.delete copy")
		job(w.command("board.fork default copy"))
		w.must("board.delete default")
		w.settle()
		job(w.command("board.fork copy default"))
	case "restore":
		job(w.upload())
	case "recovery":
		w.fsm.Recover(Recovery{Index: w.index, Term: w.fsm.View().Term(), Self: &boardpb.Node{Id: "new"}, WallMs: w.fsm.View().Cluster().WallMs})
	}
	if how != "snapshot" {
		w.now += 70_000 // so that unused files outlive their grace
		w.loop = w.open("w1", fmt.Sprint("n", w.next()))
	}
	w.loadSnapshot()
	w.observe(true)
}

func (w *pipelineWalk) setCap(bytes uint64) {
	w.drain()
	c := w.command("board.set default max_board=%d claims/** leased ; ballast leased max:500000 ; facts/* append ; notes append ; results/*/** owned", bytes)
	c.GetBoardSet().Settings.Namespaces[0].KeepDone = uint32(w.keepDone)
	if got := w.send(c, nil); got.Outcome != boardpb.Outcome_OUTCOME_OK {
		w.t.Fatal(got)
	}
}

// whileFull walks on a board that one large item fills, and then purges that item.
func (w *pipelineWalk) whileFull() {
	for range 6 {
		w.drain()
		w.post()
	}
	w.drain()
	w.lead(nil, `enqueue ballast "%s"`, strings.Repeat("x", 480_000))
	w.lead(nil, `op cancel_items {items {pattern: "ballast"}}`)
	w.crowded = true
	w.setCap(w.board().Head().LiveBytes * 98 / 100)
	w.steps(100)
	w.drain()
	w.lead(nil, `op purge {pattern: "ballast" state: LEASE_STATE_PARKED cancelled: true}`)
	w.setCap(1 << 30)
	w.crowded = false
}

// rejectForEver finishes all work with reviewers who accept nothing.
func (w *pipelineWalk) rejectForEver() {
	w.drain()
	w.lead(nil, `op cancel_items {items {pattern: "claims/convert/*" statuses: [ITEM_STATUS_READY, ITEM_STATUS_BLOCKED]}}`) // a few circles are enough
	w.keepDone = 0
	w.setCap(1 << 30)
	w.lead(func(*boardpb.Result) { w.paused = false }, `op queue_set {pattern: "claims/convert/*" paused: false}`)
	w.lead(nil, "enqueue claims/convert/last 1")
	for reviews := map[*tracedItem]int{}; ; {
		w.drain()
		it := w.anyItem("*/*/*", "held")
		if it == nil {
			if it = w.claim("claims/**"); it == nil {
				break
			}
		}
		if inStage("claims/review/*", it.key) && it.cause == it.cause.item.attempt {
			if reviews[it.cause.item]++; reviews[it.cause.item] > 3 {
				w.want(false, circlesEnd, "%s has its fourth review", it.cause.item.key)
				return
			}
			w.sendBack(it.cause.item, it)
		}
		w.complete(it)
	}
	w.checkFlags()
	everyBoardReplays(w.t, w.fsm.View())
}
