package state

import (
	"strings"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
)

// An erasure takes the reason of each queue rule, and of each group's own limits, whose keys one of its patterns covers. The limits and
// what was spent stay, because removing data must never let a queue spend more.
//
// In IndexOfRules, an entry is the pattern of a rule or the id of a group. A place in that index has ruleSeparator for the space of
// such an id, which the cursor of an erasure cannot hold. No pattern has that character.
const ruleSeparator = "@"

func placeOfRule(id string) string { return strings.Replace(id, " ", ruleSeparator, 1) }

func ruleAtPlace(place string) (id string) { return strings.Replace(place, ruleSeparator, " ", 1) }

// ruleFinder returns the first rule and the first record of a group from an id on. Either may be nil.
type ruleFinder func(from string) (rule, group *boardpb.QueueRule)

func (x *Txn) firstRules(from string) (rule, group *boardpb.QueueRule) {
	ruleTable.on(x.b).index.Ascend(from, func(_ string, rec *Record[*boardpb.QueueRule]) bool { rule = rec.newest(); return false })
	groupRuleTable.on(x.b).index.Ascend(from, func(_ string, rec *Record[*boardpb.QueueRule]) bool { group = rec.newest(); return false })
	return rule, group
}

func (b *Board) firstRules(from string) (rule, group *boardpb.QueueRule) {
	ruleTable.in(b.published).ascend(from, b.at, func(_ string, r *boardpb.QueueRule) bool { rule = r; return false })
	groupRuleTable.in(b.published).ascend(from, b.at, func(_ string, r *boardpb.QueueRule) bool { group = r; return false })
	return rule, group
}

// seekReason is Seek for IndexOfRules. An entry matches if it has a reason that an erasure of the pattern takes.
func (p Pattern) seekReason(first ruleFinder, place string) (match, next string) {
	rule, group := first(ruleAtPlace(place))
	var id string
	switch {
	case group != nil && (rule == nil || idOfGroupRule(group) < rule.Pattern):
		rule, id = group, idOfGroupRule(group)
		next = p.behindGroup(group)
	case rule != nil:
		id, next = rule.Pattern, groupID(rule.Pattern, "")
	}
	if rule.GetReason() != "" && p.Covers(patternOf(rule)) {
		match = placeOfRule(id)
	}
	return match, placeOfRule(next)
}

// behindGroup is the least id above that of a group whose keys p may cover. So the erasure of one customer looks at few groups.
func (p Pattern) behindGroup(group *boardpb.QueueRule) string {
	of, _ := ParsePattern(group.EachOf)
	switch sole := of.SoleGroup(p); {
	case !of.Overlaps(p), sole != "" && sole <= group.Group:
		return group.EachOf + behindKey
	case sole != "":
		return groupID(group.EachOf, sole)
	}
	return idOfGroupRule(group) + behindKey
}

// EraseReasonOfRule removes the reason of the rule or group that Seek has found in IndexOfRules.
func (x *Txn) EraseReasonOfRule(match string) {
	id, table := ruleAtPlace(match), ruleTable
	if id != match {
		table = groupRuleTable
	}
	x.s.budget.Spend(limits.ChangeWork)
	r, _ := lookup(x, table, id)
	if r.GetReason() == "" {
		return
	}
	r = CloneRule(r)
	r.Reason = ""
	const drop = false
	table.put(x, id, r, drop)
	x.EraseTraces(Ref{Kind: RefKey, Key: r.Pattern})
}

// isRuleChangeUnder tells whether an event is the change of a rule or a group whose keys a pattern covers.
func isRuleChangeUnder(p Pattern, ev *boardpb.Event) bool {
	if ev.Kind != boardpb.Kind_KIND_QUEUE_SET {
		return false
	}
	changed, why := ParsePattern(ev.Key)
	return why == "" && p.Covers(changed)
}
