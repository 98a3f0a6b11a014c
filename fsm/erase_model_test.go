package fsm

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"raftboard/fsm/erase"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var eraseWalks = flag.Uint64("erase-walks", 8, "seeds of the random model of erasures")

// eraseWalk writes a marker of its own into every text that belongs to the keys of three customers, whose items need, follow and
// await each other. Now and then it erases some keys, and searches the snapshot for their markers.
type eraseWalk struct {
	*queueRig
	dice             *rand.Rand
	inSteps, retains bool
	seen             map[string]int

	owners    [][]string // by the number of a marker: the keys whose erasure must remove it
	isErased  map[int]bool
	isErasing bool              // the jobs of other customers then post no children for this one
	highest   map[string]uint64 // by key: its newest generation
}

func TestErasuresLeaveNoMarkerUnderRandomOperations(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for _, seed := range walkSeeds(t, *eraseWalks) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { walkErasures(t, seed, seen) })
	}
	cases := []string{"refused", "stopped", "results", "several steps", "late child", "fenced", "compared", "KIND_UNMET", "KIND_JOB_STEPS", "KIND_PIECES"}
	for name, how := range declaredFates(t) {
		if how == goesWithKey || how == isBlanked {
			cases = append(cases, name)
		}
	}
	for _, what := range cases {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
	t.Log(seen)
}

func walkErasures(t *testing.T, seed uint64, seen map[string]int) {
	w := &eraseWalk{queueRig: newQueueRig(t), dice: rand.New(rand.NewPCG(seed, 109)), inSteps: seed%2 == 1, retains: seed%4 >= 2, seen: seen,
		isErased: map[int]bool{}, highest: map[string]uint64{}}
	w.do(levelOf(state.Level6 + uint32(seed/4%2)))
	keep := ""
	if w.retains {
		keep = "keep:2"
	}
	settings := w.command("board.set default history=3 jobs/** leased %s ; copies/* leased ; notes/** shared ; facts/** append ; results/*/** owned", keep)
	settings.GetBoardSet().Settings.KeepLogs = new(true)
	w.do(settings)
	w.loop = w.do(on("w1", "", 0, &boardpb.Command{Op: &boardpb.Command_LoopOpen{LoopOpen: &boardpb.LoopOpen{TtlMs: 24 * 3600_000}}})).Loop
	w.must(`op trigger_add {name: "wrote" on: "notes/**" post: "copies/w-"}`)
	w.must(`op trigger_add {name: "done" on: "jobs/*/0" post: "copies/d-" event: TRIGGER_EVENT_DONE}`)
	w.must(`op trigger_add {name: "parked" on: "jobs/**" post: "copies/p-" event: TRIGGER_EVENT_PARKED}`)
	w.must(`op trigger_add {name: "wrong" on: "notes/**" post: "copies/i-" event: TRIGGER_EVENT_INVALIDATED}`)
	w.must(`op queue_set {pattern: "jobs/**" max_running: 7 fair: true budgets {name: "usd" limit: 1000}}`)
	w.paced(w.fsm)
	for round := range 12 {
		for range 50 {
			w.step()
		}
		if round == 0 {
			w.settle()
			w.do(levelOf(MaxLevel))
		}
		w.erase()
	}
	w.settle()
	w.outrunTriggers()
	w.must("board.close default")
	w.erase()
}

// outrunTriggers writes more at once than small steps can post items for, so that firings are stored. Chance rarely does that.
func (w *eraseWalk) outrunTriggers() {
	var ops strings.Builder
	for i := range 8 {
		key := fmt.Sprint("notes/a/many-", i)
		fmt.Fprintf(&ops, "ops {set {key: %q value: %s source: %q}} ", key, w.json(key), w.marker(key))
	}
	w.must("op txn {%s}", ops.String())
	w.lookAtRecords()
	w.settle()
}

func (w *eraseWalk) paced(f *FSM) *FSM {
	if w.inSteps {
		return inSmallSteps(f)
	}
	return f
}

