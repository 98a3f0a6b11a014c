package client

import (
	"cmp"
	"fmt"
	"math"
	"time"

	boardpb "raftboard/fsm/pb"
)

// timeLimitOf is the time limit that a command asks for, or 0.
func timeLimitOf(cmd *boardpb.Command) time.Duration {
	if steps := cmd.GetWorkBatch().GetSteps(); len(steps) > 0 { // the claims of ClaimBatch are all alike
		return time.Duration(steps[0].GetClaimNext().GetTimeLimitMs()) * time.Millisecond
	}
	ms := cmp.Or(cmd.GetClaim().GetTimeLimitMs(), cmd.GetClaimNext().GetTimeLimitMs(), cmd.GetComplete().GetNext().GetTimeLimitMs())
	return time.Duration(ms) * time.Millisecond
}

// limitOf returns when a grant reaches its time limit, or zero if it has none. It counts from sentAt, when the claim was sent, so
// the work is told to stop before the board gives the item to another worker.
func limitOf(grant *boardpb.Result, sentAt time.Time) time.Time {
	if grant.TimeLimitInMs == 0 {
		return time.Time{}
	}
	return sentAt.Add(time.Duration(grant.TimeLimitInMs) * time.Millisecond)
}

// timeToEnd is the time until a grant expires or reaches its time limit, whichever comes first.
func timeToEnd(grant *boardpb.Result) time.Duration {
	return min(timeLeft(grant), cmp.Or(time.Duration(grant.TimeLimitInMs)*time.Millisecond, math.MaxInt64))
}

// setLimit takes over the new time limit after the holder has claimed its key again.
func (l *Lease) setLimit(limit time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stage == leaseLive {
		l.limit = limit
		l.schedule()
	}
}

// untilLimit is the time that the attempt has left. Called with l.mu held.
func (l *Lease) untilLimit() time.Duration {
	if l.limit.IsZero() {
		return math.MaxInt64
	}
	// sleptSince corrects for time in which the machine was suspended, which Go's monotonic clock may not count.
	return time.Until(l.limit) - l.loop.c.sleptSince(l.limit)
}

// overdue is the failure of an attempt that ran out of time.
func (l *Lease) overdue() error {
	if l.timeLimit == 0 { // a transaction or a later claim set the limit
		return ErrTimeLimit
	}
	return fmt.Errorf("%w of %v", ErrTimeLimit, l.timeLimit)
}
