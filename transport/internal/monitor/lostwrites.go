package monitor

import (
	wirepb "raftboard/transport/pb"
)

// lostWritesWarnings warns of nodes that lack acknowledged writes. If such a node becomes the leader, it asks the other members
// to give up committed entries, and they stop instead. The node then reports the loss in its note, even once it no longer
// leads. The warning repeats that note.
func lostWritesWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if n.Condition == lostWrites {
			warnings = append(warnings, "node "+n.Name+" "+n.Note)
		}
	}
	return warnings
}
