//go:build medium || long

package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"raftboard/fsm/board"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The properties of a board on which everything is switched on. They hold from feature level 5 on.
const (
	toldOfGone     = "a step is told how many of its inputs are gone"
	toldOfOutdated = "a step is told of an input that was sent back"
	awaitsFeeders  = "a step waits for the items that feed its triggers"
	awaitsOwed     = "a step waits for the items that triggers owe"
	sparesFiles    = "retention spares the files that a step waits for"
	withdrawsStale = "a retry with dependents withdraws triggered items"
	flagsInvalid   = "exactly what rests on an invalidated record is flagged"
	citesItsCause  = "an item may cite its cause"
	circlesEnd     = "circles end"
)

// fact is a version as the oracle knows it. The oracle forgets nothing.
type fact struct {
	from                       []*fact
	invalid, hasFile           bool
	outdated                   bool // the board had to see that it was sent back, or made from such a result
	sentBack                   bool
	uncertain                  bool // inputs came or went while it was made
	item                       *tracedItem
	begunAt, doneAt, removedAt int
}

func (f *fact) restsOn(test func(*fact) bool) bool {
	seen := map[*fact]bool{}
	for todo := slices.Clone(f.from); len(todo) > 0; todo = todo[1:] {
		if test(todo[0]) {
			return true
		} else if !seen[todo[0]] {
			seen[todo[0]], todo = true, append(todo, todo[0].from...)
		}
	}
	return false
}

type tracedItem struct {
	key            string
	lease          *boardpb.Lease // as it was seen last
	input, cause   *fact
	causeRef       string
	attempt        *fact // the result that it is making, or has made
	rootAt, seenAt int   // when the first item of its chain was posted, and when it was posted or came back
	postedAt       int
	grantedAt      int
}

// lineageOracle follows a board from outside, and works out naively what each grant must say.
type lineageOracle struct {
	*queueRig
	clock     int
	rev       uint64
	items     map[string]*tracedItem
	facts     map[string]*fact
	removed   []*fact
	stepsDone map[string][]*fact // by pattern
	paused    bool               // the conversions
	crowded   bool
	seen      map[string]int
	broken    map[string]string
}

// constant: for each stage that a trigger on done items posts, the stages that feed it.
var feedingStages = map[string][]string{"claims/review/*": {"claims/convert/*"}, "claims/publish/*": {"claims/convert/*", "claims/review/*"}}

func inStage(pattern, key string) bool {
	ok, _ := path.Match(pattern, key)
	return ok
}

func (o *lineageOracle) want(holds bool, property, format string, args ...any) {
	if o.t.Helper(); holds {
		return
	}
	what := fmt.Sprintf("entry %d: ", o.index) + fmt.Sprintf(format, args...)
	if o.board().AtLevel(state.Level5) {
		o.t.Fatalf("%s, but at %s", property, what)
	}
	o.broken[property] = cmp.Or(o.broken[property], what)
}

func (o *lineageOracle) itemsOf(pattern string) (items []*tracedItem) {
	for _, key := range slices.Sorted(maps.Keys(o.items)) {
		if inStage(pattern, key) {
			items = append(items, o.items[key])
		}
	}
	return items
}

func (it *tracedItem) is(statuses ...string) bool {
	return it != nil && slices.Contains(statuses, it.lease.Status().Word())
}

// observe notices what a command has done to the items.
func (o *lineageOracle) observe(byRetention bool) {
	b, before := o.board(), o.itemsOf("*/*/*")
	o.clock++
	b.Events(o.rev+1, 0, false, func(ev *boardpb.Event) bool { // retention may have removed a withdrawn item already
		if it := o.items[ev.Key]; ev.Kind == boardpb.Kind_KIND_REOPEN {
			it.attempt.sentBack, it.lease.State = true, boardpb.LeaseState_LEASE_STATE_PARKED
			o.outdate(it.attempt)
		}
		return true
	})
	o.rev = b.Rev()
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		it := o.items[key]
		if !l.Posted || key == "ballast" {
			return true
		} else if it == nil {
			it = o.newItem(l)
		} else if l.Pending() && !it.lease.Pending() {
			it.seenAt = o.clock
		}
		it.lease = state.CloneLease(l)
		return true
	})
	for _, it := range before {
		if b.Lease(it.key).GetPosted() {
			continue
		}
		_, hadStep := o.stepsDone[path.Dir(it.key)+"/*"]
		if delete(o.items, it.key); it.is("done") && (hadStep || b.Key(it.key) == nil) { // what was deleted before the first step never was an input
			it.attempt.removedAt, o.removed = o.clock, append(o.removed, it.attempt)
			o.checkRemoval(it, byRetention)
		}
	}
}

