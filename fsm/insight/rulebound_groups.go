package insight

import (
	"maps"
	"slices"

	"raftboard/fsm/state"
)

// waitingUnder is a rule with the number of the selected items under it that have yet to start.
type waitingUnder struct {
	state.RuleState
	items uint64
}

// waitingGroups lists the groups with limits of their own in which selected items have yet to start.
func (s selection) waitingGroups() (groups []waitingUnder) {
	for _, r := range s.b.RuleStates() {
		if r.Each == nil || !r.Matcher.Overlaps(s.pattern) {
			continue
		}
		counts := s.b.WaitingByGroup(r, s.pattern)
		for _, name := range slices.Sorted(maps.Keys(counts)) {
			groups = append(groups, waitingUnder{s.b.GroupState(r, name), counts[name]})
		}
	}
	return groups
}
