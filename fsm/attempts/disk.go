package attempts

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// NoteDiskLimit records that the disk of a loop's worker cannot hold some file names, so that the worker is not offered
// items with such files. It returns false if the loop belongs to no worker.
func NoteDiskLimit(x *state.Txn, loop *boardpb.Loop, limit boardpb.DiskLimit) bool {
	if !isLivingWorker(x, loop) {
		return false
	}
	s := changedWorker(x, loop)
	s.History.DiskLimits |= uint32(limit)
	x.PutFailureStreak(s)
	return true
}

// ServesWithout tells whether any worker outside the given set takes an item. The set holds names from state.WorkerOf.
func (c *Crew) ServesWithout(key string, workers map[string]bool) bool {
	return c.find(key, func(m member) bool { return len(workers) == 0 || !workers[state.WorkerOf(m.loop)] }) != nil
}
