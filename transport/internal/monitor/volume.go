package monitor

import "raftboard/node"

// volume is node.Volume with the backups that share that volume.
func (s *Monitor) volume(n *node.Node) (bytes uint64, copies uint32) {
	if bytes, copies = n.Volume(); bytes == 0 {
		return 0, 0
	}
	clusterID, _ := s.Member.Identity()
	backupBytes, backupCopies := s.Backups.OnDataVolume(s.Member.Self.Name, clusterID)
	return bytes + backupBytes, copies + backupCopies
}
