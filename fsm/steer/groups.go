package steer

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/budgettext"
)

// A rule may have default limits that apply to each of its groups apart, and a group may override them. Both are changed by the
// functions that change a rule's own limits.

// changeLimits applies the limits and budgets of op to the copy of a rule, and returns a phrase for each change.
func changeLimits(x *state.Txn, rule *boardpb.QueueRule, op *boardpb.QueueSet) (changes []string, refusal *boardpb.Result) {
	budgets, refusal := changeBudgets(x, rule, op)
	if refusal != nil {
		return nil, refusal
	}
	return slices.Concat(applyChanges(rule, op), budgets), nil
}

// changeEach applies op to the default limits in the copy of a rule. A follow-up takes them to the groups.
func changeEach(x *state.Txn, rule *boardpb.QueueRule, op *boardpb.QueueSet) (changes []string, refusal *boardpb.Result) {
	limits := rule.Each.AsRule()
	limits.Pattern = rule.Pattern
	if changes, refusal = changeLimits(x, limits, op); len(changes) == 0 {
		return nil, refusal
	}
	// A reset also reaches the groups with amounts of their own, which are too many to look at here.
	mayResetOperatorsBudget := len(op.ResetBudgets) > 0 && rule.Each.GetOperatorOverrides() > 0
	if mayResetOperatorsBudget && !state.HasRole(x.Command().Actor, boardpb.Role_ROLE_OPERATOR) {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Key: rule.Pattern, Field: boardpb.FieldBudget, Got: rule.Each.OperatorOverrides}
	}
	each := state.CloneEach(rule.Each)
	each.MaxRunning, each.Rate, each.Budgets = limits.MaxRunning, limits.Rate, limits.Budgets
	x.ChangeEach(rule, each, op.ResetBudgets)
	changes[0] = "for each group: " + changes[0]
	return changes, nil
}

// setGroupRule changes the limits of one group. The settings that op names become its own, even if they equal the default.
func setGroupRule(x *state.Txn, op *boardpb.QueueSet) *boardpb.Result {
	rule, refusal := ruleToChange(x, op.Pattern)
	if refusal != nil {
		return refusal
	}
	old := x.GroupRule(rule, op.Group)
	if op.IfVersion != nil && *op.IfVersion != old.SetRev {
		return otherVersion(old.Pattern, old.SetRev)
	}
	group, changes, refusal := changeGroup(x, old, rule.Each, op)
	if refusal != nil || len(changes) == 0 {
		return cmp.Or(refusal, ruleResult(x, op, nil))
	}
	if isNew := old.Own == nil && group.Own != nil; isNew {
		if refusal := cmp.Or(refuseOneMoreRule(x, op.Pattern), board.RoomFor(x, old.Pattern, state.GroupOverrideBytes)); refusal != nil {
			return refusal
		}
	}
	group.Author, group.Reason, group.WallMs, group.SetRev = "", "", 0, 0
	if group.Own != nil {
		group.Author, group.Reason, group.WallMs, group.SetRev = board.Caller(x), op.Reason, x.Wall(), x.NextSetRev(old.SetRev)
	}
	each := state.CloneEach(rule.Each)
	state.CountOverride(each, old, -1)
	state.CountOverride(each, group, +1)
	rule = state.CloneRule(rule)
	state.SetEach(rule, each)
	if rule.SetRev == 0 {
		rule.Author, rule.WallMs, rule.SetRev = board.Caller(x), x.Wall(), x.NextSetRev(state.RuleVersion(x.Rule(op.Pattern)))
	}
	x.PutRule(rule)
	x.PutGroupRule(group)
	if old.Stops() != group.Stops() {
		x.RecheckFeeders()
	}
	changes[0] = "for the group " + op.Group + ": " + changes[0]
	return ruleResult(x, op, changes)
}

