package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/tracecontext"
)

// sharingWalk gives one log to a machine whose steps share commits, and to one that commits each step.
type sharingWalk struct {
	textRig
	dice   *rand.Rand
	apart  *FSM
	served [2][]state.Served
	loops  []string
	posted int
	seq    uint64
	quirks []string
}

// walkQuirks are what may keep steps from sharing. A walk has only a few, or nothing would ever share.
// NEW stands for a new item, OLD for a recent one, and HELD and ALSO for two that the next batch may complete.
var walkQuirks = []string{
	`enqueue {items {key: "NEW" value: "1" needs: "HELD" needs: "ALSO" priority: 0}}`,
	`enqueue {items {key: "NEW" value: "1" after: "HELD" after: "ALSO" priority: 0}}`,
	`enqueue {items {key: "NEW" value: "1" cites: "HELD"}} | retry_items {items {pattern: "claims/a/*" statuses: ITEM_STATUS_DONE}}`,
	`trigger_add {name: "w" on: "claims/a/*" post: "claims/c/"} | trigger_add {name: "r" on: "results/w1/**" post: "claims/d/"} | results apart`,
	`trigger_add {name: "f" on: "claims/f/*" post: "claims/c/"} | set {key: "claims/f/NEW" value: "1"}`,
	`trigger_add {name: "p" on: "claims/a/*" post: "claims/c/" event: TRIGGER_EVENT_PARKED} | fail | expire`,
	`trigger_add {name: "s" on: "claims/a/*" post: "claims/c/" event: TRIGGER_EVENT_STALLED stalled_for_ms: 1000} | fail`,
	`trigger_add {name: "t" on: "claims/a/*" post: "claims/c/" event: TRIGGER_EVENT_DONE} | enqueue {items {key: "NEW" value: "1" after: "claims/c/*"}}`,
	`enqueue {items {key: "NEW" value: "1" needs: "OLD"}}`,
	`enqueue {items {key: "NEW" value: "1" after: "claims/a/*"}}`,
	`enqueue {items {key: "NEW" value: "1" after: "OLD"}}`,
	`enqueue {items {key: "NEW" value: "1" delay_ms: 500}}`,
	`enqueue {items {key: "NEW" value: "1" assignee: "w1"}}`,
	`enqueue {items {key: "NEW" value: "1" cites: "OLD"}} | invalidate {ref: "OLD"}`,
	`queue_set {pattern: "claims/**" max_running: 9} | wait`,
	`queue_set {pattern: "claims/a/*" max_running: 3} | queue_set {pattern: "claims/b/*" max_running: 5} | wait`,
	`queue_set {pattern: "claims/b/*" paused: true} | queue_set {pattern: "claims/b/*" paused: false} | wait`,
	`queue_set {pattern: "claims/a/*" rate {count: 12 per_ms: 1000}} | election`,
	`queue_set {pattern: "claims/**" fair: true}`,
	`queue_set {pattern: "claims/a/*" budgets {name: "usd" limit: 30 per_ms: 60000}} | counts`,
	`queue_set {pattern: "claims/a/*" open: true} | queue_set {pattern: "claims/a/*" open: false} | wait`,
	`trigger_add {name: "t" on: "claims/a/*" post: "claims/c/" event: TRIGGER_EVENT_DONE}`,
	`retry_items {items {pattern: "OLD" statuses: ITEM_STATUS_DONE}}`,
	`cancel_items {items {pattern: "OLD"}} | delete {key: "OLD"}`,
	`cluster_set {memory_budget_bytes: 1048576} | large`,
	"wait", "wait by name", "wait for news", "lock", "counts", "fail", "expire", "large", "results apart",
}

const tracedPost = `trace {parent: "` + tracecontext.ParentExample + `" state: "a=b"}`

func newSharingWalk(t *testing.T, seed uint64) *sharingWalk {
	w := &sharingWalk{textRig: newTextRig(t, MaxLevel), dice: rand.New(rand.NewPCG(seed, 67))}
	w.begin(w.oneOf("", "", "keep_done: 3", "keep_done_ms: 1000"),
		w.oneOf("", "", "", "max_board_bytes: 400000", "history_versions: 1", "lease_states: 2", "max_changes: 20", "max_tombstones: 1"))
	w.quirks = strings.Split(walkQuirks[seed%uint64(len(walkQuirks))]+" | "+w.oneOf(walkQuirks...), " | ")
	return w
}

