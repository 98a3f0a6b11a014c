package state

import (
	"math"
	"slices"
	"strconv"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// A budget limits what the jobs under a queue rule may spend, such as money or tokens. A job reports its spending as a count,
// which is a named running total. This file adds those reports to the budgets of the same name, and decides when a budget holds
// items back. The rule itself stores the sums, so they outlive the items. QueueBudget in board.proto says what is included.

// When Spending.Ended reaches recentEnded, it and EndedCost are halved, so that older attempts weigh less in the mean cost.
const recentEnded = 2 * boardpb.PricedJobs

// isSameCount tells whether a budget takes two names for the same count.
func (x *Txn) isSameCount(a, b string) bool {
	return a == b || !BudgetsMindCase(x) && boardpb.IsSameCount(a, b)
}

// totalFor adds up what an attempt's totals have for the budgets of a name, in any spelling.
func (x *Txn) totalFor(totals []*boardpb.Count, name string) (total float64) {
	for _, c := range totals {
		if x.isSameCount(c.Name, name) {
			total += c.Value
		}
	}
	return total
}

func (x *Txn) hasBudget(r *ruleIndex) bool { return budgetsIn(x.Rule(r.pattern.text)) > 0 }

// HasBudgets tells whether a board exists and has a rule with a budget.
func (s *State) HasBudgets(board string) bool {
	return s.boards[board] != nil && s.boards[board].budgets > 0
}

// underBudget tells whether a rule of a key has a budget.
func (x *Txn) underBudget(key string) bool {
	return x.b.budgets > 0 && slices.ContainsFunc(x.b.rulesOf(key), x.hasBudget)
}

// withBudgets copies a rule and changes each budget of the copy. The lists of what was spent stay shared.
func withBudgets(r *boardpb.QueueRule, change func(*boardpb.Spending)) *boardpb.QueueRule {
	r = CloneRule(r)
	r.Budgets = slices.Clone(r.Budgets)
	for i, s := range r.Budgets {
		r.Budgets[i] = cloneSpending(s)
		change(r.Budgets[i])
	}
	return r
}

func cloneSpending(s *boardpb.Spending) *boardpb.Spending {
	return &boardpb.Spending{Budget: s.Budget, ByOperator: s.ByOperator, SinceWallMs: s.SinceWallMs, Spent: s.Spent,
		Unreported: s.Unreported, RunningCost: s.RunningCost, EndedCost: s.EndedCost, Ended: s.Ended, LastEnding: s.LastEnding,
		PerJob: s.PerJob, UnreportedLost: s.UnreportedLost, FirstLostRev: s.FirstLostRev,
		RecentCost: s.RecentCost, RecentItems: s.RecentItems, UnpricedItems: s.UnpricedItems, Lenders: s.Lenders}
}

// changeBudgets applies change to each budget of each rule that matches a key, and of the key's groups, and stages the changed rules.
// For a group, change gets its id in place of a pattern.
func (x *Txn) changeBudgets(key string, change func(pattern string, s *boardpb.Spending)) {
	for _, index := range x.b.rulesOf(key) {
		if old := x.Rule(index.pattern.text); len(old.GetBudgets()) > 0 {
			r := withBudgets(old, func(s *boardpb.Spending) { change(old.Pattern, s) })
			x.touchRule(index)
			ruleTable.put(x, r.Pattern, r, false)
			// If the rule now stops all grants, or no longer does, that may change which items a later stage has to wait for.
			if r.Stops() != old.Stops() {
				x.RecheckFeeders()
			}
		}
		if index.limitsGroups && budgetsGroups(x.Rule(index.pattern.text)) {
			x.changeGroupBudgets(index, key, change)
		}
	}
}

// Spend records that an attempt's total for a count has risen from before to c.Value, in each budget of that name over the key.
// It returns the total that the caller should store. p describes the attempt, and first says that the item had no count of this
// name yet.
func (x *Txn) Spend(key string, p *boardpb.Previous, c *boardpb.Count, before float64, first bool) (total float64) {
	if !x.underBudgetNamed(key, c.Name) {
		return c.Value
	}
	if c.Value <= before && !first { // a repeat, or a report that a later one has overtaken
		return before
	}
	x.changeBudgets(key, func(_ string, s *boardpb.Spending) {
		if !x.isSameCount(s.Budget.Name, c.Name) {
			return
		}
		// A planted bug is one that fault tests switch on, to prove that they find it. With this one, a new leader counts from zero.
		all := x.s.cluster.Leaderships
		if planted.Bug("M64") && len(s.Spent) > 0 && s.Spent[0].TMs < all[len(all)-1].TMs {
			s.Spent = nil
		}
		addRise(s, x.T(), before, c.Value)
		if p.EndedBy == boardpb.EndedBy_ENDED_BY_UNSPECIFIED { // the attempt is still running
			s.RunningCost += c.Value - before
			return
		}
		x.addLateReport(s, p, before, c.Value, first)
	})
	return c.Value
}

// underBudgetNamed tells whether a rule of a key has a budget with this name.
func (x *Txn) underBudgetNamed(key, name string) bool {
	hasName := func(s *boardpb.Spending) bool { return x.isSameCount(s.Budget.Name, name) }
	return slices.ContainsFunc(x.b.rulesOf(key), func(r *ruleIndex) bool {
		rule := x.Rule(r.pattern.text)
		if slices.ContainsFunc(rule.GetBudgets(), hasName) {
			return true
		}
		return r.limitsGroups && budgetsGroups(rule) && slices.ContainsFunc(x.groupRuleOfKey(r, key).Budgets, hasName)
	})
}

// addLateReport corrects a budget's mean cost for a report that comes after the end of the attempt p. The attempt's total has
// risen from before to after. first is as in Spend.
func (x *Txn) addLateReport(s *boardpb.Spending, p *boardpb.Previous, before, after float64, first bool) {
	completed := p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
	s.EndedCost += after - before
	if !budgetsUsePlainMean(x) {
		priceLateReport(s, before, after, completed)
	}
	// If the attempt completed while this budget existed, endSpending has already counted it in Ended.
	completedUnderBudget := completed && p.EndedWallMs >= s.SinceWallMs
	switch {
	case completedUnderBudget && first: // the job no longer lacks a report
		s.Unreported -= min(s.Unreported-s.UnreportedLost, 1)
	case !completedUnderBudget && before == 0 && after > 0: // the attempt is not in Ended yet, and now has a cost
		s.Ended++
	}
}

// endedAttempt is what the budgets need to know of an attempt that has just ended.
type endedAttempt struct {
	held      *boardpb.Lease // the lease before the end
	completed bool
	ending    string              // the worker's session and the board time; the items of one batch have the same ending
	names     []string            // the names of the item's counts, from all its attempts
	totals    []*boardpb.Count    // this attempt's total for each of names, in their order; 0 where it has reported none
	reported  bool                // the item has counts of this attempt
	log       *boardpb.AttemptLog // nil if the attempt has none
}

// endSpending runs when a lease changes from old to l. If that ends an attempt, it moves what the attempt has reported from the
// running cost of each budget into the mean cost of ended attempts.
func (x *Txn) endSpending(old, l *boardpb.Lease) {
	if !isHeld(old) || isHeld(l) || !x.underBudget(l.Key) {
		return
	}
	if !lostAttemptsGoUncharged(x) && x.isLost(old, l.EndedBy) {
		x.chargeLost(old)
	}
	item := x.ItemCounts(l.Key)
	attempt := endedAttempt{
		held:      old,
		completed: l.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED,
		ending:    old.Loop + "@" + strconv.FormatInt(x.T(), 10),
		names:     item.GetNames(),
		totals:    totalsOf(item, old.Generation),
		reported:  slices.ContainsFunc(item.GetAttempts(), func(a *boardpb.AttemptCounts) bool { return a.Generation == old.Generation }),
		log:       x.AttemptLog(old.Key, old.Generation),
	}
	x.changeBudgets(l.Key, func(_ string, s *boardpb.Spending) {
		x.addEndedAttempt(s, &attempt)
		if i, lent := slices.BinarySearch(s.Lenders, l.Key); lent {
			s.Lenders = slices.Concat(s.Lenders[:i], s.Lenders[i+1:])
		}
	})
}

// LendBudget records that the job of a held key waits for other items. That lasts until its attempt ends.
func (x *Txn) LendBudget(key string) {
	x.changeBudgets(key, func(_ string, s *boardpb.Spending) {
		if i, lent := slices.BinarySearch(s.Lenders, key); !lent {
			s.Lenders = slices.Concat(s.Lenders[:i], []string{strings.Clone(key)}, s.Lenders[i:])
		}
	})
}

// addEndedAttempt does the work of endSpending for one budget.
func (x *Txn) addEndedAttempt(s *boardpb.Spending, a *endedAttempt) {
	cost := 0.0
	itemHasCount := slices.ContainsFunc(a.names, func(name string) bool { return x.isSameCount(name, s.Budget.Name) })
	switch {
	case itemHasCount && a.reported:
		cost = x.totalFor(a.totals, s.Budget.Name)
	case itemHasCount && x.reusesWork(a.held): // an earlier attempt has reported what that work cost
		return
	// The job has completed without a report. That counts only once for a batch, whose first item may report for all.
	case a.completed && s.LastEnding != a.ending:
		s.Unreported++
	}
	paidByBatch := !budgetsIgnoreBatchReports(x) && x.batchHasReported(a.log, s.Budget.Name)
	// A failed attempt that cost nothing stays out of the mean. Otherwise an outage would make jobs seem free.
	if !a.completed && cost == 0 && !paidByBatch {
		return
	}
	if !budgetsUsePlainMean(x) {
		inBatch := s.LastEnding == a.ending || a.log.GetSharesKey() != ""
		priceEnding(s, cost, x.hasReported(a.held.Key, a.held.Generation, s.Budget.Name), inBatch)
	}
	s.RunningCost = max(0, s.RunningCost-cost)
	s.EndedCost += cost
	s.Ended++
	s.LastEnding = a.ending
	if s.Ended >= recentEnded {
		s.EndedCost, s.Ended = s.EndedCost/2, s.Ended/2
	}
}

// reusesWork tells whether an attempt may need no paid call. That is so if it only has to merge or store work that an earlier
// attempt finished, or if it resumes from saved steps.
func (x *Txn) reusesWork(held *boardpb.Lease) bool {
	resumes := !budgetsIgnoreSavedSteps(x) && x.HasSteps(held.Key)
	return resumes || x.ItemReview(held.Key) != nil || held.FinishedOn != ""
}

// budgetHold tells whether one budget holds back a grant that would add so many leases. It does if it is spent, if what is
// left is reserved for running jobs, or if it has yet to learn what those cost.
func (r RuleState) budgetHold(s *boardpb.Spending, leases int) Hold {
	// The reserved amount is raised by this factor. Otherwise, when the rest of the budget is just enough for the running jobs, a
	// rounding error could let one more start.
	const rounding = 1 + 1e-9
	paying := s.Paying(r.Running)
	switch {
	case s.IsSpent():
		h := Hold{Why: boardpb.FieldBudget, Rule: r.QueueRule, Budget: s}
		// Find when enough of the oldest spending will have left the window. Until stays 0 if time does not help.
		rest := &boardpb.Spending{Budget: s.Budget, Spent: s.Spent}
		for rest.IsSpent() && !rest.Stops() {
			h.Until = rest.Spent[0].TMs + s.Budget.PerMs
			rest.Spent = rest.Spent[1:]
		}
		return h
	case paying == 0 || leases == 0: // one job can start while any budget is left
	case s.Reserved(paying+leases-1)*rounding >= s.Budget.GetLimit()-s.Sum(), s.IsLearning(paying+leases) && !r.skipsLearning:
		return Hold{Why: boardpb.FieldBudgetReserved, Rule: r.QueueRule, Budget: s}
	}
	return Hold{}
}

// InBatchWith runs a claim as if only the items with the same budgets as a key could be granted, because a batch may
// report one count for all its items. The key "" leaves the claim as it is.
func (x *Txn) InBatchWith(key string, claim func()) {
	x.batchWith = key
	defer func() { x.batchWith = "" }()
	claim()
}

// fitsBatch tells whether the items with these rules may join the batch that is being claimed, if there is one.
func (x *Txn) fitsBatch(rules []*ruleIndex) bool {
	if x.batchWith == "" || x.b.budgets == 0 {
		return true
	}
	// lacks tells whether b has a rule with a budget that a does not have.
	lacks := func(a, b []*ruleIndex) bool {
		return slices.ContainsFunc(b, func(r *ruleIndex) bool { return !slices.Contains(a, r) && x.hasBudget(r) })
	}
	own := x.b.rulesOf(x.batchWith)
	return !lacks(own, rules) && !lacks(rules, own)
}

// forkSpending adapts the copy of a budget to a fork, which has no leases and no records of lost attempts. It clears the revs at
// which lost attempts were charged, because the fork's own revs may begin below them.
func forkSpending(s *boardpb.Spending) {
	s.RunningCost, s.FirstLostRev, s.Lenders = 0, 0, nil
	s.Spent = slices.Clone(s.Spent)
	for i, part := range s.Spent {
		s.Spent[i] = cloneSpent(part)
		s.Spent[i].FirstEstimateRev = 0
	}
}

func isUnsoundBudget(s *boardpb.Spending) bool {
	b := s.GetBudget()
	isAmount := func(n float64) bool { return CheckCount(&boardpb.Count{Name: b.GetName(), Value: n}) == "" }
	if !isAmount(b.GetLimit()) || b.Limit == nil || !isAmount(s.PerJob) {
		return true
	}
	if b.PerMs < 0 || b.PerMs > MaxDelayMs || s.UnreportedLost > s.Unreported || !slices.IsSorted(s.Lenders) {
		return true
	}
	for _, n := range []float64{s.RunningCost, s.EndedCost, s.RunningCost + s.EndedCost, s.RecentCost, s.RecentItems, s.MeanCost()} {
		if n < 0 || math.IsNaN(n) || math.IsInf(n, 0) {
			return true
		}
	}
	return slices.ContainsFunc(s.Spent, isUnsoundPart)
}
