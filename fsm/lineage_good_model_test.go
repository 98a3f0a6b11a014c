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
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var runWalks = flag.Uint64("run-walks", 8, "seeds of the random model of runs whose results are withdrawn")

// The properties of a run. They hold from feature level 7 on.
const (
	goodOnlyFromGood = "no result is good if something that it was made from has been withdrawn"
	startsFromGood   = "no item starts from a result that is not good"
	startsWhole      = "no item starts without an input that was removed after it was posted, unless that was accepted"
	outdatedForCause = "a result is outdated only if something that it was made from has been withdrawn"
	paysOnce         = "a step before every wait runs once, unless its job was told to start afresh"
	runsEnd          = "every item ends once the outdated ones are redone or accepted"
)

// runWalk runs parts, sums that need them, reports that come after them, triggered checks, and parents that wait. An operator sends
// results back, invalidates, accepts, purges and forks meanwhile. The oracle knows only what each job has really read.
type runWalk struct {
	*queueRig
	dice     *rand.Rand
	counter  int
	limit    int
	made     map[string]*madeValue // results by ref, and steps by value
	attempts map[string]*madeValue // by key: what the running attempt has read
	current  map[string]*madeValue // by key: the result of a done item
	inputs   map[string]*madeValue // by the key of a child: what its job had read when it posted it
	lostAt   map[string]int        // by pattern: the counter at which it last lost a result that its report awaited
	postedAt map[string]int
	accepted map[string]bool   // the items whose gaps somebody has accepted
	keptBy   map[string]uint64 // by a job's key and a ref: the rev at which somebody accepted that answer
	paid     map[string]int    // by key: how often the first step has run since the job was last told to start afresh
	seen     map[string]int
	broken   map[string]string
}

// madeValue is a result, a step or a finding.
type madeValue struct {
	from         []*use
	withdrawnRev uint64
}

type use struct {
	of          *madeValue
	acceptedRev uint64
}

func (v *madeValue) reads(other *madeValue) { v.from = append(v.from, &use{of: other}) }

// isBad tells whether a value was withdrawn by a rev, or made from such a one. With forgives, an accepted use does not count.
func (v *madeValue) isBad(rev uint64, forgives bool) bool {
	return v.withdrawnRev != 0 && v.withdrawnRev <= rev || slices.ContainsFunc(v.from, func(u *use) bool {
		isForgiven := forgives && u.acceptedRev != 0 && u.acceptedRev <= rev
		return !isForgiven && u.of.isBad(rev, forgives)
	})
}

// accept forgives the uses of bad values, also in the steps of a job.
func (v *madeValue) accept(rev uint64) {
	for _, u := range v.from {
		if u.acceptedRev == 0 && u.of.isBad(rev, true) {
			u.acceptedRev = rev
		}
	}
}

func walkRuns(t *testing.T, seeds []uint64, level uint32) (seen map[string]int, broken map[string]string) {
	seen, broken = map[string]int{}, map[string]string{}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &runWalk{queueRig: pipelineAt(t, level, []int{0, 0, 6, 25}[seed%4], ""), dice: rand.New(rand.NewPCG(seed, 4)),
				limit: []int{0, limits.ChangeWork, 8 * limits.ChangeWork}[seed%3], seen: seen, broken: broken,
				made: map[string]*madeValue{}, attempts: map[string]*madeValue{}, current: map[string]*madeValue{}, inputs: map[string]*madeValue{},
				lostAt: map[string]int{}, postedAt: map[string]int{}, accepted: map[string]bool{}, paid: map[string]int{}, keptBy: map[string]uint64{}}
			w.walk()
		})
	}
	return seen, broken
}

func TestAResultOfARandomRunIsGoodOnlyWhileItsInputsAre(t *testing.T) {
	t.Parallel()
	seen, _ := walkRuns(t, walkSeeds(t, *runWalks), MaxLevel)
	for _, what := range []string{"outdated sum", "outdated report", "outdated parent", "outdated job", "outdated child", "moot", "held up", "lacks input",
		"accepted", "forgot steps", "forgotten child", "resumed", "fork", "removed"} {
		if seen[what] == 0 {
			t.Errorf("no walk met the case %q", what)
		}
	}
}