func (w *sharingWalk) begin(retention, settings string) {
	w.must(`set {key: "claims/first" value: "1"}`)
	w.must(`board_set {name: "default" settings {namespaces {pattern: "claims/**" mode: MODE_LEASED %s}
		namespaces {pattern: "results/*/**" mode: MODE_OWNED} %s}}`, retention, settings)
	for slot := range 6 {
		c := w.command(`loop_open {ttl_ms: 600000 process {slot: %d worker_id: "id%d" pattern: "claims/**" policy {slots: 3}}}`, slot%3, slot/3)
		w.loops = append(w.loops, w.do(on("w1", "", 0, c)).Loop)
	}
	w.loops = append(w.loops, w.open("w1", "plain"))
	w.apart = w.restored()
	machineOf(w.apart).commitsEachStep = true
	for i, f := range []*FSM{w.fsm, w.apart} {
		f.opts.Served = func(more []state.Served) { w.served[i] = append(w.served[i], more...) }
	}
}

func (w *sharingWalk) oneOf(texts ...string) string { return texts[w.dice.IntN(len(texts))] }
func (w *sharingWalk) key(n int) string             { return fmt.Sprintf("claims/%c/%d", "abb"[n%3], n) }
func (w *sharingWalk) newKey() string               { w.posted++; return w.key(w.posted) }
func (w *sharingWalk) oldKey() string               { return w.key(max(1, w.posted-w.dice.IntN(30))) }
func (w *sharingWalk) pattern() string {
	return w.oneOf("claims/**", "claims/**", "claims/a/*", "claims/b/*")
}
func (w *sharingWalk) sometimes(quirk string, n int) bool {
	return slices.Contains(w.quirks, quirk) && w.dice.IntN(n) == 0
}

func (w *sharingWalk) send(c *boardpb.Command) *boardpb.Result {
	entry := w.entry(c)
	got, want := w.fsm.Apply(entry).(*Applied).Results[0], w.apart.Apply(entry).(*Applied).Results[0]
	a, b := w.fsm.View(), w.apart.View()
	switch {
	case got.Code == boardpb.Code_CODE_BAD_REQUEST && c.GetEnqueue() == nil, got.Code == boardpb.Code_CODE_INTERNAL:
		w.t.Fatalf("%v: %v", c, got)
	case !proto.Equal(got, want):
		w.t.Fatalf("with %q:\n got %.9000v\nwant %.9000v", w.quirks, got, want)
	case !slices.EqualFunc(w.served[0], w.served[1], func(a, b state.Served) bool { return a.ID == b.ID && proto.Equal(a.R, b.R) }):
		w.t.Fatalf("with %q, the waits were told\n%v\ninstead of\n%v", w.quirks, w.served[0], w.served[1])
	case a.Digest() != b.Digest() || a.MemoryUsed() != b.MemoryUsed() || fmt.Sprint(a.Deadline()) != fmt.Sprint(b.Deadline()),
		*machineOf(w.fsm).state.Budget() != *machineOf(w.apart).state.Budget():
		w.t.Fatalf("with %q, the states differ after %.3000v", w.quirks, c)
	}
	w.served = [2][]state.Served{}
	return got
}

func (w *sharingWalk) asWorker(loop, format string, args ...any) {
	c := on("w1", loop, 0, w.command(format, args...))
	c.IdempotencyKey = fmt.Sprint("k", w.index)
	w.send(c)
}

func (w *sharingWalk) held() (held []*boardpb.Lease) {
	w.board().ItemsWithStatus(boardpb.ItemStatus_ITEM_STATUS_HELD, "", func(_ string, l *boardpb.Lease) bool {
		held = append(held, proto.CloneOf(l))
		return true
	})
	w.dice.Shuffle(len(held), func(i, j int) { held[i], held[j] = held[j], held[i] })
	return held
}

