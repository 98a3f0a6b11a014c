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

// ruleFinder returns the first record of a table of rules from an id on, or nil.
type ruleFinder func(table *plainTable[*boardpb.QueueRule], from string) *boardpb.QueueRule

func (x *Txn) firstRule(table *plainTable[*boardpb.QueueRule], from string) (first *boardpb.QueueRule) {
	table.on(x.b).index.Ascend(from, func(_ string, rec *Record[*boardpb.QueueRule]) bool { first = rec.newest(); return false })
	return first
}

func (b *Board) firstRule(table *plainTable[*boardpb.QueueRule], from string) (first *boardpb.QueueRule) {
	table.in(b.published).ascend(from, b.at, func(_ string, r *boardpb.QueueRule) bool { first = r; return false })
	return first
}

// seekReason is Seek for IndexOfRules. An entry matches if it has a reason that an erasure of the pattern takes.
func (p Pattern) seekReason(first ruleFinder, place string) (match, next string) {
	from := ruleAtPlace(place)
	rule, group := first(ruleTable, from), first(groupRuleTable, from)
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
