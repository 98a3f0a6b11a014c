package state

import (
	"iter"
	"maps"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// This file shows the groups of a rule (see queue_groups.go) to readers.

// GroupState is the rule of one group under r, which must have limits for each group. A group that the board has never seen has the
// default limits, and has spent nothing.
func (b *Board) GroupState(r RuleState, name string) RuleState {
	rule := CloneRule(b.groupRule(r, name))
	if rule.Own == nil {
		rule.Author, rule.WallMs = r.Author, r.WallMs
	}
	return RuleState{QueueRule: rule, Matcher: r.Matcher.OfGroup(name), Running: r.runningByGroup[name]}
}

// GroupOf is the name of a key's group under a rule that takes turns.
func (r RuleState) GroupOf(key string) string { return segmentAt(key, r.Matcher.groupAt()) }

// GroupsWithReadyItems yields the names of those groups of a rule, in order, that come after a name.
func (b *Board) GroupsWithReadyItems(r RuleState, after string) iter.Seq[string] {
	return namesIn(b, turnTable, r, after)
}

func namesIn[V any](b *Board, t *plainTable[V], r RuleState, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		prefix := groupID(r.Pattern, "")
		t.in(b.published).ascend(prefix+after+"\x00", b.at, func(id string, _ V) bool {
			name, isOfRule := strings.CutPrefix(id, prefix)
			return isOfRule && yield(name)
		})
	}
}

// GroupNames lists the first groups of a rule after a name that pass a test, in order. A group is listed while it has ready or running
// items, limits of its own, or something in its windows.
func (b *Board) GroupNames(r RuleState, after string, limit int, wanted func(name string) bool) (names []string) {
	running := slices.Values(slices.Sorted(maps.Keys(r.runningByGroup)))
	for _, source := range []iter.Seq[string]{running, b.GroupsWithReadyItems(r, after), namesIn(b, groupRuleTable, r, after)} {
		end := len(names) + limit
		for name := range source {
			if name > after && wanted(name) {
				names = append(names, name)
			}
			if len(names) == end {
				break
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), limit)]
}

// WaitingGroups visits each group of a rule in which items of a pattern have yet to start, with its limits and the number of those
// items. It decodes no record. The limits have no Matcher, and are shared among the groups that have no record.
func (b *Board) WaitingGroups(r RuleState, p Pattern, each func(name string, limits RuleState, items uint64)) {
	limitsOf := b.groupLimits(r)
	name, items := "", uint64(0)
	flush := func() {
		if items > 0 {
			each(name, RuleState{QueueRule: limitsOf(name), Running: r.runningByGroup[name]}, items)
		}
	}
	prefix, hasWholeRule := max(p.Prefix(), r.Matcher.Prefix()), p.Covers(r.Matcher)
	b.packedLeases(prefix, func(key string, l *packed) bool {
		switch l.status() {
		case boardpb.ItemStatus_ITEM_STATUS_READY, boardpb.ItemStatus_ITEM_STATUS_DELAYED, boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
			if IsLock(key) || !r.Matcher.Match(key) || !hasWholeRule && !p.Match(key) {
				break
			}
			if group := r.GroupOf(key); group != name { // the keys of a group are adjacent
				flush()
				name, items = group, 0
			}
			items++
		}
		return strings.HasPrefix(key, prefix)
	})
	flush()
}

// groupLimits returns a function that is like groupRule, but gives all groups without a record one rule, which has no name.
func (b *Board) groupLimits(r RuleState) func(name string) *boardpb.QueueRule {
	defaults, records := r.Each.AsRule(), groupRuleTable.in(b.published)
	return func(name string) *boardpb.QueueRule {
		if stored, _ := records.get(groupID(r.Pattern, name), b.at); stored != nil {
			return groupRuleOf(r.QueueRule, name, stored, b.T())
		}
		return defaults
	}
}

// GroupsOutOfBudget yields the names of the groups of a rule, in order, whose ready items wait for a budget that is spent, and that has
// no window or one of at least leastPerMs.
func (b *Board) GroupsOutOfBudget(r RuleState, leastPerMs int64) iter.Seq[string] {
	isOut := func(s *boardpb.Spending) bool { return s.Stops() || s.Budget.PerMs >= leastPerMs && s.IsSpent() }
	return func(yield func(string) bool) {
		if !budgetsGroups(r.QueueRule) {
			return
		}
		limitsOf := b.groupLimits(r)
		for name := range b.GroupsWithReadyItems(r, "") {
			if slices.ContainsFunc(limitsOf(name).Budgets, isOut) && !yield(name) {
				return
			}
		}
	}
}

// IsStopped tells whether a pause or a budget keeps a key from being granted until somebody changes a rule.
func (b *Board) IsStopped(key string) bool {
	return slices.ContainsFunc(b.RuleStates(), func(r RuleState) bool {
		return (r.Stops() || r.Each != nil) && r.Matcher.Match(key) && (r.Stops() || b.groupRule(r, r.GroupOf(key)).Stops())
	})
}

// HasSpentBudget tells whether a group of r has spent one of its budgets. It is cheaper than GroupState.
func (b *Board) HasSpentBudget(r RuleState, name string) bool {
	return budgetsGroups(r.QueueRule) && !b.groupRule(r, name).HasBudgetLeft()
}

func (b *Board) groupRule(r RuleState, name string) *boardpb.QueueRule {
	stored, _ := groupRuleTable.in(b.published).get(groupID(r.Pattern, name), b.at)
	return groupRuleOf(r.QueueRule, name, stored, b.T())
}