func (w *sharingWalk) stir(quirk string) {
	loop, held, keys := w.oneOf(w.loops...), w.held(), []string{w.oldKey(), w.oldKey()}
	for i := range min(len(held), len(keys)) {
		keys[i] = held[i].Key
	}
	switch {
	case strings.Contains(quirk, "{"):
		w.send(w.command(strings.NewReplacer("OLD", w.oldKey(), "NEW", w.newKey(), "HELD", keys[0], "ALSO", keys[1]).Replace(quirk)+"%s", ""))
	case quirk == "wait":
		w.asWorker(loop, `claim_next {pattern: %q wait_ms: 3000}`, w.pattern())
	case quirk == "wait by name":
		w.asWorker(loop, `claim {key: %q wait_ms: 3000}`, w.oneOf(w.oldKey(), keys[0]))
	case quirk == "wait for news":
		w.asWorker(loop, `file_wait {watch: "lease:claims/a/*" wait_ms: 3000 stay: true}`)
	case quirk == "election":
		w.send(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Lead{Lead: &boardpb.Lead{NodeId: "n1"}}})
	case quirk == "lock" && len(held) > 0:
		w.asWorker(held[0].Loop, `lock_paths {paths: "src" wait_ms: 3000 for_claim {key: %q generation: %d}}`, held[0].Key, held[0].Generation)
	case quirk == "counts":
		for _, l := range held[:len(held)/2] {
			w.asWorker(l.Loop, `report {attempts {key: %q generation: %d counts {name: "usd" value: 0.5}}}`, l.Key, l.Generation)
		}
	}
}

func (w *sharingWalk) claim() *boardpb.ClaimNext {
	next := &boardpb.ClaimNext{Pattern: w.pattern()}
	if w.sometimes("expire", 4) {
		next.DurationMs = new(int64(1000))
	}
	return next
}

func (w *sharingWalk) finish(l *boardpb.Lease) proto.Message {
	o := &boardpb.Complete{Key: l.Key, Generation: l.Generation, Result: []byte("2")}
	switch {
	case w.sometimes("fail", 4):
		return &boardpb.Fail{Key: l.Key, Generation: l.Generation}
	case w.dice.IntN(8) == 0:
		return &boardpb.StoreSteps{Key: l.Key, Generation: l.Generation, Steps: []*boardpb.StepValue{{Name: "a", Value: []byte("1")}}}
	case w.sometimes("large", 3):
		o.Result = []byte(textOf(20_000))
	case w.sometimes("results apart", 2):
		o.ResultsKey = w.oneOf("results/w1/"+l.Key, "results/w1/"+l.Key, "results/w1/all", "results/w2/refused")
	case w.dice.IntN(50) == 0:
		o.Key = ""
	case w.dice.IntN(10) == 0:
		o.Result = nil
	}
	if w.dice.IntN(4) > 0 {
		o.Next = w.claim()
	}
	return o
}

func (w *sharingWalk) round() {
	w.now += w.dice.Int64N(700)
	post := "enqueue {"
	for range 1 + w.dice.IntN(18) {
		post += fmt.Sprintf(`items {key: %q value: "1" %s}`, w.newKey(), w.oneOf("", "", "", "priority: 0"))
	}
	w.send(w.command("%s} %s", post, []string{"", tracedPost}[w.posted%2]))
	for range 2 {
		w.stir(w.oneOf(w.quirks...))
	}
	var steps []*boardpb.WorkStep
	for _, l := range w.held() {
		for range []int{0, 0, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2}[w.dice.IntN(12)] {
			steps = append(steps, stepOf(l.Loop, w.finish(l)))
		}
	}
	for range 1 + w.dice.IntN(6) {
		step := stepOf(w.oneOf(w.loops...), w.claim())
		step.Joins = w.dice.IntN(2) == 0
		steps = slices.Insert(steps, w.dice.IntN(len(steps)+1), step)
	}
	// This one may complete what the batch has just granted.
	steps = append(steps, stepOf(steps[0].Loop, &boardpb.Complete{Key: w.key(w.posted), Generation: 1}))
	w.seq++
	c := on("w1", w.loops[0], w.seq, batchOf(steps...))
	c.Floor = w.seq
	w.send(c)
}