func (w *eraseWalk) oneOf(options ...string) string { return options[w.dice.IntN(len(options))] }

func (w *eraseWalk) customer() string { return w.oneOf("a", "b", "c") }

func (w *eraseWalk) keyIn(space, customer string) string {
	return fmt.Sprintf("%s/%s/%d", space, customer, w.dice.IntN(5))
}

// item looks for an item that has one of some statuses.
func (w *eraseWalk) item(statuses ...string) (key string) {
	for range 20 {
		if key = w.keyIn("jobs", w.customer()); slices.Contains(statuses, w.board().Lease(key).Status().Word()) {
			break
		}
	}
	return key
}

// marker makes a text that must go when any of some keys is erased.
func (w *eraseWalk) marker(owners ...string) string {
	w.owners = append(w.owners, owners)
	return fmt.Sprintf("mk%dx", len(w.owners)-1)
}

// json is a marker as a value in a script. Some are long enough for the store of large values.
func (w *eraseWalk) json(owners ...string) string {
	return fmt.Sprintf("%q", `"`+w.marker(owners...)+w.oneOf("", "", strings.Repeat(".", 1100))+`"`)
}

func (w *eraseWalk) send(format string, args ...any) *boardpb.Result {
	return w.sendCommand(w.command(format, args...))
}

func (w *eraseWalk) sendCommand(c *boardpb.Command) *boardpb.Result {
	c.TakesAttachments = !isCluster(c)
	got := w.apply(c)
	if *showWalks {
		w.t.Log(w.now, c.Op, "→", got.Outcome, got.Code, got.Field, got.Key, got.Tally, w.board().Unsettled())
	}
	w.board().Leases("jobs/", func(key string, l *boardpb.Lease) bool {
		if before := w.highest[key]; l.Generation < before {
			w.t.Fatalf("the generation of %s has fallen from %d to %d", key, before, l.Generation)
		}
		w.highest[key] = l.Generation
		return true
	})
	return got
}

func (w *eraseWalk) step() {
	switch n := w.dice.IntN(20); {
	case w.board().Unsettled() && w.dice.IntN(4) > 0:
		w.lookAtRecords()
		w.sendCommand(tickCommand())
	case n < 4:
		w.send("op enqueue {%s}", w.newItem(w.customer()))
	case n < 7:
		w.send("claim %s 9s", w.item("ready"))
	case n < 14:
		w.work()
	case n < 17:
		w.write()
	default:
		w.interfere()
	}
}

func (w *eraseWalk) newItem(customer string) string {
	key, other := w.keyIn("jobs", customer), w.item("held", "ready", "done")
	option := w.oneOf("", "", "", fmt.Sprintf("needs: %q", other), fmt.Sprintf("needs: %q", other), fmt.Sprintf("after: %q", other),
		fmt.Sprintf(`after: "jobs/%s/*"`, w.customer()), "delay_ms: 1000")
	return fmt.Sprintf(`items {key: %q value: %s summary: %q %s}`, key, w.json(key), w.marker(key), option)
}

func (w *eraseWalk) write() {
	key := w.keyIn("notes", w.customer())
	var c *boardpb.Command
	switch w.dice.IntN(6) {
	case 0:
		key = w.keyIn("facts", w.customer())
		c = w.command("op append {key: %q value: %s}", key, w.json(key))
		if cited := w.keyIn("notes", w.customer()); len(w.board().Key(cited).NewestHeader().GetSource()) > 0 {
			c.GetAppend().Cites = []string{cited}
		}
	case 1:
		w.send("op invalidate {ref: %q reason: %q}", key, w.marker(key))
		return
	case 2:
		c = w.command("op delete {key: %q if_version: %d}", key, max(1, w.board().Key(key).NewestVersion()))
	default:
		c = w.command("op set {key: %q value: %s source: %q if_version: %d}", key, w.json(key), w.marker(key), w.board().Key(key).NewestVersion())
	}
	c.CallId = w.marker(key)
	w.sendCommand(c)
}

