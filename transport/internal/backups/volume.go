package backups

import (
	"os"

	"raftboard/internal/system/platform"
)

// Beside the kept files there is the one that is being written, and checkRoom asks for about one more.
const workingCopies = 2

// OnDataVolume returns what a node's backups take now on the volume of its data, and how many copies of a full disk
// budget they can come to. Both are 0 if the backups lie elsewhere, or if there is no schedule.
func (s *Schedule) OnDataVolume(nodeName, clusterID string) (bytes uint64, copies uint32) {
	if s == nil || !s.BesideData {
		return 0, 0
	}
	self := owner(nodeName, clusterID) // Run may not have begun
	entries, _ := os.ReadDir(s.Dir)    // the next backup reports a fault of the directory
	for _, entry := range entries {
		if _, isOwn := s.parseName(entry.Name(), self); !isOwn && entry.Name() != tempName(self) {
			continue // the schedule will never remove it
		}
		if info, err := entry.Info(); err == nil {
			bytes += platform.AllocatedBytes(info)
		}
	}
	copies = uint32(s.Keep + workingCopies)
	return bytes, copies + copies/4 // results may go a quarter beyond the budget
}