func TestTheRulesOfLevel6HandOnWithdrawnResults(t *testing.T) {
	t.Parallel()
	_, broken := walkRuns(t, []uint64{0, 2}, state.Level6)
	for _, property := range []string{goodOnlyFromGood, startsFromGood, startsWhole} {
		if broken[property] == "" {
			t.Errorf("no walk shows that level 6 breaks the property %q", property)
		}
	}
}

func (w *runWalk) want(holds bool, property, format string, args ...any) {
	if w.t.Helper(); holds {
		return
	}
	what := fmt.Sprintf("entry %d: ", w.index) + fmt.Sprintf(format, args...)
	if w.board().AtLevel(state.Level7) {
		w.t.Fatalf("%s, but at %s", property, what)
	}
	w.broken[property] = cmp.Or(w.broken[property], what)
}

func (w *runWalk) walk() {
	w.must(`op trigger_add {name: "check" on: "claims/sum/*" post: "claims/check/" event: TRIGGER_EVENT_DONE}`)
	w.must(`op trigger_add {name: "verify" on: "facts/*" post: "claims/verify/"}`)
	w.loadSnapshot()
	for range 400 {
		switch n := w.dice.IntN(100); {
		case n < 6:
			w.post()
		case n < 44:
			w.claim()
		case n < 82:
			w.work(w.anyItem("held"))
		case n < 97:
			w.interfere()
		default:
			w.fork()
		}
		if w.board().Unsettled() && w.dice.IntN(6) == 0 {
			w.loadSnapshot()
		}
		if w.dice.IntN(3) > 0 {
			w.drain()
		}
	}
	if w.board().AtLevel(state.Level7) {
		w.finish()
	}
	everyBoardReplays(w.t, w.fsm.View())
}

func (w *runWalk) loadSnapshot() {
	w.fsm, w.twin = w.restored(), w.fsm
	machineOf(w.fsm).state.Budget().Limit, machineOf(w.twin).state.Budget().Limit = w.limit, w.limit
}

func (w *runWalk) next() int {
	w.counter++
	return w.counter
}

func (w *runWalk) oneOf(options ...string) string { return options[w.dice.IntN(len(options))] }

func itemsOn(b *state.Board, prefix string) (items []*boardpb.Lease) {
	b.Leases(prefix, func(key string, l *boardpb.Lease) bool {
		if l.Posted && strings.HasPrefix(key, prefix) {
			items = append(items, state.CloneLease(l))
		}
		return true
	})
	return items
}

func (w *runWalk) anyItem(status string) *boardpb.Lease {
	items := slices.DeleteFunc(itemsOn(w.board(), "claims/"), func(l *boardpb.Lease) bool {
		return l.Status().Word() != status && (status != "outdated" || !lineage.IsOutdated(l))
	})
	if len(items) == 0 {
		return nil
	}
	return items[w.dice.IntN(len(items))]
}

// send applies a command of the worker, or with lead one from outside any job, and looks at what it has done.
func (w *runWalk) send(lead bool, taken func(*boardpb.Result), format string, args ...any) *boardpb.Result {
	c := tickCommand()
	if format != "" {
		c = w.command(format, args...)
	}
	if lead {
		c.Actor.Principal, c.Loop = "lead", ""
	}
	w.now += 10
	before := w.board()
	got := w.apply(c)
	if *showWalks {
		w.t.Logf("%d: %.200v\n\t%.200v", w.index, c.Op, got)
	}
	if got.Code == boardpb.Code_CODE_BAD_REQUEST || got.Code == boardpb.Code_CODE_INTERNAL {
		w.t.Fatalf("%v: %v", c, got)
	}
	if got.Outcome == boardpb.Outcome_OUTCOME_OK && taken != nil {
		taken(got)
	}
	w.observe(before)
	return got
}

func (w *runWalk) drain() {
	for ticks := 0; w.fsm.View().Overdue(); ticks++ {
		if w.send(false, nil, ""); ticks == 10_000 {
			w.t.Fatal("the board does not settle")
		}
	}
}

