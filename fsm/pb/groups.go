package boardpb

import (
	"math"
	"slices"
	"strings"
)

// PatternOfGroup narrows the pattern of a rule with limits for each group to the keys of one group.
func PatternOfGroup(pattern, name string) string { return strings.Replace(pattern, "*", name, 1) }

// PatternOfChange is the pattern of the keys whose limits the command changes.
func (o *QueueSet) PatternOfChange() string {
	if o.Group == "" {
		return o.Pattern
	}
	return PatternOfGroup(o.Pattern, o.Group)
}

// TakesTurns tells whether the groups of a rule take turns, which limits for each group imply.
func (r *QueueRule) TakesTurns() bool { return r.GetFair() || r.GetEach() != nil }

// HasBudgetLeft tells whether none of the rule's budgets is spent.
func (r *QueueRule) HasBudgetLeft() bool {
	return !slices.ContainsFunc(r.GetBudgets(), (*Spending).IsSpent)
}

// Left is what remains of a budget, to nine decimal places. It does not take off what is reserved for running jobs.
func (s *Spending) Left() float64 {
	left := max(0, s.GetBudget().GetLimit()-s.Sum())
	if nanos := math.Round(left * 1e9); nanos < 1<<53 {
		return nanos / 1e9
	}
	return left
}

// AsRule returns the limits as the rule of a group that has spent nothing. It shares the rate and the budgets with e, which may be nil.
func (e *EachLimits) AsRule() *QueueRule {
	return &QueueRule{MaxRunning: e.GetMaxRunning(), Rate: e.GetRate(), Budgets: e.GetBudgets()}
}

// Names tells whether b is the budget with this name and window.
func (n *BudgetName) Names(b *QueueBudget) bool {
	return n.PerMs == b.GetPerMs() && IsSameCount(n.Name, b.GetName())
}

// HasBudget tells whether a group has its own amount for a budget, or is exempt from it. o may be nil.
func (o *OwnLimits) HasBudget(b *QueueBudget) bool {
	return slices.ContainsFunc(o.GetBudgets(), func(n *BudgetName) bool { return n.Names(b) })
}

// BudgetIndex is the place of the budget with the name and the window of b, or -1.
func BudgetIndex(budgets []*Spending, b *QueueBudget) int {
	return slices.IndexFunc(budgets, func(s *Spending) bool { return s.Budget.PerMs == b.PerMs && IsSameCount(s.Budget.Name, b.Name) })
}
