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

// WaitingByGroup counts the items of a pattern that have yet to start, for each group of a rule. It decodes no record.
func (b *Board) WaitingByGroup(r RuleState, p Pattern) map[string]uint64 {
	counts, prefix := map[string]uint64{}, max(p.Prefix(), r.Matcher.Prefix())
	b.packedLeases(prefix, func(key string, l *packed) bool {
		switch l.status() {
		case boardpb.ItemStatus_ITEM_STATUS_READY, boardpb.ItemStatus_ITEM_STATUS_DELAYED, boardpb.ItemStatus_ITEM_STATUS_BLOCKED:
			if !IsLock(key) && p.Match(key) && r.Matcher.Match(key) {
				counts[r.GroupOf(key)]++
			}
		}
		return strings.HasPrefix(key, prefix)
	})
	return counts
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