func (w *runWalk) observe(before *state.Board) {
	b := w.board()
	b.Events(before.Rev()+1, 0, false, func(ev *boardpb.Event) bool {
		switch v := w.current[ev.Key]; {
		case v != nil && ev.Kind == boardpb.Kind_KIND_REOPEN:
			v.withdrawnRev = cmp.Or(v.withdrawnRev, ev.Rev)
			delete(w.current, ev.Key)
		case v != nil && ev.Kind == boardpb.Kind_KIND_DELETE:
			w.seen["removed"]++
			delete(w.current, ev.Key)
			for _, input := range w.inputsFrom(ev.Key) {
				if !input.isBad(ev.Rev, false) { // a job passes a withdrawal on to its children only while it is on the board
					input.from = nil
				}
			}
			if report := reportAfter(ev.Key); b.Lease(report).Pending() {
				w.lostAt[report] = w.next()
			}
		}
		return true
	})
	if !b.Unsettled() {
		w.checkResults(b, b.Rev())
	}
}

// inputsFrom lists the inputs of the children that a job has posted.
func (w *runWalk) inputsFrom(job string) (inputs []*madeValue) {
	for key, input := range w.inputs {
		if strings.HasPrefix(key, strings.Replace(job, "/parent/", "/child/", 1)+"-") {
			inputs = append(inputs, input)
		}
	}
	return inputs
}

// hasSource tells whether a job, which may be nil, starts afresh when another item has a new result.
func hasSource(l *boardpb.Lease) bool { return len(l.GetNeeds())+len(l.GetAfter()) > 0 }

// reportAfter is the key of the report that comes after a part, or of no item.
func reportAfter(part string) string {
	run, _, _ := strings.Cut(strings.TrimPrefix(part, "claims/part/"), "-")
	return "claims/report/" + run
}

func (w *runWalk) checkResults(b *state.Board, rev uint64) {
	for _, l := range itemsOn(b, "claims/") {
		v, standing := w.made[l.ResultRef], lineage.StandingOf(l)
		switch stage := strings.Split(l.Key, "/")[1]; {
		case standing == lineage.Good:
			w.want(!v.isBad(rev, true), goodOnlyFromGood, "%v is good at rev %d", l, rev)
		case standing == lineage.Moot && stage == "child":
			run, _, _ := strings.Cut(strings.TrimPrefix(l.Key, "claims/child/"), "-")
			w.want(b.Awaited("claims/parent/"+run, "", l.Key) == nil, outdatedForCause, "%v is moot at rev %d, and its job still has it", l, rev)
			w.seen["forgotten child"]++
		case standing != lineage.NoResult:
			w.want(v.isBad(rev, false), outdatedForCause, "%v is not good at rev %d", l, rev)
			w.seen["outdated "+stage]++
			if standing == lineage.Moot {
				w.seen["moot"]++
			}
		case lineage.IsOutdated(l):
			w.seen["outdated job"]++
		case l.Lineage.GetHeldUpBy() != "":
			w.seen["held up"]++
		case l.Lineage.GetLacksInput():
			w.seen["lacks input"]++
		}
		w.seen["forgot steps"] += int(b.JobWait(l.Key, "").GetForgottenCount())
	}
}

// post adds a finding, or a run of two parts and one thing of each kind that uses them.
func (w *runWalk) post() {
	n := w.next()
	if w.dice.IntN(4) == 0 {
		w.send(true, func(got *boardpb.Result) { w.made[fmt.Sprint("facts/a@", got.Version)] = &madeValue{} }, "append facts/a %d", n)
		return
	}
	w.drain()
	gaps := ""
	if w.board().AtLevel(state.Level7) && w.dice.IntN(4) == 0 {
		gaps, w.accepted[fmt.Sprint("claims/report/", n)] = "accept_gaps: true", true
	}
	w.postedAt[fmt.Sprint("claims/report/", n)] = n
	source := strings.ReplaceAll(w.oneOf("", "", `needs: "claims/part/N-a"`, `after: "claims/part/N-b"`), "N", fmt.Sprint(n))
	w.send(true, nil, `op enqueue {items {key: "claims/part/%d-a" value: "1"} items {key: "claims/part/%[1]d-b" value: "1"}
		items {key: "claims/sum/%[1]d" value: "1" needs: ["claims/part/%[1]d-a", "claims/part/%[1]d-b"]}
		items {key: "claims/parent/%[1]d" value: "1" %[3]s}
		items {key: "claims/mail/%[1]d" value: "1" needs: "claims/parent/%[1]d" after: "claims/sum/%[1]d"}
		items {key: "claims/report/%[1]d" value: "1" after: "claims/part/%[1]d-*" %[2]s}}`, n, gaps, source)
}

