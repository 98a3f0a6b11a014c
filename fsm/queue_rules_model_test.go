package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	boardpb "raftboard/fsm/pb"
)

// ruleWalk works a queue of teams and users under random rules. It keeps its own plain list of the items, and
// works out from that which item each grant must be.
type ruleWalk struct {
	*queueRig
	dice    *rand.Rand
	clock   int // orders postings, grants and commands
	workers []*walkWorker
	items   []*walkItem // the unfinished ones
	rules   map[string]*walkRule
	seen    map[string]int

	attempts []*walkAttempt // that may still report
	reserved []*walkRule    // whose budgets mayGet takes as held back

	hasGroups bool
}

type walkWorker struct{ name, loop, pattern string }

type walkItem struct {
	key, assignee, needs string
	priority             uint32
	position             int
	holder               *walkWorker
	attempt              *walkAttempt // the newest
}

func (i *walkItem) ready() bool { return i.holder == nil && i.needs == "" }

type walkRule struct {
	pattern string
	segment int // of a key, which names its group
	limit   int
	budget  *walkBudget
	since   map[string]int // by group; nil unless its groups take turns
	fair    bool
	each    *walkEach // nil unless it may have limits for each group

	// These are for the rule of one group.
	of     *walkRule
	name   string
	own    walkLimits
	rate   int
	grants []int64
}

// group is "" for a key outside the rule.
func (r *walkRule) group(key string) string {
	if !patternMatches(r.pattern, key) {
		return ""
	}
	return strings.Split(key, "/")[r.segment]
}

func TestRandomWorkUnderRulesGetsWhatANaiveModelGrants(t *testing.T) {
	seen := map[string]int{}
	for seed := range *queueWalks / 4 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { walkRules(t, seed, seen, func(*ruleWalk) {}) })
	}
	for _, what := range []string{"overtook by claim_next", "overtook by complete", "overtook by work_batch", "overtook by enqueue", "nested turns",
		"spent budget", "spent window", "count of a removed item", "reserved estimate", "replaced estimate"} {
		if seen[what] == 0 {
			t.Errorf("the walks never met the case %q", what)
		}
	}
}

func walkRules(t *testing.T, seed uint64, seen map[string]int, addRules func(*ruleWalk)) {
	w := &ruleWalk{queueRig: newQueueRig(t), dice: rand.New(rand.NewPCG(seed, 5)), rules: map[string]*walkRule{}, seen: seen}
	w.do(levelOf(MaxLevel))
	w.must("board.set default claims/** leased keep:2 attempts:1000 ; jobs/** leased keep:2 attempts:1000") // the model parks nothing
	for i, pattern := range []string{"**", "**", "claims/**", "claims/**", "claims/a/**", "*/*/x/*"} {
		name := fmt.Sprint("w", i+2)
		w.workers = append(w.workers, &walkWorker{name, w.open(name, "n"), pattern})
	}
	for pattern, segment := range map[string]int{"**": 0, "claims/**": 1, "claims/*/x/*": 1, "claims/a/**": 2, "jobs/b*/**": 1} {
		w.rules[pattern] = &walkRule{pattern: pattern, segment: segment}
	}
	addRules(w)
	for step := range walkSteps {
		w.eachStep()
		if step%50 == 49 {
			w.twin = w.restored()
		}
		if w.step(step/60%2 == 0); seed%2 == 1 || w.hasGroups && step%3 == 0 {
			w.budgetStep()
		}
	}
}

func anyOf[T any](w *ruleWalk, options ...T) T { return options[w.dice.IntN(len(options))] }

func (w *ruleWalk) tick() int { w.clock++; return w.clock }

func (w *ruleWalk) those(test func(*walkItem) bool) []*walkItem {
	return slices.DeleteFunc(slices.Clone(w.items), func(i *walkItem) bool { return !test(i) })
}

// outermostFirst lists the rules of a key, or all for "".
func (w *ruleWalk) outermostFirst(key string) []*walkRule {
	rules := slices.SortedFunc(maps.Values(w.rules), func(a, b *walkRule) int { return cmp.Or(a.segment-b.segment, strings.Compare(a.id(), b.id())) })
	return slices.DeleteFunc(rules, func(r *walkRule) bool { return key != "" && r.group(key) == "" })
}

func (r *walkRule) id() string {
	if r.of != nil {
		return r.of.pattern + " " + r.name
	}
	return r.pattern
}

// patternRules leaves out the rules of groups.
func (w *ruleWalk) patternRules() []*walkRule {
	return slices.DeleteFunc(w.outermostFirst(""), func(r *walkRule) bool { return r.of != nil })
}

