package attempts

import (
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// An item that kills its worker also ends all other jobs of that process. All their items then count as crashed, and come back
// together, so the bad item could use up the attempts of the others. A worker therefore keeps two crashed
// items apart if either is on its last attempt: one waits while the other runs.

// childApartMs limits that wait for a child, which is an item that a job has posted, because the running item may be waiting for it.
const childApartMs = 10 * 60_000

// keepsApart tells whether an item that has crashed must wait, because the worker is running another such item.
func (c *chooser) keepsApart(l *boardpb.Lease) bool {
	if !l.Retries.GetCrashed() {
		return false
	}
	isLast := c.nextReachesLimit(l)
	isChild := l.GetLineage().GetParentPoster() != ""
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
	left := leaseinfo.AttemptsLeft(l, ClaimLimit(c.loop, c.claim.Op.MaxAttempts), c.x.Space(l.Key).MaxAttempts)
	return left <= 1 || c.claim.nextFailureParks(c.x, l)
}

// runningAfterCrash lists the items that this worker holds and that have crashed before. It looks once for each claim.
func (c *chooser) runningAfterCrash() []*boardpb.Lease {
	if c.crashed == nil {
		c.crashed = []*boardpb.Lease{} // not nil, so that finding none is remembered too
		c.x.LeasesOfWorker(state.WorkerOf(c.loop), func(l *boardpb.Lease) {
			if l.Retries.GetCrashed() && c.x.Space(l.Key) != nil {
				c.crashed = append(c.crashed, l)
			}
		})
	}
	return c.crashed
}