func (w *runWalk) claim() (granted bool) {
	w.drain()
	b := w.board()
	return w.send(false, func(got *boardpb.Result) {
		l, attempt := b.Lease(got.Key), &madeValue{}
		w.attempts[l.Key] = attempt
		read := func(ref string) {
			attempt.reads(w.made[ref])
			w.want(!w.made[ref].isBad(b.Rev(), true) || w.accepted[l.Key], startsFromGood, "%v begins with %s", l, ref)
		}
		if input := b.EntryAt(l.Key, l.PostedVersion); input.Triggered {
			read(strings.TrimPrefix(input.Cites[0], "kv:"))
			if w.accepted[l.Key] {
				attempt.accept(b.Rev())
			}
		}
		if input := w.inputs[l.Key]; input != nil {
			attempt.reads(input)
			w.want(!input.isBad(b.Rev(), true) || w.accepted[l.Key], startsFromGood, "%v begins with what its job made from a withdrawn result", l)
			if w.accepted[l.Key] {
				attempt.accept(b.Rev())
			}
		}
		for _, need := range got.Needs {
			w.want(!need.Purged || w.accepted[l.Key], startsWhole, "%v lacks %s", l, need.Key)
			if need.ResultRef != "" {
				read(need.ResultRef)
			}
		}
		w.want(w.lostAt[l.Key] <= w.postedAt[l.Key] || w.accepted[l.Key], startsWhole, "%v lacks a part", l)
		for _, entry := range l.After {
			b.ItemsOf(l, lineage.Source{Link: lineage.After, Name: entry}, "", func(source *boardpb.Lease) bool {
				if standing := lineage.StandingOf(source); standing == lineage.Invalidated {
					w.want(w.accepted[l.Key], startsWhole, "%v lacks %s", l, source.Key)
				} else if standing != lineage.NoResult {
					read(source.ResultRef)
				}
				return true
			})
		}
	}, "claim_next claims/** 600m").Outcome == boardpb.Outcome_OUTCOME_OK
}

// work runs the job of a held item until it ends, waits or is refused.
func (w *runWalk) work(l *boardpb.Lease) {
	if l == nil {
		return
	}
	j := jobRun{w, l, fmt.Sprintf("key: %q generation: %d", l.Key, l.Generation), &madeValue{from: slices.Clone(w.attempts[l.Key].from)}}
	if !j.step("first") || strings.HasPrefix(l.Key, "claims/parent/") && !j.waitTwice() {
		return
	}
	if w.dice.IntN(12) == 0 {
		w.send(false, nil, "fail %s gen=%d %s", l.Key, l.Generation, w.oneOf("park", ""))
		return
	}
	n := w.next()
	w.send(false, func(got *boardpb.Result) {
		j.mayHaveReadLateInputs()
		w.made[got.ResultRef], w.current[l.Key] = j.read, j.read
		if !strings.HasPrefix(l.Key, "claims/parent/") {
			delete(w.paid, l.Key)
		}
	}, "complete %s gen=%d result=%d %s", l.Key, l.Generation, n, w.oneOf("", "", fmt.Sprint("to=results/w1/", n)))
}

// jobRun is one run of a job. Its methods tell whether the job goes on.
type jobRun struct {
	*runWalk
	item  *boardpb.Lease
	lease string
	read  *madeValue // all that it has read so far
}

// mayHaveReadLateInputs notes the results of parked inputs that came back while the job ran. The board cannot know whether the job has
// read them, so it may outdate the job's result with them, but need not.
func (j jobRun) mayHaveReadLateInputs() {
	const alwaysForgiven = 1
	for _, entry := range j.item.After {
		j.board().ItemsOf(j.item, lineage.Source{Link: lineage.After, Name: entry}, "", func(source *boardpb.Lease) bool {
			if v := j.current[source.Key]; v != nil && lineage.StatusRev(source) > lineage.StatusRev(j.item) {
				j.read.from = append(j.read.from, &use{v, alwaysForgiven})
			}
			return true
		})
	}
}

func (j jobRun) waitTwice() bool {
	run := strings.TrimPrefix(j.item.Key, "claims/parent/")
	first, second := "claims/child/"+run+"-1", "claims/child/"+run+"-2"
	return j.postChild(first) && j.wait("one", first, "claims/sum/"+run) && j.step("second") &&
		j.postChild(second) && j.wait("two", second) && j.step("third")
}