func (o *lineageOracle) newItem(l *boardpb.Lease) *tracedItem {
	e := o.board().EntryAt(l.Key, l.PostedVersion)
	it := &tracedItem{key: l.Key, input: &fact{}, rootAt: o.clock, seenAt: o.clock, postedAt: o.clock}
	for _, ref := range e.Cites {
		it.input.from = append(it.input.from, o.facts[ref])
	}
	if e.Triggered {
		if it.cause, it.causeRef = it.input.from[0], e.Cites[0]; it.cause.item != nil {
			it.rootAt = it.cause.item.rootAt
		}
	}
	for _, stage := range l.After {
		if o.stepsDone[stage] == nil {
			o.stepsDone[stage] = []*fact{}
		}
	}
	o.items[l.Key], o.facts[state.EntryRef(e)] = it, it.input
	return it
}

// outdate follows only items that are on the board, because a removed one is not found.
func (o *lineageOracle) outdate(f *fact) {
	f.outdated = true
	for _, it := range o.items {
		if it.is("done", "held") && !it.attempt.outdated && (it.cause == f || slices.Contains(it.attempt.from, f)) {
			o.outdate(it.attempt)
		}
	}
}

// isOfRun tells that no step which was done before this one was posted has seen a result.
func (o *lineageOracle) isOfRun(step *tracedItem, f *fact) bool {
	return o.isNewAt(step.postedAt, step, f)
}

func (o *lineageOracle) isNewAt(clock int, step *tracedItem, f *fact) bool {
	return !slices.ContainsFunc(o.stepsDone[step.lease.After[0]], func(earlier *fact) bool { return earlier.doneAt < clock && f.doneAt < earlier.begunAt })
}

// lacks tells whether a step must be told of a removed result. From level 7 on, a step that is retried begins a new run, and one that
// gets a result of an earlier run lacks the others of that run.
func (o *lineageOracle) lacks(step *tracedItem, f *fact) bool {
	if !o.board().AtLevel(state.Level7) {
		return o.isOfRun(step, f)
	}
	isOlder := func(input *fact) bool {
		return input.doneAt < f.doneAt && input.item.lease.Lineage.GetAcceptedRev() == 0
	}
	return o.isNewAt(step.seenAt, step, f) || slices.ContainsFunc(o.inputsOf(step), isOlder)
}

// mayBeMoot tells whether a trigger has posted an item for a record that was withdrawn, so that it may be nobody's input.
func (o *lineageOracle) mayBeMoot(it *tracedItem) bool {
	return it.lease.Lineage.GetWithdrawn() == boardpb.Lineage_WITHDRAWN_CAUSE || o.board().AtLevel(state.Level7) && it.cause != nil && it.cause.outdated
}

func (o *lineageOracle) checkRemoval(it *tracedItem, byRetention bool) {
	if o.mayBeMoot(it) {
		return
	}
	for _, step := range o.itemsOf("claims/report/*") {
		if step.lease.Pending() && inStage(step.lease.After[0], it.key) && o.isOfRun(step, it.attempt) {
			o.want(!byRetention || o.crowded || !it.attempt.hasFile, sparesFiles, "%s went while %s waits", it.key, step.key)
		}
	}
}

func (o *lineageOracle) inputsOf(it *tracedItem) (inputs []*fact) {
	for _, source := range slices.Concat(it.lease.Needs, it.lease.After) {
		for _, other := range o.itemsOf(source) {
			if standing := lineage.StandingOf(other.lease); other.is("done") && standing != lineage.Moot && standing != lineage.Invalidated {
				inputs = append(inputs, other.attempt)
			}
		}
	}
	return inputs
}

// checkGrant runs before the board's removals after that grant are observed.
func (o *lineageOracle) checkGrant(got *boardpb.Result) {
	it, gaps := o.items[got.Key], got.InputNotes.GetGaps()
	it.attempt, it.grantedAt = &fact{item: it, begunAt: o.clock, from: append(o.inputsOf(it), it.input)}, o.clock
	it.attempt.outdated = it.cause != nil && it.cause.outdated || slices.ContainsFunc(it.attempt.from, func(f *fact) bool { return f.outdated })
	if it.attempt.outdated {
		o.seen["outdated input"]++
		o.want(gaps.GetOutdatedBy() != "", toldOfOutdated, "%s was granted with %v", it.key, gaps)
	} else if gaps.GetOutdatedBy() != "" {
		o.want(it.attempt.restsOn(func(f *fact) bool { return f.sentBack }), toldOfOutdated, "%s has sound inputs, and was granted with %v", it.key, gaps)
	}
	if len(it.lease.After) == 0 {
		o.want(int(gaps.GetGone()+gaps.GetInvalidated()) == len(it.lease.Needs)-len(o.inputsOf(it)), toldOfGone, "%s was granted with %v", it.key, gaps)
		return
	}
	stage := it.lease.After[0]
	var ofRun, ever uint64
	for _, f := range o.removed {
		if inStage(stage, f.item.key) {
			if ever++; o.lacks(it, f) && !o.mayBeMoot(f.item) {
				ofRun++
			}
		}
	}
	o.seen["gone"] += int(ofRun)
	o.want(ofRun <= gaps.GetGone()+gaps.GetPerhapsGone() && gaps.GetGone() <= ever, toldOfGone, "%s lacks %d to %d inputs, and was granted with %v", it.key, ofRun, ever, gaps)
	o.want(o.feederOf(it) == "", awaitsFeeders, "%s was granted before %s", it.key, o.feederOf(it))
	o.want(!o.owes(stage), awaitsOwed, "%s was granted", it.key)
}

