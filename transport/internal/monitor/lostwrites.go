package monitor

import (
	"strings"

	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// lostWritesWarnings repeats what a leader, present or past, says of members that stopped rather than give up committed entries.
func lostWritesWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if strings.HasPrefix(n.Note, node.LostWritesNote) {
			warnings = append(warnings, "node "+n.Name+" "+n.Note)
		}
	}
	return warnings
}