// work is what the job of an item does.
func (w *eraseWalk) work() {
	l := w.board().Lease(w.item("held"))
	if l.Status().Word() != "held" {
		w.send("claim_next jobs/** 9s %s", w.oneOf("", "", "wait=2s"))
		return
	}
	key, lease := l.Key, fmt.Sprintf("key: %q generation: %d", l.Key, l.Generation)
	result := w.oneOf("results/w1/all", "results/w1/"+strings.ReplaceAll(key, "/", "-"))
	switch w.dice.IntN(14) {
	case 0, 1:
		w.postChild(&boardpb.LeaseRef{Key: key, Generation: l.Generation})
	case 2, 3:
		w.send(`op wait_for {%s name: %q items: %q partial: true}`, lease, w.oneOf("x", "y", "z"),
			w.oneOf(w.item("ready", "held"), w.item("done", "parked"), "jobs/"+w.customer()+"/*"))
	case 4:
		var steps strings.Builder
		for i := range 1 + 19*w.dice.IntN(2) {
			fmt.Fprintf(&steps, `steps {name: "s%d" value: %s} `, i, w.json(key))
		}
		w.send("op emit {%s %s}", lease, strings.ReplaceAll(steps.String(), "steps {name:", "pieces {step:"))
		w.send("op store_steps {%s %s}", lease, steps.String())
	case 5:
		w.send(`op report {attempts {%s output {data: %q} progress: %q counts {name: "usd" value: 1}}}`, lease, w.marker(key), w.marker(key))
	case 6:
		w.send("op review {%s step: %s note: %s}", lease, w.oneOf("REVIEW_STEP_BEGIN", "REVIEW_STEP_END"), w.json(key))
	case 7, 8:
		w.send("op %s key: %q value: %s for_claim {%s}}", w.oneOf("set {overwrite: true", "append {"), result, w.json(key, result), lease)
	case 9:
		w.send("op fail {%s reason: %q %s}", lease, w.marker(key), w.oneOf("", "park: true"))
	default:
		w.complete(key, lease, w.oneOf("", result))
	}
}

func (w *eraseWalk) postChild(job *boardpb.LeaseRef) (posted int) {
	customer := strings.Split(job.Key, "/")[1]
	if !w.isErasing && w.dice.IntN(3) == 0 {
		customer = w.customer()
	}
	return int(w.send("op enqueue {%s children: true fence {key: %q generation: %d}}", w.newItem(customer), job.Key, job.Generation).Tally.GetPosted())
}

func (w *eraseWalk) complete(key, lease, resultKey string) {
	owners := []string{key, cmp.Or(resultKey, key)}
	if w.board().ItemReview(key).GetGeneration() == w.board().Lease(key).Generation { // an offer stays with the item
		owners = owners[:1]
	}
	c := w.command("op complete {%s result: %s results_key: %q}", lease, w.json(owners...), resultKey)
	// The twin does not get the entries of an upload.
	if w.twin == nil && w.dice.IntN(2) == 0 {
		file := w.storeFile(len(w.owners))
		file.Name = w.marker(owners...)
		c.GetComplete().Attachments = []*boardpb.Attachment{file}
	}
	w.sendCommand(c)
}

