package client

import (
	"cmp"
	"context"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// BudgetedCounts names the counts, such as "usd", that a budget limits for the jobs of a key.
func (b *Board) BudgetedCounts(ctx context.Context, key string) (names []string, _ error) {
	answer, _, err := b.Rules(ctx, key, ReadOptions{})
	for _, row := range answer.GetRules() {
		for _, s := range budgetsOf(row) {
			if !slices.Contains(names, s.Budget.Name) {
				names = append(names, s.Budget.Name)
			}
		}
	}
	return names, err
}

// budgetsOf includes the budgets whose sums a limited token may not see.
func budgetsOf(row *wirepb.RuleRow) []*boardpb.Spending {
	return slices.Concat(row.Rule.Budgets, row.SharedBudgets)
}

// LendBudget is for a job that waits for the items of a queue. If a budget holds those back because this job runs, it lets one of them
// start in the job's place. Outside a job it does nothing. [Board.WaitForQueue] and the waits for one result call it for you.
func (b *Board) LendBudget(ctx context.Context, awaited *wirepb.QueueAnswer) error {
	own := b.itemIn(ctx, jobKey{})
	waitsForRunningJobs := func(row *wirepb.RuleRow) bool {
		return row.HoldsBack == boardpb.FieldBudgetReserved && slices.ContainsFunc(budgetsOf(row), func(s *boardpb.Spending) bool {
			return s.PerJob == 0 && !slices.Contains(s.Lenders, own)
		})
	}
	hasUnstarted := awaited.GetCounts().GetReady()+awaited.GetCounts().GetBlocked() > 0
	// The answer about a queue of several groups does not say which of them wait, so any rule with limits for each group may be the cause.
	mayWait := func(row *wirepb.RuleRow) bool { return waitsForRunningJobs(row) || row.Rule.Each != nil }
	if own == "" || !hasUnstarted || !slices.ContainsFunc(awaited.Rules, mayWait) {
		return nil
	}
	answer, _, err := b.Rules(ctx, own, ReadOptions{})
	for _, row := range answer.GetRules() {
		isSameRule := func(other *wirepb.RuleRow) bool {
			return other.Rule.Pattern == cmp.Or(row.Rule.EachOf, row.Rule.Pattern)
		}
		inOtherGroup := row.Rule.Group != "" && !meetsGroup(awaited.GetCounts().GetPattern(), row.Rule)
		if waitsForRunningJobs(row) && slices.ContainsFunc(awaited.Rules, isSameRule) && !inOtherGroup {
			_, err = b.Do(ctx, &boardpb.Command{Op: &boardpb.Command_LendBudget{LendBudget: &boardpb.LendBudget{Key: own}}})
			break
		}
	}
	return err
}

// meetsGroup tells whether a pattern may have keys in a group. It compares only the segment that names the group.
func meetsGroup(pattern string, group *boardpb.QueueRule) bool {
	at, segments := slices.Index(strings.Split(group.EachOf, "/"), "*"), strings.Split(pattern, "/")
	return at >= len(segments) || segments[at] == group.Group || strings.Contains(segments[at], "*")
}
