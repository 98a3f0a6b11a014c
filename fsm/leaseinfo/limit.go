package leaseinfo

import (
	"math"

	boardpb "raftboard/fsm/pb"
)

// UsedAttempts counts the attempts since an item was posted or retried, with the one that runs.
func UsedAttempts(l *boardpb.Lease) uint32 { return l.Attempts - min(l.EarlierAttempts, l.Attempts) }

// AttemptsLeft is how many more attempts the limits of a claim and of a namespace allow. A limit of 0 means no limit.
// Failures on a worker with --retry-for count only against the namespace's limit.
func AttemptsLeft(l *boardpb.Lease, ofClaim, ofNamespace uint32) uint32 {
	left := func(limit, used uint32) uint32 {
		if limit == 0 {
			return math.MaxUint32
		}
		return limit - min(limit, used)
	}
	used := UsedAttempts(l)
	usedOfClaim := used - min(used, l.Retries.GetFailures())
	return min(left(ofClaim, usedOfClaim), left(ofNamespace, used))
}
