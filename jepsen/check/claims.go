package check

import (
	"path"
	"slices"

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

// queuedItem is a posted item that is not done.
type queuedItem struct {
	key          string
	priority     uint32
	needs        []string
	delayedUntil int64 // 0 once the delay is certainly over
	held, parked bool
}

// queueModel is a plain list of items, searched in full for every claim. It follows the operations
// of the work workload, so it knows nothing of waiting claims, reopening, deleting or purging.
type queueModel struct {
	leased     []string      // the patterns of the leased namespaces
	items      []*queuedItem // in the order of posting
	byKey      map[string]*queuedItem
	done       map[string]bool
	delayed    []*queuedItem
	graceUntil int64
	met        map[State]int
	found      []Finding
}

// Claims compares every claim on a board with a model of its queue. Q8: the answer is "nothing to
// claim" only if no matching item is claimable. Q9: no item is granted before its prerequisites
// are done and its delay is over. Q10: a claim by pattern gets a matching item, and no claimable
// match has a more urgent priority. It also counts the states that the run met.
func Claims(board string, a *Order) (map[State]int, []Finding) {
	windows, _ := Leases(a)
	endedAt := map[place][]*Window{}
	for _, w := range windows {
		if w.Board == board && w.Cause != "" {
			endedAt[w.ended] = append(endedAt[w.ended], w)
		}
	}
	q := &queueModel{byKey: map[string]*queuedItem{}, done: map[string]bool{}, met: map[State]int{}}
	for i := range a.Records {
		r := &a.Records[i]
		if r.Command.GetLead() != nil {
			q.graceUntil = a.leases.graceEnds[placeOf(r)]
			continue
		}
		q.endDelays(r.T)
		for _, w := range endedAt[placeOf(r)] {
			if it := q.byKey[w.Key]; it != nil {
				it.held, it.parked = false, w.Parked
			}
		}
		switch create := r.Command.GetBoardCreate(); {
		case create.GetName() == board && r.OK():
			q.leased = patternsOf(create.GetSettings(), boardpb.Mode_MODE_LEASED)
		case r.Command.Board != board || r.Result.Replayed:
		case r.OK():
			q.apply(r)
		case r.Command.GetClaimNext() != nil && r.Result.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT:
			q.checkNothing(r)
		}
	}
	return q.met, q.found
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
		ok, err := path.Match(pattern, key)
		return ok && err == nil
	})
}

// apply follows an accepted command.
func (q *queueModel) apply(r *history.Applied) {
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
		if it := q.byKey[r.Result.Key]; it != nil {
			q.checkGrant(r, it)
			it.held = true
		}
	case *boardpb.Command_Fail:
		if it := q.byKey[o.Fail.Key]; it != nil && !it.parked {
			q.delay(it, r.T, o.Fail.RetryAfterMs)
		}
	case *boardpb.Command_Unpark:
		if it := q.byKey[o.Unpark.Key]; it != nil {
			it.parked = false
		}
	case *boardpb.Command_Complete:
		q.done[o.Complete.Key] = true
		q.items = slices.DeleteFunc(q.items, func(it *queuedItem) bool { return it.key == o.Complete.Key })
		if next := r.NextClaim(); next != nil && next.OK() {
			q.apply(next)
		} else if next != nil && next.Result.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT {
			q.checkNothing(next)
		}
	}
}

func (q *queueModel) post(item *boardpb.Item, now int64) {
	if q.byKey[item.Key] != nil || !matchesAny(item.Key, q.leased...) {
		return
	}
	it := &queuedItem{key: item.Key, priority: defaultPriority, needs: item.Needs}
	q.delay(it, now, item.DelayMs)
	if item.Priority != nil {
		it.priority = *item.Priority
	}
	if q.unmetNeed(it) != "" {
		q.met[Blocked]++
	}
	q.items, q.byKey[it.key] = append(q.items, it), it
}

func (q *queueModel) delay(it *queuedItem, now, ms int64) {
	if ms > 0 {
		it.delayedUntil, q.delayed = now+ms, append(q.delayed, it)
	}
}

// endDelays allows for the grace after an election, which may extend a delay like any other deadline.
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

func (q *queueModel) claimable(it *queuedItem) bool {
	return !it.held && !it.parked && it.delayedUntil == 0 && q.unmetNeed(it) == ""
}

func (q *queueModel) checkNothing(r *history.Applied) {
	pattern := r.Command.GetClaimNext().Pattern
	for _, it := range q.items {
		if q.claimable(it) && matchesAny(it.key, pattern) {
			q.report(r, violation("Q8", "a claim of %s found nothing, although %s was claimable", pattern, it.key))
			return
		}
	}
}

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
	ahead := 0
	for _, it := range q.items {
		switch {
		case it == granted && ahead > longBacklog:
			q.met[BehindBacklog]++
		case it.priority > granted.priority || !q.claimable(it):
		case it.priority < granted.priority && matchesAny(it.key, next.Pattern):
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
