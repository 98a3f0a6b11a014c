package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// Steering is what an operator does to a queue: cancelling, retrying, editing and assigning items, and setting rules such
// as a pause or a rate. This file is the part of queueModel that follows it. A "last step" is an item with an "after":
// it may start only when all items that match those patterns have ended.

// The states that show that a run put steering to the test.
const (
	CancelWon          State = "completion refused after a cancel"
	CompletionWon      State = "cancel refused after a completion"
	CancelledDependent State = "dependent cancelled with its prerequisite"
	Retried            State = "retried item"
	Edited             State = "edited item"
	Postponed          State = "release with a delay"
	TimedOut           State = "attempt ended by its time limit"
	Served             State = "grant to a waiting claim"
	HeldByPause        State = "claim held back by a pause"
	HeldByLimit        State = "claim held back by a running limit"
	HeldByRate         State = "claim held back by a rate"
	RateOverElection   State = "election while a rate was used up"
	HeldForAssignee    State = "claim that passed over an item of another"
	HeldByOpenQueue    State = "last step held back by an open queue"
	BlockedAgain       State = "last step held back by an item that came later"
)

// steeringStates are the states that the workload "work" must meet. It goes on until it has met them all.
func steeringStates() []State {
	return []State{CancelWon, CompletionWon, CancelledDependent, Retried, Edited, Postponed, TimedOut, Served,
		HeldByPause, HeldByLimit, HeldByRate, HeldForAssignee, HeldByOpenQueue, BlockedAgain, terms.HeldByBudget, terms.TookTurns}
}

// rateSlots is the number of time slices into which the board divides the window of a rate. So the board may hold a
// grant back for one slice longer than the rate demands.
const rateSlots = 32

// queueRule is the rule of one pattern.
type queueRule struct {
	pattern        string
	paused         bool
	open, finished bool
	maxRunning     uint32
	rate           *boardpb.Rate
	grants         []int64 // the board time of each grant since the rate was set
	budget         *budget
	overtaken      map[overtaking]bool // nil unless the rule is fair
}

// usedUp tells whether the window that ends now has room for no further grant.
func (rule *queueRule) usedUp(now int64) bool {
	count := int(rule.rate.GetCount())
	return count > 0 && len(rule.grants) >= count && now-rule.grants[len(rule.grants)-count] < rule.rate.PerMs
}

func (q *queueModel) setRule(o *boardpb.QueueSet) {
	i := slices.IndexFunc(q.rules, func(rule *queueRule) bool { return rule.pattern == o.Pattern })
	if i < 0 {
		i = len(q.rules)
		q.rules = append(q.rules, &queueRule{pattern: o.Pattern})
	}
	rule := q.rules[i]
	if o.Paused != nil {
		rule.paused = *o.Paused
	}
	if o.MaxRunning != nil {
		rule.maxRunning = *o.MaxRunning
	}
	if o.Open != nil {
		rule.open, rule.finished = *o.Open, !*o.Open
	}
	if o.GetFair() && rule.overtaken == nil {
		rule.overtaken = map[overtaking]bool{}
	}
	for _, b := range o.Budgets {
		if rule.budget == nil {
			rule.budget = &budget{totals: map[leaseName]float64{}, sums: map[string]float64{}}
		}
		rule.budget.limit = b.GetLimit()
	}
	if o.Rate != nil {
		rule.rate = o.Rate
		if o.Rate.Count == 0 {
			rule.grants = nil
		}
	}
}

// running counts the leases that a rule's limit applies to.
func (q *queueModel) running(rule *queueRule) (n uint32) {
	for key := range q.held {
		if matchesAny(key, rule.pattern) {
			n++
		}
	}
	return n
}

// obstacle is a reason why the caller must not get an item that is otherwise claimable.
type obstacle struct {
	met   State    // the state to count if a claim gets nothing for this reason alone; may be ""
	broke *Finding // the violation if the claim gets the item anyway; nil where the board may decide either way
}

