package monitor

import (
	wirepb "raftboard/transport/pb"
)

// lostWritesWarnings warns of nodes that lack acknowledged writes. A member stops if such a node, as leader, asks it to give up
// committed entries. The present or former leader says so in its note, which the warning repeats.
func lostWritesWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if n.Condition == lostWrites {
			warnings = append(warnings, "node "+n.Name+" "+n.Note)
		}
	}
	return warnings
}