func (j jobRun) postChild(key string) bool {
	j.drain()
	if j.board().Awaited(j.item.Key, "", key) != nil {
		return true
	}
	posted := func(*boardpb.Result) {
		j.inputs[key] = &madeValue{from: slices.Clone(j.read.from)}
		delete(j.accepted, key)
	}
	got := j.send(false, posted, `op enqueue {items {key: %q value: "1"} children: true fence {%s}}`, key, j.lease)
	return j.goesOnAfter(got)
}

// goesOnAfter parks the item if the board has refused a call for good.
func (j jobRun) goesOnAfter(got *boardpb.Result) bool {
	if got.Outcome != boardpb.Outcome_OUTCOME_OK && got.Code != boardpb.Code_CODE_UNAVAILABLE {
		j.send(false, nil, "op fail {%s park: true}", j.lease)
	}
	return got.Outcome == boardpb.Outcome_OUTCOME_OK
}

func (j jobRun) wait(name string, keys ...string) bool {
	j.drain()
	got := j.send(false, nil, `op wait_for {%s name: %q items: ["%s"]}`, j.lease, name, strings.Join(keys, `", "`))
	if !j.goesOnAfter(got) || got.Field != leaseinfo.FieldOver {
		return false
	}
	for _, key := range keys {
		if ref := j.board().Awaited(j.item.Key, name, key).GetResultRef(); ref != "" {
			j.read.from = append(j.read.from, &use{j.made[ref], j.keptBy[j.item.Key+" "+ref]})
		}
	}
	if leaseinfo.LacksResults(j.board().JobWait(j.item.Key, name)) && j.dice.IntN(2) == 0 {
		j.send(false, nil, "op fail {%s park: true failed_wait: %q}", j.lease, name)
		return false
	}
	return true
}

// step reads a stored step, or stores one that is made from all that the job has read.
func (j jobRun) step(name string) (goesOn bool) {
	var stored *madeValue
	j.board().Steps(j.item.Key, name, func(step *boardpb.JobStep) bool {
		if step.Name == name {
			stored = j.made[string(step.Value)]
		}
		return false
	})
	if stored != nil {
		j.read.from = append(j.read.from, stored.from...)
		if name == "first" && j.item.Retried != nil {
			j.seen["resumed"]++
		}
		return true
	}
	value := fmt.Sprint(j.next())
	return j.send(false, func(*boardpb.Result) {
		j.made[value] = &madeValue{from: slices.Clone(j.read.from)}
		if name == "first" && strings.HasPrefix(j.item.Key, "claims/parent/") {
			j.paid[j.item.Key]++
			j.want(j.paid[j.item.Key] == 1 || hasSource(j.item), paysOnce, "%v pays again", j.item)
		}
	}, "op store_steps {%s steps {name: %q value: %q}}", j.lease, name, value).Outcome == boardpb.Outcome_OUTCOME_OK
}

func (w *runWalk) interfere() {
	w.drain()
	const retry = "op retry_items {items {pattern: %q %s} dependents: %t %s}"
	how, dependents := w.oneOf("done", "done", "done", "parked", "parked", "outdated", "outdated", "invalidate", "invalidate", "purge", "accept"), w.dice.IntN(2) == 0
	if !w.board().AtLevel(state.Level7) && (how == "outdated" || how == "accept") {
		return
	}
	switch l := w.anyItem(how); {
	case how == "invalidate":
		w.invalidate()
	case how == "accept":
		w.accept(cmp.Or(w.anyItem(w.oneOf("outdated", "parked", "cancelled")), w.anyItem("outdated")))
	case how == "purge":
		w.send(true, nil, "purge %s done", cmp.Or(w.anyItem("done").GetKey(), "claims/none"))
	case l == nil:
	case how == "outdated":
		w.send(true, nil, retry, l.Key, "", dependents, "outdated: true")
	case how == "done":
		w.send(true, func(*boardpb.Result) { delete(w.paid, l.Key) }, retry, l.Key, "statuses: ITEM_STATUS_DONE", dependents, "")
	default:
		w.send(true, nil, retry, l.Key, "", dependents, "")
	}
}

