package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The invariants of the queue that hold from feature level 3 on.
const (
	keepsInput      = "an item has its input"
	endsWaits       = "every wait ends"
	meetsDeadlines  = "no deadline stays overdue"
	postsWholeLists = "a posted list is wholly on the board or was finished"
	servesAtOnce    = "no claim waits for what it could have"
	grantsItsItem   = "a claim that waited for an item gets that item"
	tellsEveryGrant = "nobody holds a lease that no answer named"
)

// violates fails the test at level 3. Below it, the walk notes the fault and goes on.
func (w *queueWalk) violates(invariant, format string, args ...any) {
	w.violatesFrom(state.Level3, invariant, format, args...)
}

func (w *queueWalk) violatesFrom(level uint32, invariant, format string, args ...any) {
	what := fmt.Sprintf("entry %d: ", w.index) + fmt.Sprintf(format, args...)
	if w.board().AtLevel(level) {
		w.t.Fatalf("%s, but at %s", invariant, what)
	}
	w.broken[invariant] = cmp.Or(w.broken[invariant], what)
}

// send applies a command and the ticks that a leader would send after it, and then checks everything.
func (w *queueWalk) send(c *boardpb.Command) *boardpb.Result {
	before := w.fsm.View()
	got := w.applyToBoth(c)
	if *showWalks {
		w.t.Logf("%d @%d %v → %v", w.index, w.now, c, got)
	}
	if got.Code == boardpb.Code_CODE_INTERNAL {
		w.violatesFrom(state.Level4, neverInternal, "%v was answered %v", c, got)
	}
	w.seen[board.CodeName(got.Code)]++
	if got.Field == boardpb.FieldMemoryBudget || got.Field == boardpb.FieldDiskBudget {
		w.seen[got.Field]++
	}
	if w.onTaken != nil && got.Outcome == boardpb.Outcome_OUTCOME_OK {
		w.onTaken()
	}
	if c.GetPurge() != nil && got.Outcome == boardpb.Outcome_OUTCOME_OK {
		w.notePurge(c.GetPurge())
	}
	w.noteAnswer(c, got)
	w.noteServed()
	w.followItems()
	for ticks := 0; w.fsm.View().Overdue(); ticks++ {
		if ticks == 3 {
			w.violates(meetsDeadlines, "%d ticks were not enough", ticks)
			break
		}
		w.apply(&boardpb.Command{Actor: systemActor(), Op: &boardpb.Command_Tick{Tick: &boardpb.Tick{}}})
		w.noteServed()
		w.followItems()
	}
	if w.rules != nil {
		w.checkGrants()
	}
	w.checkItems()
	w.checkWaits()
	if w.repeatsInSteps && before.Cluster().Level == w.level {
		w.repeatInSteps(before, c, got)
	}
	return got
}

func grantOf(key string, generation uint64) string { return fmt.Sprint(key, "#", generation) }

func (w *queueWalk) noteAnswer(c *boardpb.Command, got *boardpb.Result) {
	if c.GetWorkBatch() != nil {
		for _, one := range got.Results {
			w.noteAnswer(nil, one)
		}
		return
	}
	for _, one := range append([]*boardpb.Result{got}, got.Results...) {
		if one.Outcome == boardpb.Outcome_OUTCOME_OK && one.DurationMs > 0 {
			w.granted[grantOf(one.Key, one.Generation)] = true
		}
	}
	if got.Outcome != boardpb.Outcome_OUTCOME_PENDING || got.Replayed || c.GetWaitCancel() != nil {
		return
	}
	wait := &pendingWait{command: c, items: map[string]*postedItem{}, early: !w.board().AtLevel(state.Level3),
		until: w.now + max(c.GetClaim().GetWaitMs(), c.GetClaimNext().GetWaitMs(), c.GetFileWait().GetWaitMs(), c.GetLockPaths().GetWaitMs())}
	for _, key := range state.ClaimedKeys(c.GetClaim()) {
		if item := w.items[key]; item != nil && !item.lockNote {
			wait.items[key] = item
		}
	}
	wait.ruled = w.heldBack(state.ClaimedKeys(c.GetClaim())...) != ""
	w.waits[state.WaitID(c.Actor.Principal, c.Loop, c.Seq, c.IdempotencyKey)] = wait
}

