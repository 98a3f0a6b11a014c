package backups

import (
	"os"

	"raftboard/internal/platform"
)

// workingCopies is the room that backups need besides the kept files: one file is being written, and checkRoom asks for about as
// much again.
const workingCopies = 2

// OnDataVolume returns how many bytes this node's backups take now on the volume of its data. The disk budget limits the size of
// all boards, and so that of one backup. The backups can grow to at most copies times that budget.
// Both results are 0 if the backups lie elsewhere, or if there is no schedule.
func (s *Schedule) OnDataVolume(nodeName, clusterID string) (bytes uint64, copies uint32) {
	if s == nil || s.Every == 0 || !s.BesideData {
		return 0, 0
	}
	self, _, _ := s.findOwner(nodeName, clusterID) // not s.owner, which belongs to Run
	entries, _ := os.ReadDir(s.Dir)                // the next backup reports a fault of the directory
	for _, entry := range entries {
		if _, isOwn := s.parseName(entry.Name(), self); !isOwn && entry.Name() != tempName(self) {
			continue // the schedule will never remove it
		}
		if info, err := entry.Info(); err == nil {
			bytes += platform.AllocatedBytes(info)
		}
	}
	copies = uint32(s.Keep + workingCopies)
	// Add a quarter, because the boards still accept results of work until they are a quarter beyond the budget.
	return bytes, copies + copies/4
}
