package check

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// The states that show that a run put the queue to the test.
const (
	BehindBacklog State = "claim behind a long backlog"
	Blocked       State = "item posted before its prerequisites were done"
	Chained       State = "item claimed by a completion"
)

const (
	defaultPriority = 5
	longBacklog     = 1024 // the most items that a claim looks at under feature level 1
)

// queuedItem is a posted item.
type queuedItem struct {
	key               string
	priority          uint32
	needs, after      []string
	assignee          string
	delayedUntil      int64 // 0 once the delay is certainly over
	grants            int
	parked, cancelled bool
	// wasReady is for an item with an "after". It says that the item was ready until a new item matched that "after".
	wasReady bool
}

// setAside tells whether the item stays out of the queue until somebody retries or unparks it.
func (it *queuedItem) setAside() bool { return it.parked || it.cancelled }

// queueModel is a plain list of items, searched in full for every claim. It follows the operations
// of the workload "work", so it knows nothing of deleting or purging.
type queueModel struct {
	board      string
	leased     []string      // the patterns of the leased namespaces
	all        []*queuedItem // in the order of posting
	items      []*queuedItem // those that are not done
	byKey      map[string]*queuedItem
	held, done map[string]bool
	delayed    []*queuedItem
	rules      []*queueRule
	waiting    map[string]*history.Applied // by loop: a claim that certainly still waits
	withdrawn  map[leaseName]bool          // the leases that a cancel ended
	graceUntil int64
	met        map[State]int
	found      []Finding
}

// Claims compares every claim on a board with a model of its queue. Q8: the answer is "nothing to
// claim" only if no matching item is claimable. Q9: no item is granted before its prerequisites
// are done and its delay is over. Q10: a claim by pattern gets a matching item, and no claimable
// match has a more urgent priority. Q11 to Q15: the board obeys cancels, queue rules, assignees and
// "after". Claims also counts the states that the run met.
//
// The result is cached in a, so asking again costs nothing.
func Claims(board string, a *Order) (map[State]int, []Finding) {
	if a.queue == nil || a.queue.board != board {
		a.queue = followQueue(board, a)
	}
	return maps.Clone(a.queue.met), slices.Clone(a.queue.found)
}

// followQueue runs the model over all commands in the agreed order. Around each command it does what the board does:
// deadlines pass, waiting claims are served, the command runs, and waiting claims are served again.
func followQueue(board string, a *Order) *queueModel {
	windows, _ := Leases(a)
	endedAt := map[place][]*Window{}
	for _, w := range windows {
		if w.Board == board && w.Cause != "" {
			endedAt[w.ended] = append(endedAt[w.ended], w)
		}
	}
	q := &queueModel{board: board, byKey: map[string]*queuedItem{}, held: map[string]bool{}, done: map[string]bool{},
		waiting: map[string]*history.Applied{}, withdrawn: map[leaseName]bool{}, met: map[State]int{}}
	var last int64 // the board time of the last command at which deadlines passed
	for i := range a.Records {
		r := &a.Records[i]
		at := placeOf(r)
		if r.Command.GetLead() != nil { // a new leader was elected
			q.graceUntil = a.leases.graceEnds[at]
			q.elected(r)
			continue
		}
		q.checkWaits(r, last)
		last = r.T
		q.endDelays(r.T)
		const byTime, byCommand = true, false
		q.endLeases(endedAt[at], byTime)
		q.serve(a.served[at].before)
		q.endLeases(endedAt[at], byCommand)
		switch create := r.Command.GetBoardCreate(); {
		case create.GetName() == board && r.OK():
			q.leased = patternsOf(create.GetSettings(), boardpb.Mode_MODE_LEASED)
		case r.Command.Board == board:
			q.countAttachedReport(r)
			q.follow(r, a.leases.selected[at])
		}
		q.serve(a.served[at].after)
		if next := r.NextClaim(); next != nil && r.OK() && r.Command.Board == board {
			q.follow(next, selected{})
		}
	}
	return q
}

// endLeases frees the items of leases that have ended. With byTime it takes the leases that ran out of time before
// a command, and otherwise those that the command itself ended.
func (q *queueModel) endLeases(windows []*Window, byTime bool) {
	for _, w := range windows {
		it := q.byKey[w.Key]
		ranOut := w.Cause == causeExpired || w.Cause == causeTimeLimit
		if it == nil || ranOut != byTime {
			continue
		}
		delete(q.held, w.Key)
		it.parked = w.Parked
		switch w.Cause {
		case causeTimeLimit:
			q.met[TimedOut]++
		case causeCancelled:
			q.withdrawn[leaseName{w.Key, w.Generation}] = true
		}
	}
}

