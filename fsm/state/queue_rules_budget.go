package state

import (
	"math"
	"slices"
	"strconv"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
)

// A budget limits what the jobs under a queue rule may spend, such as money or tokens. This file adds their reports to the
// sums, and decides when a budget holds items back. The rule stores the sums itself, so they outlive the items.
// QueueBudget in board.proto says what counts.

const recentEnded = 1024 // at this many attempts, those so far lose half their weight in Spending.ended_cost

func (x *Txn) hasBudget(r *ruleIndex) bool { return len(x.Rule(r.pattern.text).GetBudgets()) > 0 }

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
		r.Budgets[i] = &boardpb.Spending{Budget: s.Budget, ByOperator: s.ByOperator, SinceWallMs: s.SinceWallMs, Spent: s.Spent,
			Unreported: s.Unreported, RunningCost: s.RunningCost, EndedCost: s.EndedCost, Ended: s.Ended, LastEnding: s.LastEnding,
			PerJob: s.PerJob, UnreportedLost: s.UnreportedLost, FirstLostRev: s.FirstLostRev,
			RecentCost: s.RecentCost, RecentItems: s.RecentItems, UnpricedItems: s.UnpricedItems}
		change(r.Budgets[i])
	}
	return r
}

func (x *Txn) changeBudgets(key string, change func(pattern string, s *boardpb.Spending)) {
	for _, index := range x.b.rulesOf(key) {
		if old := x.Rule(index.pattern.text); len(old.GetBudgets()) > 0 {
			r := withBudgets(old, func(s *boardpb.Spending) { change(old.Pattern, s) })
			x.touchRule(index)
			if ruleTable.put(x, r.Pattern, r, false); r.Stops() != old.Stops() {
				x.RecheckFeeders()
			}
		}
	}
}

// Spend adds the rise of an attempt's total, from before to c, to the budgets of its key. It returns the total that now
// stands. first says that the item had no count of this name yet.
func (x *Txn) Spend(key string, p *boardpb.Previous, c *boardpb.Count, before float64, first bool) (total float64) {
	counts := func(s *boardpb.Spending) bool { return s.Budget.Name == c.Name }
	if !slices.ContainsFunc(x.b.rulesOf(key), func(r *ruleIndex) bool { return slices.ContainsFunc(x.Rule(r.pattern.text).GetBudgets(), counts) }) {
		return c.Value
	}
	if c.Value <= before && !first { // a repeat, or a report that a later one has overtaken
		return before
	}
	completed := p.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
	x.changeBudgets(key, func(_ string, s *boardpb.Spending) {
		if !counts(s) {
			return
		}
		if all := x.s.cluster.Leaderships; planted.Bug("M64") && len(s.Spent) > 0 && s.Spent[0].TMs < all[len(all)-1].TMs { // the bug: a new leader counts from zero
			s.Spent = nil
		}
		if addRise(s, x.T(), before, c.Value); p.EndedBy == boardpb.EndedBy_ENDED_BY_UNSPECIFIED {
			s.RunningCost += c.Value - before
			return
		}
		s.EndedCost += c.Value - before
		if x.AtLevel(Level6) {
			priceLateReport(s, before, c.Value, completed)
		}
		switch seen := completed && p.EndedWallMs >= s.SinceWallMs; { // endSpending has counted it, as a job that cost nothing
		case seen && first:
			s.Unreported -= min(s.Unreported-s.UnreportedLost, 1)
		case !seen && before == 0 && c.Value > 0:
			s.Ended++
		}
	})
	return c.Value
}

// endSpending moves what an attempt has reported into the mean cost, if this change of a lease ends one.
func (x *Txn) endSpending(old, l *boardpb.Lease) {
	if !isHeld(old) || isHeld(l) || !x.underBudget(l.Key) {
		return
	}
	if x.AtLevel(Level6) && x.isLost(old, l.EndedBy) {
		x.chargeLost(old)
	}
	item, ending := x.ItemCounts(l.Key), old.Loop+"@"+strconv.FormatInt(x.T(), 10)
	totals, completed := totalsOf(item, old.Generation), l.EndedBy == boardpb.EndedBy_ENDED_BY_COMPLETED
	reported := slices.ContainsFunc(item.GetAttempts(), func(a *boardpb.AttemptCounts) bool { return a.Generation == old.Generation })
	log := x.AttemptLog(old.Key, old.Generation)
	x.changeBudgets(l.Key, func(_ string, s *boardpb.Spending) {
		cost := 0.0
		if i := slices.Index(item.GetNames(), s.Budget.Name); i >= 0 && reported {
			cost = totals[i].Value
		} else if i >= 0 && x.reusesWork(old) { // an earlier attempt has reported what that work cost
			return
		} else if completed && s.LastEnding != ending { // the first item of a batch may report for all
			s.Unreported++
		}
		paidByBatch := x.AtLevel(Level6) && x.batchHasReported(log, s.Budget.Name)
		if !completed && cost == 0 && !paidByBatch { // or an outage would make jobs seem free
			return
		}
		if x.AtLevel(Level6) {
			inBatch := s.LastEnding == ending || log.GetSharesKey() != ""
			priceEnding(s, cost, x.hasReported(old.Key, old.Generation, s.Budget.Name), inBatch)
		}
		s.RunningCost, s.EndedCost, s.Ended, s.LastEnding = max(0, s.RunningCost-cost), s.EndedCost+cost, s.Ended+1, ending
		if s.Ended >= recentEnded {
			s.EndedCost, s.Ended = s.EndedCost/2, s.Ended/2
		}
	})
}

