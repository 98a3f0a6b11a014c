package backlog

import (
	"context"
	"iter"
	"slices"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// noteWaitingGroups is notePaused for a post that spans the groups of a rule. It must run after the post, which may have given those
// groups their only ready items.
func (a *app) noteWaitingGroups(ctx context.Context, rules *wirepb.RulesAnswer, items iter.Seq2[int, *boardpb.Item]) {
	for _, row := range rules.GetRules() {
		pattern := row.GetRule().GetPattern()
		hasNoted := slices.ContainsFunc(rules.Rules, func(other *wirepb.RuleRow) bool { return other.GetRule().GetEachOf() == pattern })
		b, err := a.remote.Board(ctx)
		if row.GetRule().GetEach() == nil || hasNoted || err != nil {
			continue
		}
		page, _, _ := b.GroupsPage(ctx, pattern, &wirepb.GroupsQuery{Waiting: true}, client.ReadOptions{}) // without an answer there is no note
		if page.GetNext() != "" || hasItemIn(page.GetGroups(), pattern, items) {
			a.console.NoteWaitingGroups(pattern, page.Total)
		}
	}
}

func hasItemIn(groups []*wirepb.RuleRow, pattern string, items iter.Seq2[int, *boardpb.Item]) bool {
	if len(groups) == 0 {
		return false
	}
	names := map[string]bool{}
	for _, row := range groups {
		names[row.GetRule().GetGroup()] = true
	}
	p, _ := state.ParsePattern(pattern) // the board has accepted it
	for _, item := range items {
		if p.Match(item.Key) && names[state.RuleState{Matcher: p}.GroupOf(item.Key)] {
			return true
		}
	}
	return false
}