// serve applies the grants that waiting claims got.
func (q *queueModel) serve(grants []*history.Applied) {
	for _, g := range grants {
		delete(q.waiting, g.Command.Loop)
		q.apply(g, selected{})
	}
}

// follow updates the model for a command on its board, and judges the answer if the command got nothing. taken has the items that
// the command has selected, if it is a cancel, a retry or an edit.
func (q *queueModel) follow(r *history.Applied, taken selected) {
	c, outcome := r.Command, r.Result.Outcome
	if c.GetWaitCancel() != nil || c.GetLoopClose() != nil {
		delete(q.waiting, cmp.Or(c.GetLoopClose().GetLoop(), c.Loop))
	}
	switch {
	// A repeated command changes nothing.
	case r.Result.Replayed:
	case r.OK():
		q.apply(r, taken)
	// The claim was right to get nothing, so there is nothing to judge.
	case q.endsBatchForRetry(r):
	case beginsToWait(r):
		q.waiting[c.Loop] = r
		q.checkNothing(r, r.T)
	case c.GetClaimNext() != nil && outcome == boardpb.Outcome_OUTCOME_TIMEOUT, c.GetClaim() != nil && outcome == boardpb.Outcome_OUTCOME_NOT_READY:
		q.checkNothing(r, r.T)
	case c.GetCancelItems() != nil && r.Result.Code == boardpb.Code_CODE_WRONG_STATE:
		q.cancelRefused(r, c.GetCancelItems().Items.GetPattern())
	case c.GetComplete() != nil && q.withdrawn[leaseName{c.GetComplete().Key, c.GetComplete().Generation}]:
		q.met[CancelWon]++
	}
}

// patternsOf lists the namespaces that have a mode.
func patternsOf(s *boardpb.BoardSettings, mode boardpb.Mode) (patterns []string) {
	for _, ns := range s.GetNamespaces() {
		if ns.Mode == mode {
			patterns = append(patterns, ns.Pattern)
		}
	}
	return patterns
}

// matchesAny handles patterns without "**". It shares no code with the board's own matching.
func matchesAny(key string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if prefix, _, _ := strings.Cut(pattern, "*"); !strings.HasPrefix(key, prefix) {
			// This test is much quicker than path.Match, and rules out most keys.
			return false
		}
		ok, err := path.Match(pattern, key)
		return ok && err == nil
	})
}

// apply follows an accepted command.
func (q *queueModel) apply(r *history.Applied, taken selected) {
	switch o := r.Command.Op.(type) {
	case *boardpb.Command_Set:
		q.post(&boardpb.Item{Key: o.Set.Key}, r.T)
	case *boardpb.Command_Txn:
		for _, op := range o.Txn.Ops {
			if set := op.GetSet(); set != nil {
				q.post(&boardpb.Item{Key: set.Key}, r.T)
			}
		}
	case *boardpb.Command_Enqueue:
		for _, item := range o.Enqueue.Items {
			q.post(item, r.T)
		}
	case *boardpb.Command_Claim, *boardpb.Command_ClaimNext:
		if it := q.byKey[r.Result.Key]; it != nil && !r.Result.Renewed {
			q.checkGrant(r, it)
			q.checkSteered(r, it)
			q.held[it.key] = true
			it.grants++
		}
	case *boardpb.Command_Fail:
		if it := q.byKey[o.Fail.Key]; it != nil && !it.parked {
			q.delay(it, r.T, o.Fail.RetryAfterMs)
		}
	case *boardpb.Command_Release:
		if it := q.byKey[o.Release.Key]; it != nil && !it.parked && o.Release.RetryAfterMs > 0 {
			q.delay(it, r.T, o.Release.RetryAfterMs)
			q.met[Postponed]++
		}
	case *boardpb.Command_CancelItems:
		q.cancel(r, taken)
	case *boardpb.Command_RetryItems:
		q.retry(r, taken)
	case *boardpb.Command_EditItems:
		q.edit(r, o.EditItems, taken)
	case *boardpb.Command_QueueSet:
		q.setRule(o.QueueSet)
	case *boardpb.Command_Report:
		q.count(r, o.Report)
	case *boardpb.Command_Unpark:
		if it := q.byKey[o.Unpark.Key]; it != nil {
			it.parked = false
		}
	case *boardpb.Command_Complete:
		if it := q.byKey[o.Complete.Key]; it != nil && it.cancelled || q.withdrawn[leaseName{o.Complete.Key, o.Complete.Generation}] {
			q.report(r, violation("Q11", "%s was completed under generation %d after it had been cancelled", o.Complete.Key, o.Complete.Generation))
		}
		q.done[o.Complete.Key] = true
		q.items = slices.DeleteFunc(q.items, func(it *queuedItem) bool { return it.key == o.Complete.Key })
	}
}

