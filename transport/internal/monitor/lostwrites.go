package monitor

import (
	wirepb "raftboard/transport/pb"
)

// lostWritesWarnings repeats what a leader, present or past, says of members that stopped rather than give up committed entries.
func lostWritesWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if n.Condition == lostWrites {
			warnings = append(warnings, "node "+n.Name+" "+n.Note)
		}
	}
	return warnings
}