func (o *lineageOracle) owes(stage string) (owes bool) {
	for f := range o.board().Firings {
		owes = owes || slices.ContainsFunc(f.Triggers, func(t *boardpb.Trigger) bool {
			return t.Post+"*" == stage || slices.Contains(feedingStages[stage], t.Post+"*")
		})
	}
	return owes
}

// feederOf is an item that a step must wait for, or "".
func (o *lineageOracle) feederOf(step *tracedItem) string {
	for _, stage := range feedingStages[step.lease.After[0]] {
		for _, it := range o.itemsOf(stage) {
			stuck := slices.ContainsFunc(it.lease.Needs, func(key string) bool { return o.items[key].is("parked", "cancelled") })
			if it.lease.Pending() && it.rootAt < step.seenAt && (it.is("held") || !stuck && (!o.paused || stage != "claims/convert/*")) {
				return it.key
			}
		}
	}
	return ""
}

// checkWaiting holds the steps of a settled board to the same rule, and allows them to wait for nothing else.
func (o *lineageOracle) checkWaiting() {
	for _, step := range o.itemsOf("claims/report/*") {
		stage := step.lease.After[0]
		if step.lease.Lineage.GetHeldUpBy() != "" {
			continue
		}
		if !step.is("ready", "blocked") || step.lease.Unmatched != 0 || slices.ContainsFunc(o.itemsOf(stage), func(it *tracedItem) bool { return it.lease.Pending() }) {
			continue
		}
		if feeder := o.feederOf(step); o.owes(stage) {
			o.seen["waits for an owed item"]++
			o.want(step.is("blocked"), awaitsOwed, "%s is ready", step.key)
		} else {
			o.seen["waits for a feeder"] += len(feeder)
			o.want(step.is("blocked") == (feeder != ""), awaitsFeeders, "%v has the feeder %q", step.lease, feeder)
		}
		p, _ := state.ParsePattern(stage)
		n := board.CountFeeders(o.board(), max(step.lease.PostedPos, step.lease.Lineage.GetAfterPos()), step.key, p)
		// A step waits for a feeder that is stuck behind an outdated result, and is then stuck too.
		isBehindOutdated := n.Stuck > 0 && step.is("blocked") && o.board().AtLevel(state.Level7)
		o.want(isBehindOutdated || step.is("blocked") == (n.Awaited+o.board().OwedItems(p) > 0), awaitsFeeders, "a read counts %+v for %v", n, step.lease)
	}
}

func (o *lineageOracle) noteCompletion(it *tracedItem, got *boardpb.Result, hasFile bool) {
	f := it.attempt
	f.doneAt, f.hasFile, f.uncertain = o.clock, hasFile, !slices.Equal(append(o.inputsOf(it), it.input), f.from)
	o.facts["kv:"+got.ResultRef], it.lease.State = f, boardpb.LeaseState_LEASE_STATE_DONE
	for _, stage := range it.lease.After {
		o.stepsDone[stage] = append(o.stepsDone[stage], f)
		f.uncertain = f.uncertain || slices.ContainsFunc(o.removed, func(gone *fact) bool { return gone.removedAt >= it.grantedAt && inStage(stage, gone.item.key) }) ||
			slices.ContainsFunc(o.itemsOf(stage), func(other *tracedItem) bool { return other.seenAt > it.grantedAt })
	}
}

func (o *lineageOracle) checkFlags() {
	b := o.board()
	for ref, f := range o.facts {
		e := b.EntryByRef(ref)
		if e == nil {
			continue
		}
		m, wrong := b.Mark(e), f.restsOn(func(f *fact) bool { return f.invalid })
		if wrong && f.restsOn(func(f *fact) bool { return f.removedAt > 0 }) {
			o.seen["flagged through a removed item"]++
		}
		if f.uncertain || f.restsOn(func(f *fact) bool { return f.uncertain }) {
			o.want(!wrong || m != nil, flagsInvalid, "%s has no mark", ref)
		} else {
			o.want(wrong == (len(m.GetRestsOn()) > 0) && !m.GetMore(), flagsInvalid, "%s is wrong: %t, and has the mark %v", ref, wrong, m)
		}
	}
}

func (o *lineageOracle) checkFiles() {
	v, stored := o.fsm.View(), map[string]bool{}
	for f := range v.StoredFiles() {
		stored[f.Sha256] = true
	}
	for _, name := range v.BoardNames() {
		for ref, a := range v.Board(name).Attachments() {
			if o.seen["file"]++; !stored[a.Sha256] {
				o.t.Fatalf("the store has given up the file of %s on board %s", strings.TrimPrefix(ref, "kv:"), name)
			}
		}
	}
}