// step lets a backlog grow or not, because only an empty queue has waiting claims.
func (w *ruleWalk) step(backlog bool) {
	worker, held := anyOf(w, w.workers...), w.those(func(i *walkItem) bool { return i.holder != nil })
	switch n := w.dice.IntN(20); {
	case n < 2:
		w.setRule(anyOf(w, w.patternRules()...))
	case n < 5 && (backlog && len(w.items) < 20 || len(w.items) < 4):
		w.post()
	case n == 5 && len(w.items) > 0: // a refusal must undo the grant
		w.send(worker, w.command("txn claim %s 9s ; delete undeclared", anyOf(w, w.items...).key))
	case n < 11 || len(held) == 0:
		if len(w.waiting()) < 5 {
			w.send(worker, w.command("claim_next %s 1h wait=9m", worker.pattern))
		}
	default:
		w.end(anyOf(w, held...))
	}
}

func (w *ruleWalk) setRule(r *walkRule) {
	r.fair, r.limit = w.dice.IntN(3) > 0, anyOf(w, 0, 0, 0, 0, 1, 4)
	if w.hasGroups {
		r.limit *= 4
	}
	w.setTurns(r)
	w.send(w.workers[0], w.command(`op queue_set {pattern: "%s" fair: %t max_running: %d}`, r.pattern, r.fair, r.limit))
}

func (w *ruleWalk) setTurns(r *walkRule) {
	if !r.fair && !r.limitsGroups() {
		r.since = nil
	} else if r.since == nil {
		r.since = map[string]int{}
		for _, i := range w.those((*walkItem).ready) {
			r.since[r.group(i.key)] = min(i.position, cmp.Or(r.since[r.group(i.key)], i.position))
		}
	}
}

func (w *ruleWalk) post() {
	op := &boardpb.Enqueue{}
	for n := range 1 + w.dice.IntN(8) {
		i := &walkItem{position: w.tick(), priority: anyOf[uint32](w, 1, 5, 5), assignee: anyOf(w, "", "", "", "", "w2", "w3")}
		i.key = fmt.Sprintf("%s/%s/%s/%d", anyOf(w, "claims", "claims", "jobs"), anyOf(w, "a", "a", "b1", "b2"), anyOf(w, "x", "y"), i.position)
		if n > 0 && w.dice.IntN(4) == 0 {
			i.needs = op.Items[n-1].Key
		} else {
			w.arrives(i)
		}
		w.items = append(w.items, i)
		op.Items = append(op.Items, &boardpb.Item{Key: i.key, Value: []byte("1"), Priority: &i.priority, Assignee: i.assignee, Needs: strings.Fields(i.needs)})
	}
	w.send(w.workers[0], &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: op}})
}

// arrives comes before an item is ready. A group that had none begins to wait.
func (w *ruleWalk) arrives(item *walkItem) {
	for _, r := range w.outermostFirst(item.key) {
		if group := r.group(item.key); r.since != nil && len(w.those(func(i *walkItem) bool { return i.ready() && r.group(i.key) == group })) == 0 {
			r.since[group] = w.tick()
		}
	}
}

func (w *ruleWalk) end(item *walkItem) {
	next := &boardpb.ClaimNext{Pattern: item.holder.pattern, DurationMs: new(int64(3_600_000))}
	done := &boardpb.Complete{Key: item.key, Generation: w.board().Lease(item.key).Generation}
	if w.dice.IntN(2) == 0 && (len(w.waiting()) == 0 || !w.heldBack(item) && len(w.budgetsOf(item.key)) == 0) { // the room under a limit would go to a waiting claim
		done.Next = next
	}
	complete := &boardpb.Command{Op: &boardpb.Command_Complete{Complete: done}}
	c := anyOf(w, complete, complete, complete, batchOf(stepOf("", done), stepOf("", next), stepOf("", next)),
		w.command("%s %s gen=%d", anyOf(w, "release", "fail"), done.Key, done.Generation))
	c.WithReport = w.report(item.attempt, item.holder)
	w.send(item.holder, c)
	for _, r := range w.budgetsOf(item.key) {
		if c == complete && r.of == nil { // a group forgets the price with its last item
			r.budget.completed++
		}
	}
}

func (w *ruleWalk) worker(loop string) *walkWorker {
	return w.workers[slices.IndexFunc(w.workers, func(one *walkWorker) bool { return one.loop == loop })]
}

func (w *ruleWalk) waiting() (workers []*walkWorker) {
	w.board().Waits(func(wait *boardpb.Wait) bool { workers = append(workers, w.worker(wait.Loop)); return true })
	return workers
}

