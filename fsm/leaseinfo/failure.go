package leaseinfo

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// These begin the reason of a postponed attempt.
const RetryAfter, WorkerRests = "retry after ", "the worker rests for "

// IsFailure tells whether an attempt that ended in this way has failed.
func IsFailure(cause boardpb.EndedBy) bool {
	return cause == boardpb.EndedBy_ENDED_BY_FAILED || cause == boardpb.EndedBy_ENDED_BY_EXPIRED || cause == boardpb.EndedBy_ENDED_BY_TIME_LIMIT
}

// WasRefunded tells whether an attempt did not count against the item's limit. Records from below feature level 6 have no
// flag for that, so a postponement is recognized by its reason.
func WasRefunded(p *boardpb.Previous) bool {
	postponed := strings.HasPrefix(p.Reason, RetryAfter) || strings.HasPrefix(p.Reason, WorkerRests)
	return p.Refunded || postponed && p.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED
}

// FailureBeforeReleases returns the last failure of a waiting or running item whose attempts since then have only given
// it back. It is nil if the last attempt itself has failed, or if somebody has retried the item since.
func FailureBeforeReleases(l *boardpb.Lease) *boardpb.Previous {
	if !l.Pending() || l.EndedBy == boardpb.EndedBy_ENDED_BY_REOPENED {
		return nil
	}
	// sinceRetry is how many attempts have ended since the item was posted or last retried, without the refunded ones.
	sinceRetry := int64(UsedAttempts(l))
	if l.State == boardpb.LeaseState_LEASE_STATE_HELD {
		sinceRetry-- // the running attempt has not ended
	}
	// Go back from the newest attempt, and count sinceRetry down. At 0, the remaining attempts are from before the retry.
	for i, p := range l.Previous {
		sinceRetry -= int64(p.DroppedAfter) // attempts that came after p, and that the list no longer holds
		switch {
		case sinceRetry <= 0, i == 0 && IsFailure(p.EndedBy):
			return nil
		case Suspension(p) != "": // the job has reached a wait, so it has got past any earlier failure
			return nil
		case WasRefunded(p):
		case IsFailure(p.EndedBy):
			return p
		default:
			sinceRetry--
		}
	}
	return nil
}