// changeGroup returns a copy of a group's rule with the changes of op, and a phrase for each.
func changeGroup(x *state.Txn, old *boardpb.QueueRule, each *boardpb.EachLimits, op *boardpb.QueueSet) (group *boardpb.QueueRule, changes []string, refusal *boardpb.Result) {
	group = state.CloneRule(old)
	if op.Inherit && old.Own != nil {
		group.Own = nil
		group = state.Inherit(group, each)
		state.CarrySums(x.T(), old.Budgets, group.Budgets)
		changes = append(changes, "the default limits")
	}
	op = respelled(group, op)
	more, refusal := changeLimits(x, group, op)
	if refusal != nil {
		return nil, nil, refusal
	}
	changes = append(changes, more...)
	group.Own = ownLimits(group, each, op)
	group = state.Inherit(group, each) // a new budget takes the default estimate
	if n := max(len(group.Own.GetBudgets()), len(group.Own.GetPerJob())); n > state.MaxOwnBudgets {
		return nil, nil, &boardpb.Result{Code: boardpb.Code_CODE_TOO_LARGE, Key: old.Pattern, Field: boardpb.FieldBudget, Got: uint64(n), Limit: state.MaxOwnBudgets}
	}
	// Taking a budget out of the default, or putting it back, changes it just as a new amount does.
	for _, s := range slices.Concat(old.Budgets, group.Budgets) {
		ownsEstimate := func(own *boardpb.OwnLimits) bool { return boardpb.HasCount(own.GetPerJob(), s.Budget.Name) }
		if old.Own.HasBudget(s.Budget) != group.Own.HasBudget(s.Budget) || ownsEstimate(old.Own) != ownsEstimate(group.Own) {
			refusal = cmp.Or(refusal, refuseOperatorsBudget(x, old, s))
		}
	}
	if len(changes) == 0 && !proto.Equal(old.Own, group.Own) {
		changes = append(changes, "its own "+strings.Join(settingsIn(op), " and "))
	}
	return group, changes, refusal
}

// ownLimits adds the settings that op names to those of a group, whose rule has their new values. It returns nil if there are none.
func ownLimits(group *boardpb.QueueRule, each *boardpb.EachLimits, op *boardpb.QueueSet) *boardpb.OwnLimits {
	own := cmp.Or(proto.CloneOf(group.Own), &boardpb.OwnLimits{})
	own.MaxRunning = own.MaxRunning || op.MaxRunning != nil
	own.Rate = own.Rate || op.Rate != nil
	for _, b := range op.Budgets {
		if !own.HasBudget(b) {
			own.Budgets = append(own.Budgets, &boardpb.BudgetName{Name: b.Name, PerMs: b.PerMs})
		}
	}
	for _, e := range op.PerJob {
		if !boardpb.HasCount(own.PerJob, e.Name) {
			own.PerJob = append(own.PerJob, e.Name)
		}
	}
	// A name stays only while it means something: the group has such a budget, or is exempt from a default one.
	budgets := slices.Concat(group.Budgets, each.GetBudgets())
	own.Budgets = slices.DeleteFunc(own.Budgets, func(n *boardpb.BudgetName) bool {
		return !slices.ContainsFunc(budgets, func(s *boardpb.Spending) bool { return n.Names(s.Budget) })
	})
	own.PerJob = slices.DeleteFunc(own.PerJob, func(name string) bool {
		return !slices.ContainsFunc(group.Budgets, func(s *boardpb.Spending) bool { return boardpb.IsSameCount(name, s.Budget.Name) })
	})
	if proto.Size(own) == 0 {
		return nil
	}
	return own
}

func settingsIn(op *boardpb.QueueSet) (names []string) {
	if op.MaxRunning != nil {
		names = append(names, "running limit")
	}
	if op.Rate != nil {
		names = append(names, "rate")
	}
	for _, b := range op.Budgets {
		names = append(names, "budget "+budgettext.Format(b))
	}
	if len(op.PerJob) > 0 {
		names = append(names, "estimate")
	}
	return names
}
