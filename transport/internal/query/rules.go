package query

import (
	"cmp"
	"fmt"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/internal/refusal"
	wirepb "raftboard/transport/pb"
)

// ruleRows lists the queue rules, such as pauses and rate limits, that overlap a pattern and govern keys that the caller may read.
// If the pattern lies within one group that has limits of its own, the rule of that group comes after those of the patterns.
func ruleRows(b *state.Board, p state.Pattern) (rows []*wirepb.RuleRow) {
	var groups []*wirepb.RuleRow
	for _, r := range b.RuleStates() {
		if !b.Scope().Overlaps(r.Matcher) || !r.Matcher.Overlaps(p) {
			continue
		}
		row := ruleRow(b, r)
		// The row gets the first warning that this rule holds up the items of a trigger.
		b.Triggers(func(t *boardpb.Trigger) bool {
			row.Warning = holdsUpNotices(b, r, t)
			return row.Warning == ""
		})
		rows = append(rows, row)
		if name := r.Matcher.SoleGroup(p); r.Each != nil && name != "" && b.Scope().Overlaps(r.Matcher.OfGroup(name)) {
			groups = append(groups, ruleRow(b, b.GroupState(r, name)))
		}
	}
	return slices.Concat(rows, listRows(b, p), groups)
}

// listRows shows each unfinished list of items as a rule without an author that keeps its queue open.
func listRows(b *state.Board, p state.Pattern) (rows []*wirepb.RuleRow) {
	for _, list := range b.OpenLists(p) {
		if b.Scope().Overlaps(list.Queue) {
			reason := board.UnfinishedPostText(b, list) + "; if it was interrupted, run it again, or finish the queue"
			rows = append(rows, &wirepb.RuleRow{Rule: &boardpb.QueueRule{Pattern: list.Queue.String(), Open: true, Reason: reason}})
		}
	}
	return rows
}

func ruleRow(b *state.Board, r state.RuleState) *wirepb.RuleRow {
	rule := state.CloneRule(r.QueueRule)
	rule.Grants, rule.SetRev, rule.EachRev = nil, 0, 0
	if r.Each.GetChange() != nil { // the groups show the new limits already
		each := state.CloneEach(r.Each)
		each.Change = nil
		state.SetEach(rule, each)
	}
	// Hold(1, 1) asks whether the rule would refuse one more claim now.
	row := &wirepb.RuleRow{Rule: rule, Running: uint32(r.Running), RecentGrants: r.RecentGrants(), HoldsBack: r.Hold(1, 1).Why}
	switch {
	case !b.Scope().Covers(r.Pattern):
		narrowRule(b, r, row)
		rule.Each = narrowEach(rule.Each)
	case r.Group != "":
		row.Version = r.SetRev
	case b.AtLevel(state.Level7):
		row.Version = state.RuleVersion(r.QueueRule)
	}
	return row
}

func readRules(b *state.Board, actor *boardpb.Actor, q *wirepb.RulesQuery, answer *wirepb.ReadResponse) (refused *boardpb.Result) {
	p, why := state.ParsePattern(cmp.Or(q.Pattern, "**"))
	if why != "" {
		return refusal.BadField("pattern", fmt.Sprintf("pattern %+q: %s", refusal.Clip(q.Pattern, 80), why), "leave it out to list all rules")
	}
	out := &wirepb.RulesAnswer{Versioned: b.AtLevel(state.Level7)}
	if q.Groups == nil {
		out.Rules = ruleRows(b, p)
	} else if out.Groups, refused = readGroups(b, actor, p, q.Groups); refused != nil {
		return refused
	}
	for _, row := range out.Rules {
		if mayReadKey(b, actor, row.Rule.Pattern) == nil {
			row.Counts = board.CountsOf(b, row.Rule.Pattern)
		}
	}
	answer.Answer = &wirepb.ReadResponse_Rules{Rules: out}
	return nil
}