// reusesWork tells that an attempt may need no paid call, because it lands or stores earlier work, or resumes from steps.
func (x *Txn) reusesWork(held *boardpb.Lease) bool {
	resumes := x.AtLevel(Level6) && x.HasSteps(held.Key)
	return resumes || x.ItemReview(held.Key) != nil || held.FinishedOn != ""
}

// budgetHold is the part of Hold that one budget decides.
func (r RuleState) budgetHold(s *boardpb.Spending, leases int) Hold {
	const rounding = 1 + 1e-9 // of the estimate, which must not let one more job start when the rest is just enough
	switch {
	case s.IsSpent():
		h := Hold{Why: boardpb.FieldBudget, Rule: r.QueueRule, Budget: s}
		for rest := (&boardpb.Spending{Budget: s.Budget, Spent: s.Spent}); rest.IsSpent() && !rest.Stops(); rest.Spent = rest.Spent[1:] {
			h.Until = rest.Spent[0].TMs + s.Budget.PerMs
		}
		return h
	case r.Running > 0 && leases > 0 && s.Reserved(r.Running+leases-1)*rounding >= s.Budget.GetLimit()-s.Sum():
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
	lacks := func(a, b []*ruleIndex) bool {
		return slices.ContainsFunc(b, func(r *ruleIndex) bool { return !slices.Contains(a, r) && x.hasBudget(r) })
	}
	own := x.b.rulesOf(x.batchWith)
	return !lacks(own, rules) && !lacks(rules, own)
}

// forkSpending adapts the copy of a budget to a fork, which has no leases and no records of lost attempts. Its revs
// may begin below those at which the source has charged.
func forkSpending(s *boardpb.Spending) {
	s.RunningCost, s.FirstLostRev = 0, 0
	s.Spent = slices.Clone(s.Spent)
	for i, part := range s.Spent {
		s.Spent[i] = cloneSpent(part)
		s.Spent[i].FirstEstimateRev = 0
	}
}

// withoutBudgets converts the records of budgets and fair turns for an older feature level, or leaves them out.
func withoutBudgets(level5 *fieldFilter, r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	old := r.GetQueueRule()
	if r.GetAttemptLog().GetUnlisted() != nil {
		return nil
	} else if !old.GetFair() && len(old.GetBudgets()) == 0 {
		return r
	}
	rule := CloneRule(without(level5, old))
	if len(old.Budgets) > 0 && !rule.Paused { // or the restored queue would spend without a limit
		rule.Paused, rule.Reason = true, "it had a budget, which its backup could not hold"
	}
	if !hasEffect(rule) {
		return nil
	}
	return &boardpb.SnapshotRecord{Board: r.Board, Record: &boardpb.SnapshotRecord_QueueRule{QueueRule: rule}}
}

func isUnsoundBudget(s *boardpb.Spending) bool {
	b := s.GetBudget()
	isAmount := func(n float64) bool { return CheckCount(&boardpb.Count{Name: b.GetName(), Value: n}) == "" }
	if !isAmount(b.GetLimit()) || b.Limit == nil || !isAmount(s.PerJob) {
		return true
	}
	if b.PerMs < 0 || b.PerMs > MaxDelayMs || s.UnreportedLost > s.Unreported {
		return true
	}
	for _, n := range []float64{s.RunningCost, s.EndedCost, s.RunningCost + s.EndedCost, s.RecentCost, s.RecentItems, s.MeanCost()} {
		if n < 0 || math.IsNaN(n) || math.IsInf(n, 0) {
			return true
		}
	}
	return slices.ContainsFunc(s.Spent, isUnsoundPart)
}