func walkSharedCommits(t *testing.T, seeds int) {
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newSharingWalk(t, seed)
			for range 20 {
				w.round()
			}
			fresh := w.restored().View()
			if v := w.fsm.View(); fresh.MemoryUsed() != v.MemoryUsed() || fmt.Sprint(fresh.Deadline()) != fmt.Sprint(v.Deadline()) {
				t.Error("a snapshot derives another price or deadline than the commits did")
			}
			if w.board().Head().Counters.Completes < 10 {
				t.Errorf("with %q, hardly any item was completed", w.quirks)
			}
		})
	}
}

func TestStepsThatShareACommitAnswerAndStoreTheSame(t *testing.T) {
	walkSharedCommits(t, 4*len(walkQuirks))
}

func TestStepsShareACommitUnderRetentionRulesCountsTracesWaitsAndOtherTriggers(t *testing.T) {
	const n = 10
	r := newTextRig(t, MaxLevel)
	r.must(`set {key: "claims/first" value: "1"}`)
	r.must(`board_set {name: "default" settings {namespaces {pattern: "claims/**" mode: MODE_LEASED keep_done: 2}}}`)
	r.must(`queue_set {pattern: "claims/a/*" max_running: %d}`, n)
	r.must(`trigger_add {name: "s" on: "claims/a/*" post: "claims/c/" event: TRIGGER_EVENT_STALLED stalled_for_ms: 60000}`)
	r.must(`trigger_add {name: "p" on: "claims/a/*" post: "claims/c/" event: TRIGGER_EVENT_PARKED}`)
	r.must(`trigger_add {name: "d" on: "claims/b/*" post: "claims/c/" event: TRIGGER_EVENT_DONE}`)
	for i := range 3 * n {
		r.must(`set {key: "claims/a/%d" value: "1"} %s`, i, tracedPost)
	}
	loop := r.open("w1", "n")
	r.do(on("w1", r.open("w1", "idle"), 1, r.command(`claim_next {pattern: "claims/b/*" wait_ms: 9000}`)))
	var steps []*boardpb.WorkStep
	for _, got := range r.do(on("w1", loop, 1, claimsOf(n, "claims/a/*"))).Results {
		r.do(on("w1", loop, 0, r.command(`report {attempts {key: %q generation: 1 counts {name: "usd" value: 1}}}`, got.Key)))
		steps = append(steps, stepOf(loop, &boardpb.Complete{Key: got.Key, Generation: 1, Next: &boardpb.ClaimNext{Pattern: "claims/a/*"}}))
	}
	c := on("w1", loop, 2, batchOf(steps...))
	if ran := stepsOfFirstCommit(r, c); ran != n {
		t.Errorf("%d of %d steps shared the first commit", ran, n)
	}
	before := r.board().Rev()
	r.do(c)
	if done, revs := r.board().Counts()[0].Done, r.board().Rev()-before; done != 2 || revs != n+1 {
		t.Errorf("%d done items are left after %d revs; want 2, after a rev for each step and one that removes the others", done, revs)
	}
}

// stepsOfFirstCommit begins a batch on a copy of the state.
func stepsOfFirstCommit(r textRig, c *boardpb.Command) (ran int) {
	m, steps := machineOf(r.restored()), c.GetWorkBatch().Steps
	m.state.Begin(r.index+1, r.fsm.View().Term(), 0)
	m.steps.Begin(m.state.BeginTxn(c.Board, c))
	m.state.PutOffRetention(c.Board, steps, func() { ran = m.commitSteps(c.Loop, steps, make([]*boardpb.Result, len(steps))) })
	return ran
}

