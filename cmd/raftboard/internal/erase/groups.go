package erase

import (
	"context"

	"raftboard/client"
	"raftboard/fsm/state"
	"raftboard/internal/budgettext"
)

// noteGroups says so if a pattern covers a group that has limits of its own or has spent something, because an erasure leaves those.
func (a *app) noteGroups(ctx context.Context, b *client.Board, targets []string) {
	for _, text := range targets {
		target, why := state.ParseTarget(text)
		if why != "" || !target.IsPattern() {
			continue
		}
		rules, _, _ := b.Rules(ctx, target.Pattern.String(), client.ReadOptions{}) // without an answer there is no note
		for _, row := range rules.GetRules() {
			group := row.GetRule()
			if keys, _ := state.ParsePattern(group.GetPattern()); group.GetGroup() == "" || !target.Pattern.Covers(keys) {
				continue
			}
			if group.Own != nil {
				a.console.Suggest("note: the group {word $group} keeps its own limits; to drop them: {queue-inherit $pattern $group}", group.Group, group.EachOf)
			}
			for _, s := range group.Budgets {
				if s.Sum() > 0 {
					a.console.Suggest("note: what the group {word $group} has spent still counts; to forget it: {queue-group-reset $pattern $group $budget}",
						group.Group, group.EachOf, budgettext.Name(s.Budget))
				}
			}
		}
	}
}
