package leaseinfo

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A job that waits for other items or for a time sends WaitFor. Unless the wait is over already, the board ends the
// attempt without counting it, and the job runs again later. The job is "suspended" in between.

// The two answers to a WaitFor, in Result.Field.
const (
	FieldOver      = "over"
	FieldSuspended = "suspended"
)

// FieldHasWaits in the answer to a cancel says that the board has waiting jobs, so a cancelled job may have left children
// behind. Without it, the caller need not look for any.
const FieldHasWaits = "has_waits"

// The limits of one WaitFor.
const (
	MaxWaitItems    = 20_000
	MaxWaitBytes    = 1 << 20 // of its keys together
	MaxWaitPatterns = 16
)

// SuspendedAt begins the reason of an attempt that a wait has ended. The name of the wait follows.
const SuspendedAt = "waits at "

// Suspension is the name of the wait that ended an attempt, or "". The attempt may be nil.
func Suspension(p *boardpb.Previous) string {
	name, found := strings.CutPrefix(p.GetReason(), SuspendedAt)
	if found && p.Refunded && p.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED {
		return name
	}
	return ""
}