// interfere is what an operator does.
func (w *eraseWalk) interfere() {
	switch key := w.item("ready", "blocked", "held"); w.dice.IntN(10) {
	case 0:
		w.send("op cancel_items {items {pattern: %q} reason: %q}", key, w.marker(key))
	case 1:
		w.send("op edit_items {items {pattern: %q} value: %s reason: %q}", key, w.json(key), w.marker(key))
	case 2, 3:
		key = w.item("parked", "cancelled", "done")
		w.send("op retry_items {items {pattern: %q statuses: [ITEM_STATUS_DONE, ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED]} note: %q}", key, w.marker(key))
	case 4:
		w.send("op purge {pattern: %q %s keep_results: true}", "jobs/"+w.customer()+"/*",
			w.oneOf("state: LEASE_STATE_DONE", "state: LEASE_STATE_PARKED", "state: LEASE_STATE_PARKED cancelled: true"))
	case 5:
		w.send("delete %s", w.item("ready", "done"))
	case 6:
		w.sendWithLabel(key)
	case 7, 8:
		customer := w.customer()
		rule := w.oneOf(`pattern: "jobs/%s/*"`, `pattern: "jobs/*/*" each: true group: %q`)
		w.send("op queue_set {"+rule+" max_running: %d reason: %q}", customer, 5+w.dice.IntN(50), w.marker("jobs/"+customer+"/any"))
	default:
		w.now += 3000
		w.sendCommand(tickCommand())
	}
}

// sendWithLabel makes an event that has the label of a session and the id of a request.
func (w *eraseWalk) sendWithLabel(key string) {
	loop := w.send(`op loop_open {label: "label"}`).Loop
	c := w.command("op edit_items {items {pattern: %q} priority: %d}", key, w.dice.IntN(9))
	c.Loop, c.IdempotencyKey = loop, fmt.Sprint("request", len(w.owners))
	w.sendCommand(c)
}

func (w *eraseWalk) targets() []string {
	customer := w.customer()
	switch w.dice.IntN(6) {
	case 0:
		return []string{w.item("held", "done")}
	case 1:
		return []string{"jobs/*/" + w.oneOf("0", "1"), "jobs/" + customer + "/*"}
	case 2:
		return []string{w.oneOf("results/**", "results/w1/all"), "notes/" + customer + "/**"}
	}
	return []string{"*/" + customer + "/*"}
}

// erase sends all steps of an erasure. Between them, the jobs may go on.
func (w *eraseWalk) erase() {
	targets := w.targets()
	var patterns []state.Pattern
	for _, text := range targets {
		p, _ := state.ParsePattern(text)
		patterns = append(patterns, p)
	}
	matches := func(key string) bool {
		return slices.ContainsFunc(patterns, func(p state.Pattern) bool { return p.Match(key) })
	}
	jobsGoOn := strings.HasPrefix(targets[0], "*/") && w.dice.IntN(2) == 0
	if !jobsGoOn {
		w.settle()
	}
	w.lookAtRecords()
	before, grants := w.board(), w.heldLeases(matches)
	total, isRefused := w.sendSteps(targets, func() {
		if !jobsGoOn {
			return
		}
		w.settle()
		w.work()
		if jobs := w.heldLeases(matches); len(jobs) > 0 {
			w.seen["late child"] += w.postChild(jobs[len(jobs)-1])
		}
	})
	if isRefused {
		w.seen["refused"]++
		w.wantSameValues(before, func(string) bool { return false })
		return
	}
	for n, owners := range w.owners {
		w.isErased[n] = w.isErased[n] || slices.ContainsFunc(owners, matches)
	}
	w.lookAtRecords()
	w.wantNothingLeft(patterns)
	if !jobsGoOn {
		w.wantSameValues(before, matches)
		w.wantPreviewed(before, targets, total)
	}
	for _, grant := range grants {
		if !w.board().Closed() {
			w.wantFenced(grant)
		}
	}
	w.twin = nil
}

