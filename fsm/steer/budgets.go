package steer

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/format/budgettext"
)

func compareBudgets(a, b *boardpb.QueueBudget) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.PerMs, b.PerMs))
}

// setBudgets applies budgets to the copy of a rule, and returns a phrase for each change. A budget without a limit removes the
// existing budget with the same name and time window. Only an operator may change a budget that an operator has set.
func setBudgets(x *state.Txn, rule *boardpb.QueueRule, budgets []*boardpb.QueueBudget) (changes []string, refusal *boardpb.Result) {
	operator := state.HasRole(x.Command().Actor, boardpb.Role_ROLE_OPERATOR)
	before := rule.Budgets
	rule.Budgets = slices.Clone(before)
	for i, b := range budgets {
		at, found := slices.BinarySearchFunc(rule.Budgets, b, func(s *boardpb.Spending, b *boardpb.QueueBudget) int { return compareBudgets(s.Budget, b) })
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
		switch s := proto.CloneOf(rule.Budgets[at]); {
		// The budget is set already. If an operator repeats a budget that no operator has set, the default case makes it an operator's.
		case proto.Equal(s.Budget, b) && (s.ByOperator || !operator):
			continue
		case s.ByOperator && !operator:
			return nil, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: rule.Pattern, Field: boardpb.FieldBudget}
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

// estimateOf returns the estimated cost of one job for the budgets with this name, or 0. They all have the same estimate.
func estimateOf(budgets []*boardpb.Spending, name string) float64 {
	for _, s := range budgets {
		if s.Budget.Name == name {
			return s.PerJob
		}
	}
	return 0
}

// setEstimates sets the estimated costs of one job, and returns a phrase for each change. It writes into rule.Budgets, so it must
// run after setBudgets, which makes a copy of that list.
func setEstimates(x *state.Txn, rule *boardpb.QueueRule, estimates []*boardpb.Count) (changes []string, refusal *boardpb.Result) {
	operator := state.HasRole(x.Command().Actor, boardpb.Role_ROLE_OPERATOR)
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
			if s.ByOperator && !operator {
				return nil, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: rule.Pattern, Field: boardpb.FieldBudget}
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