func (w *runWalk) invalidate() {
	refs := slices.DeleteFunc(slices.Sorted(maps.Keys(w.made)), func(ref string) bool { return w.board().EntryByRef("kv:"+ref) == nil })
	if ref := w.oneOf(append(refs, "")...); ref != "" {
		w.send(true, func(got *boardpb.Result) {
			w.made[ref].withdrawnRev = cmp.Or(w.made[ref].withdrawnRev, got.Rev)
			for key, v := range w.current {
				if v == w.made[ref] {
					delete(w.paid, key)
				}
			}
		}, "invalidate %s", ref)
	}
}

func (w *runWalk) accept(l *boardpb.Lease) {
	if l == nil {
		return
	}
	w.send(true, func(got *boardpb.Result) {
		w.seen["accepted"]++
		if v := w.current[l.Key]; v != nil {
			v.accept(got.Rev)
			w.forgiveOutdated(v, got.Rev)
			w.accepted[l.Key] = w.accepted[l.Key] || l.Lineage.CauseItem != "" || l.Lineage.Withdrawn != 0
		} else {
			w.accepted[l.Key] = true
		}
		for _, input := range w.inputsFrom(l.Key) {
			input.accept(got.Rev)
		}
		// The job keeps its answers and its steps, so its later runs read the same bad values.
		w.board().JobWaits(l.Key, "", func(wait *boardpb.JobWait) bool {
			w.board().AwaitedItems(l.Key, wait.Name, "", func(a *boardpb.Awaited) bool {
				if v := w.made[a.ResultRef]; v != nil && v.isBad(got.Rev, true) {
					w.keptBy[l.Key+" "+a.ResultRef] = got.Rev
				}
				return true
			})
			return true
		})
		w.board().Steps(l.Key, "", func(step *boardpb.JobStep) bool {
			w.made[string(step.Value)].accept(got.Rev)
			return true
		})
	}, "op edit_items {items {pattern: %q} accept: true}", l.Key)
}

// forgiveOutdated forgives the uses of results that the board calls outdated. That includes an accepted result whose source was sent
// back once more, although it has read nothing new.
func (w *runWalk) forgiveOutdated(v *madeValue, rev uint64) {
	for key, result := range w.current {
		for _, u := range v.from {
			if u.of == result && lineage.IsOutdated(w.board().Lease(key)) {
				u.acceptedRev = cmp.Or(u.acceptedRev, rev)
			}
		}
	}
}

// fork checks a fork of an earlier rev against what was withdrawn by then.
func (w *runWalk) fork() {
	w.drain()
	rev := max(w.board().Rev(), 20) - w.dice.Uint64N(20)
	c := w.command("board.fork default copy at=%d", rev)
	twin := w.twin
	w.twin = nil
	if got := w.finishJob(c); got.Outcome == boardpb.Outcome_OUTCOME_OK {
		w.seen["fork"]++
		w.drain()
		w.checkResults(w.fsm.View().Board("copy"), rev)
		everyBoardReplays(w.t, w.fsm.View())
		w.must("board.delete copy")
	}
	if w.drain(); twin != nil {
		w.loadSnapshot()
	}
}

// finish redoes what can be redone, and accepts the rest.
func (w *runWalk) finish() {
	for round := range 40 {
		for w.anyItem("held") != nil || w.claim() {
			w.drain()
			w.work(w.anyItem("held"))
		}
		w.drain()
		if w.anyItem("blocked") == nil && w.anyItem("outdated") == nil {
			return
		}
		w.send(true, nil, `op retry_items {items {pattern: "claims/**"} outdated: true}`)
		w.drain()
		w.send(true, nil, `op retry_items {items {pattern: "claims/**" statuses: [ITEM_STATUS_PARKED, ITEM_STATUS_CANCELLED]}}`)
		w.drain()
		for _, l := range itemsOn(w.board(), "claims/") {
			if lineage.StandingOf(l) == lineage.Invalidated { // it holds up the items that triggers have posted for it
				w.send(true, func(*boardpb.Result) { delete(w.paid, l.Key) }, sendBack, l.Key)
				w.drain()
			} else if round > 2 || l.Lineage.GetLacksInput() {
				w.accept(w.board().Lease(l.Key))
				w.drain()
			}
		}
	}
	w.want(false, runsEnd, "%v is left", cmp.Or(w.anyItem("outdated"), w.anyItem("blocked")))
}
