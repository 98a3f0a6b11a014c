package attempts

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// NoteDiskLimit records a limit of the disk of a loop's worker. It returns false if the loop belongs to no worker.
func NoteDiskLimit(x *state.Txn, loop *boardpb.Loop, limit boardpb.DiskLimit) bool {
	if !isLivingWorker(x, loop) {
		return false
	}
	s := changedWorker(x, loop)
	s.History.DiskLimits |= uint32(limit)
	x.PutFailureStreak(s)
	return true
}

// HasDiskLimits tells whether any worker has named a limit of its disk.
func (c *Crew) HasDiskLimits() bool {
	return slices.ContainsFunc(c.list(), func(m member) bool { return m.record.GetHistory().GetDiskLimits() != 0 })
}