// send applies a command, and follows its events one by one.
func (w *ruleWalk) send(from *walkWorker, c *boardpb.Command) {
	if from != nil {
		c.Board, c.Loop, c.IdempotencyKey, c.Actor = "default", from.loop, fmt.Sprint("k", w.tick()), everyRole()
		c.Actor.Principal = from.name
	}
	rev, m := w.board().Rev(), c.ProtoReflect()
	if got := w.apply(c); got.Code != boardpb.Code_CODE_UNSPECIFIED && c.GetTxn() == nil {
		w.t.Fatalf("%v was answered %v", c, got)
	} else if *showWalks {
		w.t.Logf("%v → %v", c, got)
	}
	w.board().Events(rev+1, 0, false, func(ev *boardpb.Event) bool {
		for _, item := range w.those(func(i *walkItem) bool { return i.key == ev.Key }) {
			w.follow(ev, item, string(m.WhichOneof(m.Descriptor().Oneofs().ByName("op")).Name()))
		}
		return true
	})
	for _, worker := range w.waiting() {
		if may, _ := w.mayGet(worker, nil); !may && !w.board().Unsettled() {
			w.t.Fatalf("after %v, %+v waits although it could have an item", c, worker)
		}
	}
	w.checkSums(c)
	w.checkGroups(c)
}

func (w *ruleWalk) follow(ev *boardpb.Event, item *walkItem, command string) {
	switch ev.Kind {
	case boardpb.Kind_KIND_CLAIM:
		worker := w.worker(ev.Loop)
		if may, overtakes := w.mayGet(worker, item); !may {
			want, _ := w.next(worker)
			w.t.Fatalf("%s gave %s to %+v, want %+v", command, item.key, worker, want)
		} else if overtakes {
			w.seen["overtook by "+command]++
		}
		w.countGrant(item)
		item.holder, item.attempt = worker, &walkAttempt{key: item.key, generation: ev.Generation, holder: worker}
		w.attempts = append(w.attempts, item.attempt)
		for _, r := range w.outermostFirst(item.key) {
			if r.since != nil {
				r.since[r.group(item.key)] = w.tick()
			}
		}
	case boardpb.Kind_KIND_RELEASE, boardpb.Kind_KIND_FAIL:
		w.arrives(item)
		item.holder, item.position = nil, w.tick()
	case boardpb.Kind_KIND_COMPLETE:
		w.items = w.those(func(i *walkItem) bool { return i != item })
		for _, i := range w.those(func(i *walkItem) bool { return i.needs == item.key }) {
			w.arrives(i)
			i.needs = ""
		}
	}
}

// running counts under a rule, in one group or for "" in all.
func (w *ruleWalk) running(r *walkRule, group string) int {
	return len(w.those(func(i *walkItem) bool {
		return i.holder != nil && r.group(i.key) != "" && (group == "" || r.group(i.key) == group)
	}))
}

func (w *ruleWalk) heldBack(item *walkItem) bool {
	return slices.ContainsFunc(w.outermostFirst(item.key), func(r *walkRule) bool {
		return r.limit > 0 && w.running(r, "") >= r.limit || w.overBudget(r) || w.atLimit(r) != ""
	})
}

// next is the item that a worker must get, and the one that it would get without fair turns.
func (w *ruleWalk) next(worker *walkWorker) (want, urgent *walkItem) {
	items := w.those(func(i *walkItem) bool {
		return i.ready() && patternMatches(worker.pattern, i.key) && cmp.Or(i.assignee, worker.name) == worker.name && !w.heldBack(i)
	})
	if len(items) == 0 {
		return nil, nil
	}
	slices.SortFunc(items, func(a, b *walkItem) int { return cmp.Or(cmp.Compare(a.priority, b.priority), a.position-b.position) })
	urgent = items[0]
	for _, r := range w.outermostFirst("") {
		first := items[0]
		if r.since == nil || r.group(first.key) == "" {
			continue
		}
		items = slices.DeleteFunc(items, func(i *walkItem) bool { return r.group(i.key) == "" })
		turn := r.group(slices.MinFunc(items, func(a, b *walkItem) int {
			g, h := r.group(a.key), r.group(b.key)
			return cmp.Or(w.running(r, g)-w.running(r, h), r.since[g]-r.since[h])
		}).key)
		if items = slices.DeleteFunc(items, func(i *walkItem) bool { return r.group(i.key) != turn }); first != urgent && first != items[0] {
			w.seen["nested turns"]++
		}
	}
	return items[0], urgent
}
