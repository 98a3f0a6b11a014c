package query

import (
	"cmp"
	"fmt"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

const (
	groupsPerPage, mostGroupsPerPage = 100, 1000

	// A budget with a shorter window frees its group before a person could act.
	longWindowMs = 3_600_000

	// The answer about a queue names up to spentExamples groups whose budgets are spent. Workers ask for it often, so it looks at no
	// more than spentSearched groups.
	spentExamples, spentSearched = 3, 1000
)

// readGroups answers for one group of the rule with the pattern p, or with a page of those that the caller may read.
func readGroups(b *state.Board, actor *boardpb.Actor, p state.Pattern, q *wirepb.GroupsQuery) (*wirepb.GroupsPage, *boardpb.Result) {
	if refused := checkGroups(b, actor, p, q); refused != nil {
		return nil, refused
	}
	r, found := limitsEach(b, p)
	if !found {
		refused := refusal.BadField("pattern", fmt.Sprintf("the pattern %s has no limits for each group", p), "")
		hint.Set(refused, hint.New("set some, or give the pattern of a rule that has them; {queue-list} shows the rules"))
		refused.Code = boardpb.Code_CODE_WRONG_STATE
		return nil, refused
	}
	page, names := &wirepb.GroupsPage{}, []string{q.Group}
	if q.Group == "" {
		limit := int(cmp.Or(q.Limit, groupsPerPage))
		if q.Waiting {
			names, page.Total = waitingGroups(b, r, q, limit+1)
		} else {
			names = b.GroupNames(r, q.After, limit+1, func(name string) bool { return (!q.Spent || b.HasSpentBudget(r, name)) && seesGroup(b, r, name) })
		}
		if len(names) > limit {
			names, page.Next = names[:limit], names[limit-1]
		}
	}
	for _, name := range names {
		row := ruleRow(b, b.GroupState(r, name))
		row.Counts = board.CountsOf(b, row.Rule.Pattern)
		page.Groups = append(page.Groups, row)
	}
	return page, nil
}

func seesGroup(b *state.Board, r state.RuleState, name string) bool {
	return b.Scope() == nil || b.Scope().Covers(boardpb.PatternOfGroup(r.Pattern, name))
}

// waitingGroups lists the first groups of a page whose items wait for a budget, and counts all such groups.
func waitingGroups(b *state.Board, r state.RuleState, q *wirepb.GroupsQuery, limit int) (names []string, total uint64) {
	leastWindowMs := int64(longWindowMs)
	if q.Spent {
		leastWindowMs = 0
	}
	for name := range b.GroupsOutOfBudget(r, leastWindowMs) {
		if !seesGroup(b, r, name) {
			continue
		}
		total++
		if name > q.After && len(names) < limit {
			names = append(names, name)
		}
	}
	return names, total
}

func checkGroups(b *state.Board, actor *boardpb.Actor, p state.Pattern, q *wirepb.GroupsQuery) *boardpb.Result {
	switch refused := board.CheckGroupsOf(p); {
	case refused != nil:
		return refused
	case q.Limit > mostGroupsPerPage:
		return refusal.BadField("limit", fmt.Sprintf("limit %d: a page has at most %d groups", q.Limit, mostGroupsPerPage), "ask for the next page with after")
	case q.Group == "":
		return nil
	case q.After != "" || q.Spent || q.Waiting:
		return refusal.BadField("group", "after, spent and waiting choose among all groups", "leave them out to ask about one group")
	}
	if refused := board.CheckGroup(p, q.Group); refused != nil {
		return refused
	}
	return mayReadKey(b, actor, p.OfGroup(q.Group).String())
}

// limitsEach finds the rule with exactly this pattern, if it has limits for each group and the caller may see it.
func limitsEach(b *state.Board, p state.Pattern) (state.RuleState, bool) {
	for _, r := range b.RuleStates() {
		if r.Pattern == p.String() {
			return r, r.Each != nil && b.Scope().Overlaps(p)
		}
	}
	return state.RuleState{}, false
}

// spentGroupRows lists a few groups of a pattern that have ready items and a spent budget, so that whoever waits for the queue can
// say why. ruleRows has the row already if the pattern lies within one group.
func spentGroupRows(b *state.Board, p state.Pattern) (rows []*wirepb.RuleRow) {
	for _, r := range b.RuleStates() {
		if r.Each == nil || !r.Matcher.Overlaps(p) || r.Matcher.SoleGroup(p) != "" {
			continue
		}
		searched := 0
		for name := range b.GroupsWithReadyItems(r, "") {
			if searched++; searched > spentSearched || len(rows) == spentExamples {
				break
			}
			if !b.HasSpentBudget(r, name) {
				continue
			}
			if group := b.GroupState(r, name); group.Matcher.Overlaps(p) && b.Scope().Covers(group.Pattern) {
				rows = append(rows, ruleRow(b, group))
			}
		}
	}
	return rows
}

// narrowEach leaves out what the default limits of a rule tell of other groups.
func narrowEach(each *boardpb.EachLimits) *boardpb.EachLimits {
	if each == nil {
		return nil
	}
	shown := &boardpb.EachLimits{MaxRunning: each.MaxRunning, Rate: each.Rate}
	for _, s := range each.Budgets {
		shown.Budgets = append(shown.Budgets, &boardpb.Spending{Budget: s.Budget, ByOperator: s.ByOperator, SinceWallMs: s.SinceWallMs, PerJob: s.PerJob})
	}
	return shown
}