// The conditions of sharing overlap, and a walk seldom meets one alone. Here the items 1 to 4 are held, and each of four
// steps completes one and claims the next of 5 to 8. "#" stands for their prefix.
func TestStepsThatShareACommitStopAtEachCondition(t *testing.T) {
	const trigger = `trigger_add {name: "t" post: "claims/c/" `
	for name, c := range map[string]struct {
		settings, item3, item6 string
		then                   string // commands before the batch; "holder" sends one from the items' loop, and "w1" from another
		step3                  string
		want                   int
	}{
		"nothing":                  {want: 4},
		"a dependent":              {then: `enqueue {items {key: "claims/b/1" value: "1" needs: "#3"}}`, want: 2},
		"a prerequisite":           {item3: `needs: "claims/first"`, want: 2},
		"a prerequisite of a next": {item6: `needs: "claims/first"`, want: 2},
		"a step after them":        {then: `enqueue {items {key: "claims/b/1" value: "1" after: "#3*"}}`, want: 2},
		"a step after all":         {then: `enqueue {items {key: "claims/b/1" value: "1" after: "#*"}}`, want: 4},
		"a full history":           {settings: `history_versions: 1`, want: 1},
		"a history that fills":     {settings: `history_versions: 2`, then: `holder set {key: "#3" value: "3" generation: 1 overwrite: true}`, want: 2},
		"a source of its input":    {item3: `cites: "claims/first"`, want: 3},
		"a citation":               {step3: `cites: "claims/first"`, want: 2},
		"a new result key":         {step3: `results_key: "results/w1/x"`, want: 4},
		"an old result key":        {then: `w1 set {key: "results/w1/x" value: "1"}`, step3: `results_key: "results/w1/x"`, want: 2},
		"little room":              {settings: `max_board_bytes: 65536`, want: 3},
		"a wait by name":           {then: `w1 claim {key: "#3" wait_ms: 9000}`, want: 2},
		"a wait for news":          {then: `w1 file_wait {watch: "lease:claims/b/*" wait_ms: 9000 stay: true}`, want: 1},
		"a wait under its rule":    {then: `queue_set {pattern: "#3*" max_running: 1} | w1 claim_next {pattern: "#3*" wait_ms: 9000}`, want: 2},
		"a wait under the next's":  {then: `queue_set {pattern: "#6*" max_running: 1} | w1 claim_next {pattern: "#60*" wait_ms: 9000}`, want: 2},
		"a fair rule":              {then: `queue_set {pattern: "claims/**" fair: true}`, want: 1},
		"a queue that finishes":    {then: `queue_set {pattern: "#2*" open: true} | queue_set {pattern: "#2*" open: false}`, want: 2},
		"a rule in the grace":      {then: `queue_set {pattern: "#*" rate {count: 3 per_ms: 1}} | election`, want: 1},
		"a trigger on done":        {then: trigger + `on: "#3" event: TRIGGER_EVENT_DONE}`, want: 2},
		"a trigger on the item":    {then: trigger + `on: "#3"}`, want: 2},
		"a trigger on the result":  {then: trigger + `on: "results/w1/*"}`, step3: `results_key: "results/w1/x"`, want: 2},
		"a watched pattern that runs empty and fills again": {want: 2, then: trigger + `on: "#1*" event: TRIGGER_EVENT_STALLED stalled_for_ms: 1000} | ` +
			`enqueue {items {key: "#10" value: "1" after: "#3*"}}`},
		"too many tombstones": {settings: `max_tombstones: 1`, want: 1,
			then: `w1 txn {ops {set {key: "results/w1/x" value: "1"}} ops {set {key: "results/w1/y" value: "1"}}} | ` +
				`w1 txn {ops {delete {key: "results/w1/x" if_version: 1}} ops {delete {key: "results/w1/y" if_version: 1}}}`},
	} {
		t.Run(name, func(t *testing.T) {
			w := &sharingWalk{textRig: newTextRig(t, MaxLevel), dice: rand.New(rand.NewPCG(0, 0))}
			w.begin("", c.settings)
			loop := w.loops[0]
			w.asWorker(loop, `claim {key: "claims/first"}`)
			w.asWorker(loop, `complete {key: "claims/first" generation: 1}`)
			var steps []*boardpb.WorkStep
			for n := 1; n <= 8; n++ {
				w.send(w.command(`enqueue {items {key: "claims/a/%d" value: "1" %s}}`, n, map[int]string{3: c.item3, 6: c.item6}[n]))
				if n <= 4 {
					w.asWorker(loop, `claim {key: "claims/a/%d"}`, n)
					step := w.command(`complete {key: "claims/a/%d" generation: 1 result: "2" next {pattern: "claims/a/*"} %s}`, n, map[int]string{3: c.step3}[n])
					steps = append(steps, stepOf(loop, step.GetComplete()))
				}
			}
			for text := range strings.SplitSeq(strings.ReplaceAll(c.then, "#", "claims/a/"), " | ") {
				if own, is := strings.CutPrefix(text, "w1 "); is {
					w.asWorker(w.loops[1], "%s", own)
				} else if own, is := strings.CutPrefix(text, "holder "); is {
					w.asWorker(loop, "%s", own)
				} else {
					w.stir(text)
				}
			}
			batch := on("w1", loop, 1, batchOf(steps...))
			if ran := stepsOfFirstCommit(w.textRig, batch); ran != c.want {
				t.Errorf("%d steps shared the first commit, want %d", ran, c.want)
			}
			for _, r := range w.send(batch).Results {
				if r.Outcome != boardpb.Outcome_OUTCOME_OK {
					t.Error(r)
				}
			}
		})
	}
}

