package insight

import (
	"raftboard/fsm/state"
)

// waitingUnder is a rule with the number of the selected items under it that have yet to start.
type waitingUnder struct {
	state.RuleState
	items uint64

	inStoppedGroups uint64 // for a group that is stopped: such items of all stopped groups of its rule
}

// waitingGroups lists the groups with limits of their own that matter to a forecast. Each rule gives at most three: the stopped
// group with the most waiting items, the one whose last item starts latest, and one whose next item has to wait.
func (s selection) waitingGroups(nowT int64) (groups []waitingUnder) {
	for _, r := range s.b.RuleStates() {
		mayHold := r.Each.GetRate() != nil || len(r.Each.GetBudgets()) > 0 || r.Each.GetOverrides() > 0
		if !mayHold || !r.Matcher.Overlaps(s.pattern) {
			continue
		}
		type candidate struct {
			name  string
			items uint64
		}
		var stopped, slowest, usedUp candidate
		var inStoppedGroups uint64
		var longestMs float64
		s.b.WaitingGroups(r, s.pattern, func(name string, limits state.RuleState, items uint64) {
			if limits.Stops() {
				inStoppedGroups += items
				if items > stopped.items {
					stopped = candidate{name, items}
				}
				return
			}
			if ms, _ := timeOfStart(limits, items, nowT); ms > longestMs {
				slowest, longestMs = candidate{name, items}, ms
			}
			if usedUp.items == 0 && isUsedUp(limits, nowT) {
				usedUp = candidate{name, items}
			}
		})
		for _, c := range [...]candidate{stopped, slowest, usedUp} {
			if c.items > 0 {
				groups = append(groups, waitingUnder{s.b.GroupState(r, c.name), c.items, inStoppedGroups})
			}
		}
	}
	return groups
}
