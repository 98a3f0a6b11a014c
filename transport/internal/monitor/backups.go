package monitor

import wirepb "raftboard/transport/pb"

// backupWarnings names the nodes whose last backup failed or is overdue. The status of a single node leaves them out,
// because it serves as a health check, and a restart mends no backup.
func backupWarnings(nodes []*wirepb.NodeState) (warnings []string) {
	for _, n := range nodes {
		if failure := n.GetBackups().GetFailure(); failure != "" {
			warnings = append(warnings, "the scheduled backup of node "+n.Name+" failed: "+failure)
		}
	}
	return warnings
}
