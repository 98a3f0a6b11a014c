package fsm

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// modelRule is a queue rule as the walk has set it, with the times of the grants in its window.
type modelRule struct {
	paused, open  bool
	fair          bool
	running, rate int
	perMs         int64
	grants        []int64
}

// The long tests take many walks, and check that they meet every case.
func TestOneRandomWalkWithSteeringKeepsTheInvariantsOfTheQueue(t *testing.T) {
	w := newQueueWalk(t, 0, map[string]int{}, map[string]string{})
	w.rules = map[string]*modelRule{}
	w.walk(0, 0)
}

func (w *queueWalk) steers() bool { return w.rules != nil && w.board().AtLevel(state.Level3) }

func patternMatches(pattern, key string) bool {
	p, _ := state.ParsePattern(pattern)
	return p.Match(key)
}

func (w *queueWalk) steer() {
	switch n := w.dice.IntN(23); {
	case n == 22 && w.dice.IntN(2) == 0:
		w.repeatRun()
	case n >= 20:
		w.lockPaths()
	case n < 4:
		w.postSteered()
	case n < 6:
		w.cancelItems()
	case n < 10:
		w.retryItems()
	case n < 13:
		w.editItems()
	case n < 17:
		w.setRule()
	case n < 18:
		w.under(w.anyLoop(), `op claim_next {pattern: "%s" duration_ms: 9000 time_limit_ms: 2000 wait_ms: %d}`, w.pattern(), pick(w, 0, 9000))
	case n < 19:
		w.under(w.anyLoop(), `op claim {key: "%s" duration_ms: 9000 time_limit_ms: 100}`, w.keyThatIs("ready"))
	default:
		if l := w.board().Lease(w.keyThatIs("held")); l.Status().Word() == "held" && w.board().Loop(l.Loop) != nil {
			got := w.under(l.Loop, `op release {key: "%s" generation: %d retry_after_ms: 2000}`, l.Key, l.Generation)
			if now := w.board().Lease(l.Key); got.Outcome == boardpb.Outcome_OUTCOME_OK && now.Pending() {
				if w.seen["postponed"]++; now.Attempts != l.Attempts-1 || now.FreeTMs != w.now+2000 {
					w.t.Fatalf("%v was postponed, and is %v", l, now)
				}
			}
		}
	}
}