func (q *queueModel) post(item *boardpb.Item, now int64) {
	if q.byKey[item.Key] != nil || !matchesAny(item.Key, q.leased...) {
		return
	}
	it := &queuedItem{key: item.Key, priority: defaultPriority, needs: item.Needs, after: item.After, assignee: item.Assignee}
	q.noteReady(it.key)
	q.delay(it, now, item.DelayMs)
	if item.Priority != nil {
		it.priority = *item.Priority
	}
	if q.unmetNeed(it) != "" {
		q.met[Blocked]++
	}
	q.all = append(q.all, it)
	q.items = append(q.items, it)
	q.byKey[it.key] = it
}

func (q *queueModel) delay(it *queuedItem, now, ms int64) {
	if ms > 0 {
		it.delayedUntil = now + ms
		q.delayed = append(q.delayed, it)
	}
}

// endDelays clears the delays that are certainly over. At feature level 1, the grace period after an election extends a
// delay like any other deadline. The model allows for that at every level.
func (q *queueModel) endDelays(now int64) {
	for _, it := range q.delayed {
		if now >= withGrace(it.delayedUntil, q.graceUntil) {
			it.delayedUntil = 0
		}
	}
	q.delayed = slices.DeleteFunc(q.delayed, func(it *queuedItem) bool { return it.delayedUntil == 0 })
}

// unmetNeed returns a prerequisite that is not done, or "".
func (q *queueModel) unmetNeed(it *queuedItem) string {
	for _, key := range it.needs {
		if !q.done[key] {
			return key
		}
	}
	return ""
}

// inQueue tells whether an item that is not done waits for a worker, now or later.
func (q *queueModel) inQueue(it *queuedItem) bool { return !it.setAside() && !q.held[it.key] }

// claimable tells whether the item's own state allows a grant. Queue rules, an assignee or an "after" may still
// forbid it; the method obstacles lists those.
func (q *queueModel) claimable(it *queuedItem) bool {
	if it.setAside() || it.delayedUntil != 0 {
		return false
	}
	return q.unmetNeed(it) == "" && !q.held[it.key]
}

// checkNothing checks Q8 for a claim that still had no item at the board time now: no item may have been free for it.
func (q *queueModel) checkNothing(r *history.Applied, now int64) {
	pattern := cmp.Or(r.Command.GetClaimNext().GetPattern(), r.Command.GetClaim().GetKey())
	met := map[State]bool{}
	for _, it := range q.items {
		if !matchesAny(it.key, pattern) || !q.claimable(it) {
			continue
		}
		switch obstacles := q.obstacles(it, r.Command.Actor.GetPrincipal(), now); {
		case len(obstacles) == 0:
			q.report(r, violation("Q8", "a claim of %s had found nothing at %d, although %s was claimable", pattern, now, it.key))
			return
		// The run has met a state only if its obstacle alone kept the item back.
		case len(obstacles) == 1 && obstacles[0].met != "":
			met[obstacles[0].met] = true
		}
	}
	for state := range met {
		q.met[state]++
	}
}

// checkGrant checks Q9 and Q10 for a grant, and notes whether the item stood behind a long backlog.
func (q *queueModel) checkGrant(r *history.Applied, granted *queuedItem) {
	if need := q.unmetNeed(granted); need != "" {
		q.report(r, violation("Q9", "%s was granted before its prerequisite %s was done", granted.key, need))
	}
	if r.T < granted.delayedUntil {
		q.report(r, violation("Q9", "%s was granted at %d, although it is delayed until %d", granted.key, r.T, granted.delayedUntil))
	}
	next := r.Command.GetClaimNext()
	if next == nil {
		return
	}
	if !matchesAny(granted.key, next.Pattern) {
		q.report(r, violation("Q10", "a claim of %s got %s, which does not match", next.Pattern, granted.key))
	}
	if joins(r) {
		q.checkJoined(r)
	}
	ahead := 0
	for _, it := range q.items {
		switch {
		case it == granted && ahead > longBacklog:
			q.met[BehindBacklog]++
		// A lower number is more urgent. An item that is less urgent or not claimable is not ahead of the granted one.
		case it.priority > granted.priority || !q.claimable(it):
		case it.priority < granted.priority && matchesAny(it.key, next.Pattern) && len(q.obstacles(it, r.Command.Actor.GetPrincipal(), r.T)) == 0:
			q.report(r, violation("Q10", "%s was granted with priority %d, although %s was claimable with priority %d",
				granted.key, granted.priority, it.key, it.priority))
			return
		default:
			ahead++
		}
	}
}

func (q *queueModel) report(r *history.Applied, f Finding) {
	q.found = append(q.found, f.causedBy(r))
}