func (w *eraseWalk) sendSteps(targets []string, between func()) (total *boardpb.Tally, isRefused bool) {
	w.isErasing = true
	defer func() { w.isErasing = false }()
	total = new(boardpb.Tally)
	for from, steps := "", 0; steps < 1000; steps++ {
		if steps%16 == 1 {
			w.copyBoard()
		}
		c := w.command("op erase {}")
		c.Loop, c.IdempotencyKey = "", fmt.Sprint("erase", w.index)
		c.GetErase().Targets, c.GetErase().From = targets, from
		got := w.sendCommand(c)
		switch got.Code {
		case boardpb.Code_CODE_UNAVAILABLE:
			w.lookAtRecords()
			w.sendCommand(tickCommand())
			continue
		case boardpb.Code_CODE_NOT_FOUND:
			return nil, true
		}
		again := w.sendCommand(c)
		if got.Code != 0 || again.Key != got.Key || again.Version != got.Version || !proto.Equal(again.Tally, got.Tally) {
			w.t.Fatalf("a step was answered %v, and then %v", got, again)
		}
		total.Purged += got.Tally.Purged
		total.PurgedResults += got.Tally.PurgedResults
		w.seen["stopped"] += int(got.Tally.Held)
		w.seen["results"] += int(got.Tally.PurgedResults)
		if from = got.Key; from == "" {
			if w.board().Unsettled() || got.Version != w.fsm.View().Cluster().ScrubIndex {
				w.t.Fatalf("the last step has left work behind the scrub point: %v", got)
			}
			w.copyBoard()
			return total, false
		}
		w.seen["several steps"]++
		between()
	}
	w.t.Fatalf("the erasure of %v does not end", targets)
	return nil, false
}

// copyBoard checks that a snapshot passes the checks of an import. From then on, the restored snapshot gets each entry too.
func (w *eraseWalk) copyBoard() {
	w.twin = w.paced(w.restored())
	if w.twin.View().MemoryUsed() != w.fsm.View().MemoryUsed() {
		w.t.Fatal("a snapshot counts other memory")
	}
	everyBoardReplays(w.t, w.fsm.View())
}

var markerText = regexp.MustCompile(`mk(\d+)x`)

// lookAtRecords fails for an erased marker, and for any marker in a field that is declared to hold no such text.
func (w *eraseWalk) lookAtRecords() {
	_ = w.fsm.View().Export(func(r *boardpb.SnapshotRecord) error {
		w.seen[r.GetFollowUp().GetKind().String()]++
		eachText(r.ProtoReflect(), func(field protoreflect.FieldDescriptor, text string) {
			if name := nameOfField(field); name == "Event.label" || name == "Event.idempotency_key" {
				w.seen[name]++ // the session and the remembered result have these too, so they cannot be markers
			}
			if !strings.Contains(text, "mk") {
				return
			}
			for _, found := range markerText.FindAllStringSubmatch(text, -1) {
				var n int
				if _, err := fmt.Sscan(found[1], &n); err != nil || w.isErased[n] {
					w.t.Fatalf("%s of %v was erased, and is still in %v", found[0], w.owners[n], r)
				}
				if name := nameOfField(field); w.seen[name] == 0 && declaredFates(w.t)[name] == isName {
					w.t.Fatalf("%s is declared to be a name, and holds a user's text: %v", name, r)
				}
				w.seen[nameOfField(field)]++
			}
		})
		return nil
	})
}

// eachText visits the texts and bytes in a message.
func eachText(m protoreflect.Message, each func(protoreflect.FieldDescriptor, string)) {
	m.Range(func(d protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		visit := func(v protoreflect.Value) {
			switch v := v.Interface().(type) {
			case string:
				each(d, v)
			case []byte:
				each(d, string(v))
			case protoreflect.Message:
				eachText(v, each)
			}
		}
		visit(v)
		for i := 0; d.IsList() && i < v.List().Len(); i++ {
			visit(v.List().Get(i))
		}
		return true
	})
}

func (w *eraseWalk) heldLeases(matches func(key string) bool) (grants []*boardpb.LeaseRef) {
	w.board().Leases("", func(key string, l *boardpb.Lease) bool {
		if matches(key) && l.State == boardpb.LeaseState_LEASE_STATE_HELD {
			grants = append(grants, &boardpb.LeaseRef{Key: key, Generation: l.Generation})
		}
		return true
	})
	return grants
}