func TestRetentionMakesRoomAfterEachStepThatFiresATrigger(t *testing.T) {
	const n = 4
	r := newTextRig(t, MaxLevel)
	r.must(`set {key: "claims/first" value: "1"}`)
	r.must(`board_set {name: "default" settings {namespaces {pattern: "claims/**" mode: MODE_LEASED keep_done: 1}}}`)
	r.must(`trigger_add {name: "w" on: "claims/a/*" post: "claims/c/"}`)
	for i := range n {
		r.must(`set {key: "claims/a/%d" value: "1"}`, i)
	}
	loop := r.open("w1", "n")
	var steps []*boardpb.WorkStep
	for _, got := range r.do(on("w1", loop, 1, claimsOf(n, "claims/a/*"))).Results {
		steps = append(steps, stepOf(loop, &boardpb.Complete{Key: got.Key, Generation: 1, Result: []byte("2")}))
	}
	if got := r.do(on("w1", loop, 2, batchOf(steps...))).Results; got[3].Rev != got[2].Rev+2 {
		t.Errorf("no removal lies between the revs %d and %d of the last two steps", got[2].Rev, got[3].Rev)
	}
}

func TestAnItemThatABatchUnblocksHearsOfTheInputsThatItPushedOutAtLevel6(t *testing.T) {
	for name, c := range map[string]struct {
		waitsFor string
		last     proto.Message
	}{
		"after a completion": {`after: "claims/b/*"`, &boardpb.Complete{Key: "claims/b/1", Generation: 1}},
		"after a failure":    {`after: "claims/b/*"`, &boardpb.Fail{Key: "claims/b/1", Generation: 1, Park: true}},
		"a prerequisite":     {`needs: "claims/b/1"`, &boardpb.Complete{Key: "claims/b/1", Generation: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTextRig(t, state.Level6)
			r.must(`set {key: "claims/b/1" value: "1"}`)
			r.must(`board_set {name: "default" settings {namespaces {pattern: "claims/**" mode: MODE_LEASED keep_done: 4}}}`)
			loop := r.open("w1", "n")
			var steps []*boardpb.WorkStep
			for key := range strings.FieldsSeq("a/1 a/2 a/3 c/1 c/2 c/3") {
				r.must(`set {key: "claims/%s" value: "1"}`, key)
				steps = append(steps, stepOf(loop, &boardpb.Complete{Key: "claims/" + key, Generation: 1}))
			}
			r.do(on("w1", loop, 1, claimsOf(7, "claims/**")))
			r.must(`enqueue {items {key: "claims/report" value: "1" after: "claims/a/*" %s}}`, c.waitsFor)
			r.do(on("w1", r.open("w1", "idle"), 1, r.command(`claim_next {pattern: "claims/report" wait_ms: 9000}`)))
			r.do(on("w1", loop, 2, batchOf(steps[:3]...)))
			r.do(on("w1", loop, 3, batchOf(append(steps[3:], stepOf(loop, c.last))...)))
			if l := r.board().Lease("claims/report"); l.GetLineage().GetGaps().GetGone() != 2 {
				t.Errorf("it was not granted with 2 inputs gone: %v", l)
			}
		})
	}
}
