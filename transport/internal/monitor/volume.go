package monitor

import (
	"fmt"
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/units"
	"raftboard/node"
	wirepb "raftboard/transport/pb"
)

// volume returns how many bytes this node may use on its volume, and how many copies of the boards must fit into them. It adds
// the backups on that volume to the figures of Node.Volume.
func (s *Monitor) volume(n *node.Node) (bytes uint64, copies uint32) {
	if bytes, copies = n.Volume(); bytes == 0 {
		return 0, 0
	}
	clusterID, _ := s.Member.Identity()
	backupBytes, backupCopies := s.Backups.OnDataVolume(s.Member.Self.Name, clusterID)
	return bytes + backupBytes, copies + backupCopies
}

// diskWarnings warns if the disk budget is nearly used up, or if an operator has set a budget that a member's volume may not
// hold.
func diskWarnings(d *wirepb.DiskBudget, boards []*wirepb.BoardRow, nodes []*wirepb.NodeState) (warnings []string) {
	if d.GetBudgetBytes() == 0 {
		return nil
	}
	isSet := d.Source == boardpb.BudgetFromOperator
	remedy := largerVolumeAdvice(d.SmallestNode, nodes)
	if percent := 100 * d.UsedBytes / d.BudgetBytes; percent >= board.NearlyFullPercent {
		more := remedy
		if isSet {
			more = "raise it with `raftboard node settings disk_budget=SIZE`"
		}
		warnings = append(warnings, fmt.Sprintf("the boards use %d %% of the disk budget of %s, and %s%s; for more room, %s",
			percent, units.Size(d.BudgetBytes), whatIsRefused, largestBoardAdvice(boards, (*wirepb.BoardRow).GetLiveBytes), more))
	}
	if isSet && d.BudgetBytes > d.SafeBytes {
		warnings = append(warnings, fmt.Sprintf("an operator has set the disk budget to %s, but %s: run `raftboard node settings disk_budget=auto`, or %s",
			units.Size(d.BudgetBytes), smallestVolume(d), remedy))
	}
	return warnings
}

// smallVolumeNotes says that the boards have outgrown what a volume is sure to hold. That is no warning, because most of
// the volume may be free, and a cluster that passed `status --check` before it had a disk budget must still pass it.
func smallVolumeNotes(d *wirepb.DiskBudget, nodes []*wirepb.NodeState) []string {
	if d.GetSource() != boardpb.BudgetFromMemory || d.UsedBytes <= d.SafeBytes {
		return nil
	}
	return []string{fmt.Sprintf("the boards take %s, but %s: %s", units.Size(d.UsedBytes), smallestVolume(d), largerVolumeAdvice(d.SmallestNode, nodes))}
}

func smallestVolume(d *wirepb.DiskBudget) string {
	return fmt.Sprintf("node %s has %s for %d copies of the boards, which is sure to hold only %s",
		d.SmallestNode, units.Size(d.SmallestNodeBytes), d.Copies, units.Size(d.SafeBytes))
}

func largerVolumeAdvice(name string, nodes []*wirepb.NodeState) string {
	advice := "give node " + name + " a larger volume"
	if slices.ContainsFunc(nodes, func(n *wirepb.NodeState) bool { return n.Name == name && n.Backups.GetEveryMs() > 0 }) {
		advice += "; if its backups lie there, a lower --backup-keep or a --backup-dir on another volume helps too"
	}
	return advice
}
