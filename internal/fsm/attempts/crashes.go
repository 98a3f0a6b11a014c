package attempts

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/fsm/leaseinfo"
)

// One item that kills its worker takes all others of that process with it, and they come back together. So from feature
// level 6 on, a worker does not run two items that have crashed if either is on its last attempt.

// childApartMs limits that wait for an item that a job has posted, because the running item may be waiting for it.
const childApartMs = 10 * 60_000

// keepsApart tells whether an item waits until the worker has ended another that has crashed.
func (c *chooser) keepsApart(l *boardpb.Lease) bool {
	if !l.Retries.GetCrashed() {
		return false
	}
	isLast, isChild := c.nextReachesLimit(l), l.GetLineage().GetParentPoster() != ""
	for _, running := range c.runningAfterCrash() {
		if isChild && c.x.T()-running.AcquiredTMs >= childApartMs {
			continue
		}
		if isLast || leaseinfo.AttemptsLeft(running, running.MaxAttempts, c.x.Space(running.Key).MaxAttempts) == 0 {
			return true
		}
	}
	return false
}

// nextReachesLimit tells whether a crash of its next attempt would park a ready item.
func (c *chooser) nextReachesLimit(l *boardpb.Lease) bool {
	return leaseinfo.AttemptsLeft(l, ClaimLimit(c.loop, c.claim.Op.MaxAttempts), c.x.Space(l.Key).MaxAttempts) <= 1
}

func (c *chooser) runningAfterCrash() []*boardpb.Lease {
	if c.crashed == nil {
		c.crashed = []*boardpb.Lease{}
		c.x.LeasesOfWorker(state.WorkerOf(c.loop), func(l *boardpb.Lease) {
			if l.Retries.GetCrashed() && c.x.Space(l.Key) != nil {
				c.crashed = append(c.crashed, l)
			}
		})
	}
	return c.crashed
}