func (w *queueWalk) noteServed() {
	for _, one := range w.served {
		wait := w.waits[one.ID]
		if wait == nil {
			w.t.Fatalf("%s does not wait, and was answered %v", one.ID, one.R)
			return
		}
		if *showWalks {
			w.t.Logf("%s hears %v", one.ID, one.R)
		}
		delete(w.waits, one.ID)
		w.noteAnswer(wait.command, one.R)
		if one.R.Code != boardpb.Code_CODE_UNSPECIFIED {
			w.seen["wait: "+board.CodeName(one.R.Code)]++
		} else {
			w.seen["wait: "+board.OutcomeName(one.R.Outcome)]++
		}
		if wait.ruled {
			w.seen["wait under a rule: "+board.OutcomeName(one.R.Outcome)]++
		}
		for key, item := range wait.items {
			gone := w.board().Lease(key).GetPostedPos() != item.position
			if one.R.Outcome == boardpb.Outcome_OUTCOME_OK && gone && wait.early != w.board().AtLevel(state.Level3) {
				w.violates(grantsItsItem, "%s was granted %s after the item was deleted", one.ID, key)
			}
		}
	}
	w.served = nil
}

func (w *queueWalk) waitIDs() []string { return slices.Sorted(maps.Keys(w.waits)) }

func (w *queueWalk) checkWaits() {
	onBoard := 0
	w.board().Waits(func(*boardpb.Wait) bool { onBoard++; return true })
	if onBoard != len(w.waits) {
		w.t.Fatalf("the board has %d waits, and %v have had no answer", onBoard, w.waitIDs())
	}
	for id, wait := range w.waits {
		if wait.until <= w.now {
			w.violates(endsWaits, "%s is %d ms past its time", id, w.now-wait.until)
		}
		if wait.early != w.board().AtLevel(state.Level3) && !w.mustWait(wait.command) {
			w.violates(servesAtOnce, "%v waits", wait.command)
		}
	}
	w.board().Leases("", func(key string, l *boardpb.Lease) bool {
		if l.State == boardpb.LeaseState_LEASE_STATE_HELD && !state.IsPathLock(key) && !w.granted[grantOf(key, l.Generation)] {
			w.violates(tellsEveryGrant, "%s holds %s", l.Owner, key)
			w.granted[grantOf(key, l.Generation)] = true
		}
		return true
	})
}

// mustWait tells whether something is in the way of a claim, and all of that may still go by itself.
func (w *queueWalk) mustWait(c *boardpb.Command) (waits bool) {
	if next := c.GetClaimNext(); next != nil {
		item, _ := w.mostUrgent(next.Pattern, c.Actor.Principal)
		return item == nil
	}
	var grants []string
	for _, key := range state.ClaimedKeys(c.GetClaim()) {
		l := w.board().Lease(key)
		if item := w.items[key]; item != nil && item.assignee != "" && item.assignee != c.Actor.Principal {
			return false
		}
		if l.Status().Word() != "held" || l.Loop != c.Loop {
			grants = append(grants, key)
		}
		switch l.Status().Word() {
		case "done", "parked", "cancelled":
			return false
		case "held":
			waits = waits || l.Loop != c.Loop && (!c.GetClaim().Takeover || l.Owner != c.Actor.Principal)
		case "blocked", "delayed":
			waits = true
		}
	}
	return waits || w.heldBack(grants...) != "" || c.GetFileWait() != nil || c.GetLockPaths() != nil
}

// checkBatch allows a batch to leave out only as many rows as its answer reports.
func (w *queueWalk) checkBatch(list *postedList, batch []*boardpb.Item, tally *boardpb.Tally) {
	var missing []string
	for _, row := range batch {
		if !w.arrived[string(row.Value)] && !list.excused[row.Key] {
			missing = append(missing, row.Key)
		}
	}
	if w.seen["list"]++; len(missing) > int(tally.Different) {
		w.violates(postsWholeLists, "%v of %s never arrived, and the answer is %v", missing, list.id, tally)
	}
	for _, key := range missing {
		list.excused[key] = !w.board().AtLevel(state.Level3) && w.risesLater
	}
}

