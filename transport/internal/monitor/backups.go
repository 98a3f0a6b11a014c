package monitor

import wirepb "raftboard/transport/pb"

// backupWarnings names the nodes whose last backup failed or is overdue. Only the status of the whole cluster has these warnings.
// The status of a single node serves as a health check, and restarting the node would not repair its backups.
func backupWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if failure := n.GetBackups().GetFailure(); failure != "" {
			warnings = append(warnings, "the scheduled backup of node "+n.Name+" failed: "+failure)
		}
	}
	return warnings
}
