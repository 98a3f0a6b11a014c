package query

import (
	"cmp"
	"fmt"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// ruleRows lists the queue rules, such as pauses and rate limits, that overlap a pattern and govern keys that the caller may read.
func ruleRows(b *state.Board, p state.Pattern) (rows []*wirepb.RuleRow) {
	for _, r := range b.RuleStates() {
		if b.Scope().Overlaps(r.Matcher) && r.Matcher.Overlaps(p) {
			rule := state.CloneRule(r.QueueRule)
			rule.Grants, rule.SetRev = nil, 0
			// Hold(1, 1) asks whether the rule would refuse one more claim now.
			row := &wirepb.RuleRow{Rule: rule, Running: uint32(r.Running), RecentGrants: r.RecentGrants(), HoldsBack: r.Hold(1, 1).Why}
			if !b.Scope().Covers(r.Pattern) {
				narrowRule(b, r, row)
			} else if b.AtLevel(state.Level7) {
				row.Version = state.RuleVersion(r.QueueRule)
			}
			// The row gets the first warning that this rule holds up the items of a trigger.
			b.Triggers(func(t *boardpb.Trigger) bool {
				row.Warning = holdsUpNotices(b, r, t)
				return row.Warning == ""
			})
			rows = append(rows, row)
		}
	}
	return rows
}

func readRules(b *state.Board, actor *boardpb.Actor, q *wirepb.RulesQuery, answer *wirepb.ReadResponse) *boardpb.Result {
	p, why := state.ParsePattern(cmp.Or(q.Pattern, "**"))
	if why != "" {
		return refusal.BadField("pattern", fmt.Sprintf("pattern %+q: %s", refusal.Clip(q.Pattern, 80), why), "leave it out to list all rules")
	}
	rows := ruleRows(b, p)
	for _, row := range rows {
		if mayReadKey(b, actor, row.Rule.Pattern) == nil {
			row.Counts = board.CountsOf(b, row.Rule.Pattern)
		}
	}
	answer.Answer = &wirepb.ReadResponse_Rules{Rules: &wirepb.RulesAnswer{Rules: rows, Versioned: b.AtLevel(state.Level7)}}
	return nil
}