// inputOf reads the input of an item as a worker does, or returns "".
func (w *queueWalk) inputOf(l *boardpb.Lease) (value string, generation uint64) {
	if versions, _, _, _ := board.History(w.board(), l.Key, 1, l.PostedVersion+1); len(versions) > 0 && versions[0].Version == l.PostedVersion {
		return string(versions[0].Value), versions[0].Generation
	}
	return "", 0
}

// followItems notices the items that went and those that came.
func (w *queueWalk) followItems() {
	w.followEndings()
	b := w.board()
	for key, item := range w.items {
		if b.Lease(key).GetPostedPos() == item.position {
			continue
		}
		w.seen["removed"]++
		delete(w.items, key)
		for _, other := range w.items {
			if l := b.Lease(other.key); slices.Contains(other.needs, item) && l.GetPostedPos() == other.position && l.State != boardpb.LeaseState_LEASE_STATE_DONE && !l.Cancelled {
				w.t.Fatalf("%s was removed although %s needs it", key, other.key)
			}
		}
	}
	var posted []*boardpb.Lease
	b.Leases("", func(key string, l *boardpb.Lease) bool {
		if l.Posted && w.items[key] == nil {
			posted = append(posted, l)
		}
		return true
	})
	slices.SortFunc(posted, func(a, b *boardpb.Lease) int { return cmp.Compare(a.PostedPos, b.PostedPos) })
	for _, l := range posted {
		input, generation := w.inputOf(l)
		if input == "" {
			w.t.Fatalf("%s was posted without an input", l.Key)
		}
		item := &postedItem{key: l.Key, position: l.PostedPos, input: input, lockNote: generation > 0, priority: state.DefaultPriority}
		if sent := w.offered[input]; sent != nil {
			item.priority, item.after, item.assignee = sent.GetPriority(), sent.After, sent.Assignee
			for _, need := range sent.Needs {
				item.needs = append(item.needs, cmp.Or(w.items[need], &postedItem{key: need}))
			}
		}
		w.items[l.Key] = item
		w.checkFirstMatch(item)
	}
}

func (w *queueWalk) checkItems() {
	b := w.board()
	for key, item := range w.items {
		l := b.Lease(key)
		input, _ := w.inputOf(l)
		if item.input != "" && input != item.input {
			w.violates(keepsInput, "the input of %s, which is %s, reads %q", key, l.Status().Word(), input)
		}
		item.input, w.arrived[input] = input, true
		w.generations[key], w.versions[key] = l.Generation, b.Key(key).Newest().Version
		w.checkPrerequisites(item, l)
		want := w.status(item)
		w.seen[want]++
		rows, _ := board.Why(b, key)
		if got := l.Status().Word(); got != want || rows[1].What != want && rows[1].What+want != "freeready" {
			w.t.Fatalf("%s is listed as %s and explained as %s, want %s", key, got, rows[1].What, want)
		}
	}
	if w.twin == nil {
		return
	}
	if got, want := w.fsm.View().MemoryUsed(), w.twin.View().MemoryUsed(); got != want {
		w.t.Fatalf("%d bytes count against the budget, and after a restore %d", got, want)
	}
	if got, want := w.fsm.View().DiskUsed(), w.twin.View().DiskUsed(); got != want {
		w.t.Fatalf("%d bytes count against the disk budget, and after a restore %d", got, want)
	}
	if got, want := currentRefs(b), currentRefs(w.twin.View().Board("default")); !slices.Equal(got, want) {
		w.t.Fatalf("views would show %v, and after a restore %v", got, want)
	}
}

func currentRefs(b *state.Board) (refs []string) {
	b.NewestFirst(func(c state.Current) bool { refs = append(refs, state.EntryRef(c.Entry)); return true })
	return refs
}

func (w *queueWalk) status(item *postedItem) string {
	switch l := w.board().Lease(item.key); {
	case w.items[item.key] != item:
		return "done" // it was removed when nothing unfinished needed it
	case l.Cancelled:
		return "cancelled"
	case l.State != boardpb.LeaseState_LEASE_STATE_FREE:
		return board.StateName(l.State)
	case slices.ContainsFunc(item.needs, func(need *postedItem) bool { return w.status(need) != "done" }):
		return "blocked"
	case w.awaits(item):
		w.seen["awaiting"]++
		return "blocked"
	case w.hasOutdatedInput(item):
		return "blocked"
	case l.FreeTMs > w.now:
		return "delayed"
	}
	return "ready"
}