// obstacles lists all that steering puts between an item and a caller at a board time.
func (q *queueModel) obstacles(it *queuedItem, caller string, now int64) (all []obstacle) {
	add := func(met State, checker, format string, args ...any) {
		broke := violation(checker, "%s was granted to %s at %d, although %s", it.key, caller, now, fmt.Sprintf(format, args...))
		all = append(all, obstacle{met, &broke})
	}
	if it.cancelled {
		add("", "Q11", "it is cancelled")
	}
	for _, rule := range q.rules {
		if !matchesAny(it.key, rule.pattern) {
			continue
		}
		if rule.paused {
			add(HeldByPause, "Q12", "%s is paused", rule.pattern)
		}
		if n := q.running(rule); rule.maxRunning > 0 && n >= rule.maxRunning {
			add(HeldByLimit, "Q12", "%d items of %s were running and the limit is %d", n, rule.pattern, rule.maxRunning)
		}
		if b := rule.budget; b != nil && b.sum >= b.limit {
			add(terms.HeldByBudget, "Q17", "%s had spent %v of its budget of %v", rule.pattern, b.sum, b.limit)
		} else if b != nil && q.running(rule) > 0 { // the board may reserve the rest of the budget for the running items
			all = append(all, obstacle{})
		}
		if rule.usedUp(now) {
			add(HeldByRate, "Q13", "%s had had its %d grants within the last %d ms", rule.pattern, rule.rate.Count, rule.rate.PerMs)
		} else if rule.usedUp(now - (rule.rate.GetPerMs()+rateSlots-1)/rateSlots) { // it was used up one slice ago
			all = append(all, obstacle{})
		}
	}
	if it.assignee != "" && it.assignee != caller {
		add(HeldForAssignee, "Q14", "it is assigned to %s", it.assignee)
	}
	if why, met := q.awaited(it); why != "" {
		add(met, "Q15", "%s", why)
	}
	return all
}

// awaited says what a last step still waits for, or "". met is the state to count if that alone holds the step back.
func (q *queueModel) awaited(last *queuedItem) (why string, met State) {
	if last.wasReady {
		met = BlockedAgain
	}
	for _, after := range last.after {
		matched := false
		for _, it := range q.all {
			if !matchesAny(it.key, after) || slices.Contains(it.after, after) {
				continue
			}
			// The item matches, and holds the last step back until it has ended.
			matched = true
			if !q.done[it.key] && !it.setAside() {
				return "it comes after " + it.key + ", which has not ended", met
			}
		}
		for _, rule := range q.rules {
			// Only a rule whose pattern overlaps a wildcard in "after" matters. While its queue is open, more items may come.
			overlaps := strings.Contains(after, "*") && (matchesAny(after, rule.pattern) || matchesAny(rule.pattern, after))
			if !overlaps {
				continue
			}
			if rule.open {
				return "it comes after " + after + ", and " + rule.pattern + " is open", HeldByOpenQueue
			}
			matched = matched || rule.finished
		}
		if !matched {
			return "it comes after " + after + ", which no item has matched", ""
		}
	}
	return "", ""
}

// noteReady runs just before the item with this key is posted. It marks the last steps that are ready now, and that the new item
// will hold back again.
func (q *queueModel) noteReady(key string) {
	for _, it := range q.items {
		if matchesAny(key, it.after...) && !q.held[it.key] {
			why, _ := q.awaited(it)
			it.wasReady = it.wasReady || why == ""
		}
	}
}

// checkSteered judges a grant by Q11 to Q15, Q17 and Q19, and counts it against the rates.
func (q *queueModel) checkSteered(r *history.Applied, it *queuedItem) {
	for _, o := range q.obstacles(it, r.Command.Actor.GetPrincipal(), r.T) {
		if o.broke != nil {
			q.report(r, *o.broke)
		}
	}
	for _, rule := range q.rules {
		if rule.overtaken != nil && matchesAny(it.key, rule.pattern) {
			q.checkTurn(r, rule, it)
		}
		if rule.rate.GetCount() > 0 && matchesAny(it.key, rule.pattern) {
			rule.grants = append(rule.grants, r.T)
		}
	}
}

