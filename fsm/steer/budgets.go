package steer

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/budgettext"
)

func compareBudgets(a, b *boardpb.QueueBudget) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.PerMs, b.PerMs))
}

// findBudget searches the sorted budgets of a rule for the one with the name and window of b.
func findBudget(budgets []*boardpb.Spending, b *boardpb.QueueBudget) (at int, found bool) {
	return slices.BinarySearchFunc(budgets, b, func(s *boardpb.Spending, b *boardpb.QueueBudget) int { return compareBudgets(s.Budget, b) })
}

// refuseOperatorsBudget returns a refusal if an operator has set the budget, and the caller is none.
func refuseOperatorsBudget(x *state.Txn, rule *boardpb.QueueRule, s *boardpb.Spending) *boardpb.Result {
	if s.ByOperator && !state.HasRole(x.Command().Actor, boardpb.Role_ROLE_OPERATOR) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: rule.Pattern, Field: boardpb.FieldBudget}
	}
	return nil
}

// respelled returns a copy of op in which each name of a count has the letter case that the rule has for it, or else that of its first
// mention. So USD=20 changes the budget usd, and does not add an empty one.
func respelled(rule *boardpb.QueueRule, op *boardpb.QueueSet) *boardpb.QueueSet {
	var known []string
	for _, s := range rule.Budgets {
		known = append(known, s.Budget.Name)
	}
	spell := func(name string) string {
		i := slices.IndexFunc(known, func(other string) bool { return boardpb.IsSameCount(name, other) })
		// A rule from before feature level 7 may have both spellings, and each must stay within reach.
		if i < 0 || slices.Contains(known, name) {
			known = append(known, name)
			return name
		}
		return known[i]
	}
	op = proto.CloneOf(op)
	for _, b := range slices.Concat(op.Budgets, op.ResetBudgets) {
		b.Name = spell(b.Name)
	}
	for _, e := range op.PerJob {
		e.Name = spell(e.Name)
	}
	return op
}

// changeBudgets applies all that op says about budgets to the copy of a rule, and returns a phrase for each change.
func changeBudgets(x *state.Txn, rule *boardpb.QueueRule, op *boardpb.QueueSet) (changes []string, refusal *boardpb.Result) {
	if !state.BudgetsMindCase(x) {
		op = respelled(rule, op)
	}
	// The rule shares its list and the budgets in it with the stored rule, so each step below replaces a budget by a changed copy.
	before := rule.Budgets
	rule.Budgets = slices.Clone(before)
	budgets, refusal := setBudgets(x, rule, before, op.Budgets)
	if refusal != nil {
		return nil, refusal
	}
	if !newWindowsBeginEmpty(x) {
		state.CarrySums(x.T(), before, rule.Budgets)
	}
	estimates, refusal := setEstimates(x, rule, op.PerJob)
	if refusal != nil {
		return nil, refusal
	}
	resets, refusal := resetBudgets(x, rule, op.ResetBudgets)
	return slices.Concat(budgets, estimates, resets), refusal
}

// setBudgets applies budgets to the copy of a rule, and returns a phrase for each change. A budget without a limit removes the
// existing budget with the same name and time window. Only an operator may change a budget that an operator has set.
func setBudgets(x *state.Txn, rule *boardpb.QueueRule, before []*boardpb.Spending, budgets []*boardpb.QueueBudget) (changes []string, refusal *boardpb.Result) {
	operator := state.HasRole(x.Command().Actor, boardpb.Role_ROLE_OPERATOR)
	for i, b := range budgets {
		at, found := findBudget(rule.Budgets, b)
		if removesNothing := !found && b.Limit == nil; removesNothing {
			continue
		}
		overridden := slices.ContainsFunc(budgets[i+1:], func(later *boardpb.QueueBudget) bool { return compareBudgets(b, later) == 0 })
		if overridden {
			continue
		}
		if !found {
			rule.Budgets = slices.Insert(rule.Budgets, at, &boardpb.Spending{SinceWallMs: x.Wall(), PerJob: estimateOf(before, b.Name)})
		}
		s := proto.CloneOf(rule.Budgets[at])
		switch refusal := refuseOperatorsBudget(x, rule, s); {
		// The budget is set already. If an operator repeats a budget that no operator has set, the default case makes it an operator's.
		case proto.Equal(s.Budget, b) && (s.ByOperator || !operator):
			continue
		case refusal != nil:
			return nil, refusal
		case b.Limit == nil:
			rule.Budgets = slices.Delete(rule.Budgets, at, at+1)
		default:
			s.Budget = proto.CloneOf(b)
			s.ByOperator = operator
			rule.Budgets[at] = s
		}
		changes = append(changes, "budget "+budgettext.Format(b))
	}
	if n := len(rule.Budgets); n > boardpb.MaxBudgets {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: rule.Pattern, Field: boardpb.FieldBudget, Got: uint64(n), Limit: boardpb.MaxBudgets}
	}
	return changes, nil
}

// resetBudgets sets the sums of budgets to 0, and returns a phrase for each.
func resetBudgets(x *state.Txn, rule *boardpb.QueueRule, budgets []*boardpb.QueueBudget) (changes []string, refusal *boardpb.Result) {
	for _, b := range budgets {
		at, found := findBudget(rule.Budgets, b)
		if !found {
			return nil, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: rule.Pattern, Field: budgettext.FieldReset}
		}
		s := proto.CloneOf(rule.Budgets[at])
		if refusal := refuseOperatorsBudget(x, rule, s); refusal != nil {
			return nil, refusal
		}
		state.ResetSum(s, x.Wall())
		rule.Budgets[at] = s
		changes = append(changes, "reset "+budgettext.Format(s.Budget))
	}
	return changes, nil
}

// estimateOf returns the estimated cost of one job for the budgets with this name, or 0. They all have the same estimate.
func estimateOf(budgets []*boardpb.Spending, name string) float64 {
	for _, s := range budgets {
		if s.Budget.Name == name {
			return s.PerJob
		}
	}
	return 0
}

// setEstimates sets the estimated costs of one job, and returns a phrase for each change.
func setEstimates(x *state.Txn, rule *boardpb.QueueRule, estimates []*boardpb.Count) (changes []string, refusal *boardpb.Result) {
	for i, e := range estimates {
		overridden := slices.ContainsFunc(estimates[i+1:], func(later *boardpb.Count) bool { return later.Name == e.Name })
		if overridden || estimateOf(rule.Budgets, e.Name) == e.Value {
			continue
		}
		found := false
		for at, s := range rule.Budgets {
			if s.Budget.Name != e.Name {
				continue
			}
			if refusal := refuseOperatorsBudget(x, rule, s); refusal != nil {
				return nil, refusal
			}
			found = true
			rule.Budgets[at] = proto.CloneOf(s)
			rule.Budgets[at].PerJob = e.Value
		}
		if !found {
			return nil, &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Key: rule.Pattern, Field: budgettext.FieldPerJob}
		}
		changes = append(changes, "per job "+budgettext.FormatPerJob(e))
	}
	return changes, nil
}