// hasOutdatedInput tells whether an item has all its prerequisites, but one of them was made from a result that was sent back. It
// takes the board's word for that mark, which the walks of lineage_good_model_test.go check.
func (w *queueWalk) hasOutdatedInput(item *postedItem) bool {
	sources := slices.Clone(item.needs)
	for _, entry := range item.after {
		sources = append(sources, w.covered(entry)...)
	}
	isOutdated := func(source *postedItem) bool {
		return w.items[source.key] == source && lineage.StandingOf(w.board().Lease(source.key)) == lineage.Outdated
	}
	lacksOne := slices.ContainsFunc(item.needs, func(need *postedItem) bool { return w.status(need) != "done" }) || w.awaits(item)
	return w.board().AtLevel(state.Level7) && !lacksOne && slices.ContainsFunc(sources, isOutdated)
}

func (w *queueWalk) stuck(item *postedItem) bool {
	return w.status(item) == "blocked" && (w.awaitsInVain(item) || w.hasOutdatedInput(item) || slices.ContainsFunc(item.needs, func(need *postedItem) bool {
		return w.status(need) == "parked" || w.status(need) == "cancelled" || w.stuck(need)
	}))
}

// mostUrgent is the item that a claim of the pattern must get, or nil, and how many have each status.
func (w *queueWalk) mostUrgent(pattern, principal string) (first *postedItem, counts map[string]uint64) {
	p, _ := state.ParsePattern(pattern)
	b, counts := w.board(), map[string]uint64{}
	for key, item := range w.items {
		if !p.Match(key) {
			continue
		}
		if counts[w.status(item)]++; w.stuck(item) {
			counts["stuck"]++
		}
		if w.status(item) == "ready" && !w.passesOver(item, principal) && (first == nil || item.priority < first.priority ||
			item.priority == first.priority && b.Lease(key).QueuePos < b.Lease(first.key).QueuePos) {
			first = item
		}
	}
	return first, counts
}

// claimNext claims without waiting, and compares the answer and the counts with the model's.
func (w *queueWalk) claimNext() {
	loop, pattern := w.anyLoop(), w.pattern()
	principal := w.board().Loop(loop).Principal
	want, counts := w.mostUrgent(pattern, principal)
	w.seen["stuck"] += int(counts["stuck"])
	progress, refused := board.ProgressOf(w.board(), pattern)
	if refused != nil {
		return // jobs/* is not declared
	}
	if c := progress.Counts; c.Ready != counts["ready"] || c.Blocked != counts["blocked"] || progress.Stuck != counts["stuck"] {
		w.t.Fatalf("%s has %v and %d stuck, want %v", pattern, c, progress.Stuck, counts)
	}
	w.checkProgress(pattern, principal)
	generations, inTurn := maps.Clone(w.generations), w.mayTakeTheTurnOf(want, pattern, principal)
	got := w.under(loop, "claim_next %s 9s", pattern)
	if inTurn != nil {
		if want = inTurn[got.Key]; want == nil {
			w.t.Fatalf("claim_next %s: %v, want one of %v", pattern, got, inTurn)
		}
		w.seen["fair turn"]++
	}
	if want == nil {
		if w.seen["nothing"]++; !proto.Equal(got.Counts, progress.Counts) {
			w.t.Fatalf("claim_next %s: %v, want nothing and %v", pattern, got, progress.Counts)
		}
		return
	}
	if w.seen["granted"]++; got.Key != want.key || got.Generation <= generations[want.key] || len(got.Needs) != len(want.needs) {
		w.t.Fatalf("claim_next %s: %v, want %s above generation %d", pattern, got, want.key, generations[want.key])
	}
	for i, need := range want.needs {
		if got.Needs[i].Purged != (w.items[need.key] != need) {
			w.t.Fatalf("%s was granted with the needs %v", got.Key, got.Needs)
		}
	}
}