func (w *queueWalk) someItems(most int) (keys []string) {
	for range w.dice.IntN(most + 1) {
		if key := w.key(); w.items[key] != nil && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (w *queueWalk) someAfter() []string {
	return append(w.someItems(1), pick(w, nil, []string{"claims/a*"}, []string{"claims/*"}, []string{"*/*1"}, []string{"**"})...)
}

func (w *queueWalk) postSteered() {
	item := w.newItem(w.keyThatIs("unposted"))
	item.Assignee, item.After, item.Needs = pick(w, "", "w1", "w2"), w.someAfter(), w.someItems(1)
	if !slices.Contains(item.After, item.Key) && !slices.Contains(item.Needs, item.Key) {
		if w.enqueue(&boardpb.Enqueue{Items: []*boardpb.Item{item}}).Field == "cycle" {
			w.seen["cycle"]++
		}
	}
}

// selection picks a pattern or one key, and returns the items that it has in the statuses.
func (w *queueWalk) selection(statuses ...string) (s *boardpb.Selection, items []*postedItem) {
	s = &boardpb.Selection{Pattern: pick(w, "**", "claims/a*", "*/*1", "*/b*", w.keyThatIs(statuses...), w.keyThatIs(statuses...))}
	for _, word := range statuses {
		s.Statuses = append(s.Statuses, boardpb.ItemStatus(boardpb.ItemStatus_value["ITEM_STATUS_"+strings.ToUpper(word)]))
	}
	for _, key := range slices.Sorted(maps.Keys(w.items)) {
		if patternMatches(s.Pattern, key) && slices.Contains(statuses, w.status(w.items[key])) {
			items = append(items, w.items[key])
		}
	}
	return s, items
}

// dryAndForReal sends a command as a dry run first, which must change nothing and count the same.
func (w *queueWalk) dryAndForReal(s *boardpb.Selection, c *boardpb.Command, taken func()) *boardpb.Result {
	loop, rev := w.anyLoop(), w.board().Rev()
	s.DryRun = true
	dry := w.sendUnder(loop, c)
	if dry.Outcome == boardpb.Outcome_OUTCOME_OK && w.board().Rev() > rev+1 { // one is for the loop
		w.t.Fatalf("the dry run %v changed the board", c)
	}
	s.DryRun, w.onTaken = false, taken
	got := w.sendUnder(loop, c)
	if w.onTaken = nil; got.Tally != nil && got.Tally.Skipped == 0 && dry.Tally.String() != got.Tally.String() {
		w.t.Fatalf("%v counted %v, and its dry run %v", c, got.Tally, dry)
	}
	return got
}

func (w *queueWalk) cancelItems() {
	w.anyLoop()
	s, items := w.selection("ready", "delayed", "blocked", "held", "parked")
	op, selected, holders := &boardpb.CancelItems{Items: s, Dependents: w.dice.IntN(2) == 0}, len(items), []*boardpb.Lease{}
	for i := 0; op.Dependents && i < len(items); i++ {
		for _, other := range w.items {
			if status := w.status(other); slices.Contains(other.needs, items[i]) && status != "done" && status != "cancelled" && !slices.Contains(items, other) {
				items = append(items, other)
			}
		}
	}
	for _, item := range items {
		if w.status(item) == "held" {
			holders = append(holders, w.board().Lease(item.key))
		}
	}
	got := w.dryAndForReal(s, &boardpb.Command{Op: &boardpb.Command_CancelItems{CancelItems: op}}, nil)
	if got.Tally == nil {
		return
	}
	if t := got.Tally; int(t.Changed) != selected || int(t.Dependents) != len(items)-selected || int(t.Held) != len(holders) {
		w.t.Fatalf("%v counted %v, want %d of %d items and %d holders", op, t, selected, len(items), len(holders))
	}
	w.seen["cancelled a dependent"] += len(items) - selected
	for _, item := range items {
		if w.items[item.key] == item && w.status(item) != "cancelled" {
			w.t.Fatalf("after %v, %s is %s", op, item.key, w.status(item))
		}
	}
	for _, l := range holders {
		if w.seen["cancelled a holder"]++; w.board().Loop(l.Loop) != nil {
			if late := w.under(l.Loop, "complete %s gen=%d result=1", l.Key, l.Generation); late.Outcome == boardpb.Outcome_OUTCOME_OK {
				w.t.Fatalf("%s took a result after its cancel", l.Key)
			}
		}
	}
}

func (w *queueWalk) retryItems() {
	s, items := w.selection(pick(w, []string{"parked"}, []string{"cancelled"}, []string{"done"}, []string{"parked", "cancelled", "done", "delayed"})...)
	if l := w.board().Lease(s.Pattern); l != nil && !l.Posted && slices.Contains(s.Statuses, l.Status()) {
		items = append(items, &postedItem{key: l.Key}) // a key that was claimed without a post comes back if it is named
	}
	before := w.board().Rev()
	got := w.dryAndForReal(s, &boardpb.Command{Op: &boardpb.Command_RetryItems{RetryItems: &boardpb.RetryItems{Items: s, Note: "again"}}}, nil)
	if got.Tally == nil {
		return
	}
	back := 0
	for _, item := range items {
		l := w.board().Lease(item.key)
		isClaimable := l.State == boardpb.LeaseState_LEASE_STATE_FREE || l.State == boardpb.LeaseState_LEASE_STATE_HELD
		isBack := isClaimable || l.Lineage.GetLacksInput() && l.Rev > before // the board parks such an item again after the retry
		if isBack && (!l.Posted || l.Retried.GetNote() == "again") {
			back++
		}
	}
	if w.seen["retried"] += back; int(got.Tally.Changed) != back || back+int(got.Tally.Skipped) != len(items) {
		w.t.Fatalf("the retry of %v counted %v, and %d of %d items are back", s, got.Tally, back, len(items))
	}
}

func (w *queueWalk) editItems() {
	s, items := w.selection("ready", "delayed", "blocked", "parked", "cancelled", "done")
	op := &boardpb.EditItems{Items: s, Priority: new(w.dice.Uint32N(3) * 4)}
	switch w.dice.IntN(5) {
	case 0:
		op.Needs = &boardpb.KeyList{Keys: w.someItems(2)}
	case 1:
		op.After = &boardpb.KeyList{Keys: w.someAfter()}
	case 2:
		op.Assignee = new(pick(w, "", "w1", "w2"))
	case 3:
		op.Value = []byte(w.value())
	default:
		op.DelayMs = new(pick[int64](w, 0, 2000))
	}
	got := w.dryAndForReal(s, &boardpb.Command{Op: &boardpb.Command_EditItems{EditItems: op}}, func() {
		for _, item := range items {
			w.edit(item, op)
		}
	})
	if got.Field == "cycle" {
		w.seen["cycle"]++
	}
	if got.Tally != nil && int(got.Tally.Changed) != len(items) {
		w.t.Fatalf("%v counted %v, want %d", op, got.Tally, len(items))
	}
}

func (w *queueWalk) edit(item *postedItem, op *boardpb.EditItems) {
	w.seen["edited"]++
	item.priority, item.input = *op.Priority, cmp.Or(string(op.Value), item.input)
	if op.Assignee != nil {
		item.assignee = *op.Assignee
	}
	if op.After != nil {
		item.after = op.After.Keys
	}
	if op.Needs != nil {
		item.needs = nil
		for _, key := range op.Needs.Keys {
			item.needs = append(item.needs, w.items[key])
		}
	}
}

func (w *queueWalk) setRule() {
	op := &boardpb.QueueSet{Pattern: pick(w, "**", "claims/*", "claims/a*", "*/*1")}
	rule := *cmp.Or(w.rules[op.Pattern], &modelRule{})
	switch w.dice.IntN(4) {
	case 0:
		rule.paused = w.dice.IntN(4) == 0
		op.Paused = &rule.paused
	case 1:
		rule.running = pick(w, 0, 1, 2, 3)
		op.MaxRunning = new(uint32(rule.running))
	case 2:
		if rule.rate, rule.perMs = pick(w, 0, 1, 2, 3), pick[int64](w, 1000, 3000); rule.rate == 0 {
			rule.grants = nil
		}
		op.Rate = &boardpb.Rate{Count: uint32(rule.rate), PerMs: rule.perMs}
	default:
		rule.open = w.dice.IntN(4) == 0
		op.Open = &rule.open
	}
	if w.board().AtLevel(state.Level5) {
		rule.fair = w.counter%2 == 0
		op.Fair = &rule.fair
	}
	loop := w.anyLoop()
	w.onTaken = func() { w.rules[op.Pattern] = &rule }
	w.sendUnder(loop, &boardpb.Command{Op: &boardpb.Command_QueueSet{QueueSet: op}})
	w.onTaken = nil
}

func (w *queueWalk) running(pattern string) (n int) {
	w.board().Leases("", func(key string, l *boardpb.Lease) bool {
		if l.State == boardpb.LeaseState_LEASE_STATE_HELD && !state.IsPathLock(key) && patternMatches(pattern, key) {
			n++
		}
		return true
	})
	return n
}

// mayTakeTheTurnOf lists the items that fair turns may put before the most urgent one: those of the groups with the
// fewest running items. Which of these has waited longest is a matter for ruleWalk.
func (w *queueWalk) mayTakeTheTurnOf(urgent *postedItem, claimed, principal string) (items map[string]*postedItem) {
	for _, pattern := range slices.Sorted(maps.Keys(w.rules)) {
		if urgent == nil || !w.rules[pattern].fair || !patternMatches(pattern, urgent.key) {
			continue
		}
		fewest := math.MaxInt
		for key, item := range w.items {
			if w.status(item) != "ready" || !patternMatches(claimed, key) || !patternMatches(pattern, key) || w.passesOver(item, principal) {
				continue
			}
			space, _, _ := strings.Cut(key, "/")
			running := w.running(cmp.Or(map[string]string{"**": space + "/*", "*/*1": space + "/*1"}[pattern], key))
			if running < fewest {
				fewest, items = running, map[string]*postedItem{}
			}
			if running == fewest {
				items[key] = item
			}
		}
		break
	}
	return items
}

// heldBack says why the rules would not grant some keys together now, or "".
func (w *queueWalk) heldBack(keys ...string) string {
	for _, pattern := range slices.Sorted(maps.Keys(w.rules)) {
		rule, grants, leases := w.rules[pattern], 0, 0
		for _, key := range keys {
			if patternMatches(pattern, key) {
				if grants++; w.board().Lease(key).GetState() != boardpb.LeaseState_LEASE_STATE_HELD {
					leases++
				}
			}
		}
		switch {
		case grants == 0:
		case rule.paused:
			return "paused"
		case rule.running > 0 && leases > 0 && w.running(pattern)+leases > rule.running:
			return "running_limit"
		case rule.rate > 0 && len(rule.grants)+grants > rule.rate:
			return "rate_limit"
		}
	}
	return ""
}

// checkGrants reads the new events, and holds each grant to the rules and to its item.
func (w *queueWalk) checkGrants() {
	b := w.board()
	for _, rule := range w.rules {
		rule.grants = slices.DeleteFunc(rule.grants, func(t int64) bool { return t+rule.perMs <= w.now })
	}
	takeover := map[string]bool{}
	b.Events(w.checkedRev+1, 0, false, func(ev *boardpb.Event) bool {
		takeover[ev.Key] = takeover[ev.Key] || ev.Cause == boardpb.EndedBy_ENDED_BY_TAKEOVER
		if ev.Cause == boardpb.EndedBy_ENDED_BY_TIME_LIMIT {
			w.seen["time_limit"]++
		}
		if ev.Kind != boardpb.Kind_KIND_CLAIM && ev.Kind != boardpb.Kind_KIND_RECLAIM {
			return true
		}
		for pattern, rule := range w.rules {
			if !patternMatches(pattern, ev.Key) {
				continue
			}
			if rule.rate > 0 {
				rule.grants = append(rule.grants, ev.TMs)
			}
			if rule.paused || len(rule.grants) > rule.rate || rule.running > 0 && !takeover[ev.Key] && w.running(pattern) > rule.running {
				w.t.Fatalf("%v breaks the rule %+v of %s", ev, rule, pattern)
			}
		}
		if item := w.items[ev.Key]; item != nil && len(item.after) > 0 && !takeover[ev.Key] {
			if w.seen["last step granted"]++; w.awaits(item) {
				w.t.Fatalf("%s started before %v had ended", ev.Key, item.after)
			}
		}
		return true
	})
	w.checkedRev = b.Rev()
	for key, item := range w.items {
		l := b.Lease(key)
		if l.State == boardpb.LeaseState_LEASE_STATE_HELD && item.assignee != "" && l.Owner != item.assignee {
			w.t.Fatalf("%s holds %s, which is assigned to %s", l.Owner, key, item.assignee)
		}
		if l.TimeLimitMs > 0 && w.now >= max(l.AcquiredTMs+l.TimeLimitMs, b.Cluster().GraceUntilMs) {
			w.t.Fatalf("%s is still held after its time limit", key)
		}
		if w.waitsForItself(item, item, map[*postedItem]bool{}) {
			w.t.Fatalf("%s waits for itself", key)
		}
	}
}

// covered lists the items that an entry of after stands for.
func (w *queueWalk) covered(entry string) (items []*postedItem) {
	for key, item := range w.items {
		if patternMatches(entry, key) && !slices.Contains(item.after, entry) {
			items = append(items, item)
		}
	}
	return items
}

func (w *queueWalk) pending(item *postedItem) bool {
	return w.items[item.key] == item && w.board().Lease(item.key).Pending()
}

func (w *queueWalk) isOpen(entry string) bool {
	p, _ := state.ParsePattern(entry)
	for pattern, rule := range w.rules {
		if q, _ := state.ParsePattern(pattern); rule.open && !p.Literal() && q.Overlaps(p) {
			return true
		}
	}
	return false
}

// listsBefore returns the unfinished lists that an item waits for through an entry. Which lists those are is the board's word.
func (w *queueWalk) listsBefore(item *postedItem, entry string) []state.OpenList {
	p, _ := state.ParsePattern(entry)
	if p.Literal() {
		return nil
	}
	return w.board().AwaitedLists(w.board().Lease(item.key), p)
}

// unmatched lists the patterns that the board says no item has matched. That must be so today, too.
func (w *queueWalk) unmatched(item *postedItem) (entries []string) {
	state.Patterns(item.after, func(entry string, bit uint32) {
		if w.board().Lease(item.key).Unmatched&bit != 0 && len(w.covered(entry)) == 0 {
			entries = append(entries, entry)
		}
	})
	return entries
}

func (w *queueWalk) awaits(item *postedItem) bool {
	return len(w.unmatched(item)) > 0 || slices.ContainsFunc(item.after, func(entry string) bool {
		return w.isOpen(entry) || len(w.listsBefore(item, entry)) > 0 || slices.ContainsFunc(w.covered(entry), w.pending)
	})
}

func (w *queueWalk) awaitsInVain(item *postedItem) bool {
	hasStalledList := func(entry string) bool {
		return slices.ContainsFunc(w.listsBefore(item, entry), func(list state.OpenList) bool { return list.HasStalled })
	}
	isClosed := func(entry string) bool { return !w.isOpen(entry) && len(w.listsBefore(item, entry)) == 0 }
	return slices.ContainsFunc(item.after, hasStalledList) || slices.ContainsFunc(w.unmatched(item), isClosed) ||
		slices.ContainsFunc(item.after, func(entry string) bool { return slices.ContainsFunc(w.covered(entry), w.stuck) })
}

func (w *queueWalk) waitsForItself(item, from *postedItem, visited map[*postedItem]bool) bool {
	if !w.pending(from) || visited[from] {
		return false
	}
	visited[from] = true
	waits := slices.Clone(from.needs)
	for _, entry := range from.after {
		waits = append(waits, w.covered(entry)...)
	}
	return slices.ContainsFunc(waits, func(other *postedItem) bool { return other == item || w.waitsForItself(item, other, visited) })
}

// passesOver tells whether a principal's claim must leave a ready item alone.
func (w *queueWalk) passesOver(item *postedItem, principal string) bool {
	why := w.heldBack(item.key)
	if item.assignee != "" && item.assignee != principal {
		why = "assigned"
	}
	w.seen[why]++
	return why != ""
}

// checkProgress compares the counts that end a worker with the model's.
func (w *queueWalk) checkProgress(pattern, principal string) {
	var cancelled, forOthers uint64
	for key, item := range w.items {
		switch {
		case !patternMatches(pattern, key):
		case w.status(item) == "cancelled":
			cancelled++
		case w.pending(item) && item.assignee != "" && item.assignee != principal && !w.stuck(item):
			forOthers++
		}
	}
	if got, _ := board.ProgressOf(w.board(), pattern); got.Counts.Cancelled != cancelled || got.For(principal).ForOthers != forOthers {
		w.t.Fatalf("%s has %+v for %s, want %d cancelled and %d for others", pattern, got, principal, cancelled, forOthers)
	}
}
