package boardpb

import (
	"math"
	"slices"
	"strings"
)

// Why a budget holds items back, in Result.Field.
const (
	FieldBudget         = "budget"          // it is spent
	FieldBudgetReserved = "budget_reserved" // the running items are expected to spend the rest, or their price is not known yet
	FieldOtherBudget    = "other_budget"    // a claim that adds to a batch (WorkStep.Joins) found only items under other budgets
)

// MaxBudgets is how many budgets a queue rule can have.
const MaxBudgets = 8

// IsSameCount tells whether two names mean the same count to a budget. Otherwise a budget for USD would not limit jobs that report usd.
func IsSameCount(a, b string) bool { return strings.EqualFold(a, b) }

// HasCount tells whether one of the names of some budgets means the count with this name.
func HasCount(budgets []string, name string) bool {
	return slices.ContainsFunc(budgets, func(budget string) bool { return IsSameCount(budget, name) })
}

// Sum is what counts against the budget now: Reported plus Estimated.
func (s *Spending) Sum() float64 {
	return s.sumOf(func(p *Spent) (units, nanos int64) { return int64(p.Units), int64(p.Nanos) })
}

// Reported is the part of Sum that jobs have reported.
func (s *Spending) Reported() float64 {
	return s.sumOf(func(p *Spent) (units, nanos int64) {
		return int64(p.Units) - int64(p.EstimatedUnits), int64(p.Nanos) - int64(p.EstimatedNanos)
	})
}

// Estimated is the part of Sum that was charged for attempts that crashed or reached a time limit, beyond what they reported.
func (s *Spending) Estimated() float64 {
	return s.sumOf(func(p *Spent) (units, nanos int64) { return int64(p.EstimatedUnits), int64(p.EstimatedNanos) })
}

func (s *Spending) sumOf(amount func(*Spent) (units, nanos int64)) float64 {
	var units, nanos float64
	for _, part := range s.GetSpent() {
		u, n := amount(part)
		units, nanos = units+float64(u), nanos+float64(n)
	}
	// Below 2^53, the total in billionths is exact. The division then rounds only once, and gives the float that is nearest to
	// the decimal amount.
	if all := math.FMA(units, 1e9, nanos); all < 1<<53 {
		return all / 1e9
	}
	return units + nanos/1e9
}

// IsSpent tells whether the sum has reached the limit.
func (s *Spending) IsSpent() bool { return s.Sum() >= s.GetBudget().GetLimit() }

// MeanCost is what recent attempts have cost on average, or 0 if none has reported.
func (s *Spending) MeanCost() float64 {
	switch {
	case s.GetRecentItems() > 0:
		return s.RecentCost / s.RecentItems
	case s.GetEnded() > 0:
		return s.EndedCost / float64(s.Ended)
	}
	return 0
}

// Reserved is what the budget sets aside for the given number of running attempts: PerJob for each. If PerJob is not set, it
// is what those attempts will still spend if each costs as much as recent ones did on average.
func (s *Spending) Reserved(running int) float64 {
	switch {
	case s.GetPerJob() > 0:
		return s.PerJob * float64(running)
	case s.GetRecentItems() > 0:
		return max(0, s.RecentCost*float64(running)/s.RecentItems-s.RunningCost)
	case s.GetEnded() == 0:
		return 0
	}
	return max(0, s.EndedCost*float64(running)/float64(s.Ended)-s.RunningCost)
}

// PricedJobs is the number of ended jobs from which a budget knows their price well enough to start any number at once.
const PricedJobs = 512

// IsLearning tells whether a budget knows too little about the price to let so many jobs run. Without an estimate it allows one
// job, and one more for each that has ended, so the number doubles with each wave.
func (s *Spending) IsLearning(jobs int) bool {
	return s.GetPerJob() == 0 && s.GetEnded() < PricedJobs && jobs > int(s.GetEnded())+1
}

// Paying is how many of the running jobs may be spending. A budget without an estimate leaves out those that wait for others.
func (s *Spending) Paying(running int) int {
	if s.GetPerJob() > 0 {
		return running
	}
	return max(0, running-len(s.GetLenders()))
}

// Stops tells whether the budget is spent, and time will not change that.
func (s *Spending) Stops() bool {
	return s.IsSpent() && (s.GetBudget().GetPerMs() == 0 || s.Budget.GetLimit() == 0)
}

// StoppingBudget returns a budget that stops all claims under the rule until somebody raises the budget, or nil.
func (r *QueueRule) StoppingBudget() *Spending {
	for _, s := range r.GetBudgets() {
		if s.Stops() {
			return s
		}
	}
	return nil
}

// Stops tells whether the rule grants nothing until somebody changes it, because of a pause or a budget.
func (r *QueueRule) Stops() bool { return r.GetPaused() || r.StoppingBudget() != nil }