// elected counts an election that happened while a rate was used up, so that the new leader must honour the old grants.
func (q *queueModel) elected(r *history.Applied) {
	if !r.Command.GetLead().Resumed && slices.ContainsFunc(q.rules, func(rule *queueRule) bool { return rule.usedUp(r.T) }) {
		q.met[RateOverElection]++
	}
}

// cancel follows an accepted cancel. The board must count exactly the unfinished items. Otherwise, in a race between
// the cancel and a completion, both have won or neither has.
func (q *queueModel) cancel(r *history.Applied, taken selected) {
	if tally := r.Result.GetTally(); tally.GetChanged() != uint64(len(taken.keys)) || tally.GetDependents() != uint64(len(taken.dependents)) {
		q.report(r, violation("Q11", "a cancel counted %d items and %d dependents, and the unfinished ones were %v and %v",
			tally.GetChanged(), tally.GetDependents(), taken.keys, taken.dependents))
	}
	q.met[CancelledDependent] += len(taken.dependents)
	for _, it := range q.itemsOf(taken) {
		it.cancelled, it.parked, it.delayedUntil = true, false, 0
		for _, rule := range q.rules {
			if matchesAny(it.key, rule.pattern) { // a group that loses its last ready item stops waiting
				clear(rule.overtaken)
			}
		}
	}
}

// cancelRefused follows a cancel of one key that was refused for the item's status.
func (q *queueModel) cancelRefused(r *history.Applied, key string) {
	if q.done[key] {
		q.met[CompletionWon]++
	} else {
		q.report(r, violation("Q11", "a cancel of %s was refused, although the item is not done", key))
	}
}

func (q *queueModel) retry(r *history.Applied, taken selected) {
	if changed := r.Result.GetTally().GetChanged(); changed != uint64(len(taken.keys)) {
		q.report(r, violation("Q7", "a retry counted %d items, and those with its statuses were %v", changed, taken.keys))
	}
	for _, it := range q.itemsOf(taken) {
		if q.done[it.key] {
			q.items = append(q.items, it)
		}
		q.done[it.key], it.cancelled, it.parked = false, false, false
		q.met[Retried]++
	}
}

func (q *queueModel) edit(r *history.Applied, o *boardpb.EditItems, taken selected) {
	for _, it := range q.itemsOf(taken) {
		if o.Priority != nil {
			it.priority = *o.Priority
		}
		if o.DelayMs != nil && !it.parked {
			it.delayedUntil = 0
			q.delay(it, r.T, *o.DelayMs)
		}
		if o.Assignee != nil {
			it.assignee = *o.Assignee
		}
		if o.Needs != nil {
			it.needs = o.Needs.Keys
		}
		if o.After != nil {
			it.after = o.After.Keys
		}
		q.met[Edited]++
	}
}

func (q *queueModel) itemsOf(taken selected) (items []*queuedItem) {
	for _, key := range taken.all() {
		if it := q.byKey[key]; it != nil {
			items = append(items, it)
		}
	}
	return items
}

// checkWaits checks Q8 for the waiting claims that time out at r: the board must have served them by now if it could.
// It judges the state that the previous command left. previousT is that command's board time.
func (q *queueModel) checkWaits(r *history.Applied, previousT int64) {
	for _, loop := range slices.Sorted(maps.Keys(q.waiting)) {
		wait := q.waiting[loop]
		if it := q.byKey[wait.Command.GetClaim().GetKey()]; it != nil && (it.setAside() || q.done[it.key]) {
			delete(q.waiting, loop) // the claim was told that its item has ended, and waits no more
		} else if r.T >= wait.T+max(wait.Command.GetClaim().GetWaitMs(), wait.Command.GetClaimNext().GetWaitMs()) {
			delete(q.waiting, loop)
			q.checkNothing(wait, previousT)
		}
	}
}