// wantNothingLeft also checks that no item is ready without its prerequisites, and that no job waits for an item that is gone.
func (w *eraseWalk) wantNothingLeft(patterns []state.Pattern) {
	b := w.board()
	_ = b.Export(func(r *boardpb.SnapshotRecord) error {
		key := cmp.Or(r.GetEntry().GetKey(), r.GetSpared().GetKey(), r.GetLease().GetKey(), r.GetJobStep().GetKey(), r.GetJobWait().GetKey(),
			r.GetAwaited().GetKey(), r.GetItemCounts().GetKey(), r.GetItemReview().GetKey())
		if slices.ContainsFunc(patterns, func(p state.Pattern) bool { return p.Match(key) }) {
			w.t.Fatalf("the erasure of %v has left %v", patterns, r)
		}
		if a := r.GetAwaited(); a.GetName() != "" && a.Status == boardpb.Awaited_STATUS_UNSPECIFIED && b.Lease(a.Item) == nil {
			if wait := b.JobWait(a.Key, a.Name); wait.State == boardpb.JobWait_STATE_WAITING && wait.Round == a.Round {
				w.t.Fatalf("a job waits for an item that is gone: %v", a)
			}
		}
		return nil
	})
	for _, l := range postedItems(b) {
		lacksNeed := slices.ContainsFunc(l.Needs, func(key string) bool {
			need := b.Lease(key)
			return !state.IsPrerequisite(need, l) || need.ResultRef != "" && len(b.EntryByRef(need.ResultRef).GetValue()) == 0
		})
		if lacksNeed && l.Status() == boardpb.ItemStatus_ITEM_STATUS_READY {
			w.t.Fatalf("an item is ready without its input: %v", l)
		}
	}
}

// wantSameValues compares the versions that an erasure must leave. Retention may remove what an erased item has needed.
func (w *eraseWalk) wantSameValues(before *state.Board, isErased func(key string) bool) {
	before.Keys("", func(key string, k *state.Key) bool {
		mayExpire := w.retains && !strings.HasPrefix(key, "notes/") && !strings.HasPrefix(key, "facts/")
		for _, e := range k.Versions() {
			mayGo := isErased(key) || isErased(e.ForClaim.GetKey()) || e.Triggered || e.Deleted
			if !mayGo && !mayExpire && !proto.Equal(w.board().EntryAt(key, e.Version), e) {
				w.t.Fatalf("an erasure has changed %v", e)
			}
		}
		return true
	})
}

func (w *eraseWalk) wantPreviewed(before *state.Board, targets []string, total *boardpb.Tally) {
	if w.retains {
		return
	}
	preview, refused := erase.PreviewOf(before, everyRole(), targets)
	w.seen["compared"]++
	if refused != nil {
		w.t.Fatalf("the preview of %v is refused: %v", targets, refused)
	}
	if want := preview.Tally; want.Purged != total.Purged || want.PurgedResults != total.PurgedResults {
		w.t.Fatalf("the preview of %v counts %v, and the erasure %v", targets, want, total)
	}
}

// wantFenced lets the holder of an erased item try to store its work, before or after the key is in use again.
func (w *eraseWalk) wantFenced(grant *boardpb.LeaseRef) {
	if w.dice.IntN(2) == 0 {
		w.send("op enqueue {items {key: %q value: %s}}", grant.Key, w.json(grant.Key))
		w.send("claim %s 9s", grant.Key)
	}
	lease := fmt.Sprintf("key: %q generation: %d", grant.Key, grant.Generation)
	for _, op := range []string{`complete {%s result: "1"}`, `append {key: "results/w1/all" value: "1" for_claim {%s}}`, `store_steps {%s steps {name: "s" value: "1"}}`} {
		if got := w.send("op "+op, lease); got.Code != boardpb.Code_CODE_STALE_LEASE && got.Code != boardpb.Code_CODE_NO_LEASE {
			w.t.Fatalf("%s: the holder of an erased item was answered %v", op, got)
		}
	}
	w.seen["fenced"]++
}
