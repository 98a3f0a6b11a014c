package leaseinfo

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// MaxMarkedAttempts limits the number of attempts whose messages one command may mark as read. A new value needs a new feature
// level.
const MaxMarkedAttempts = 200

// RefOfItem returns a reference to an item. It does not match an item that is later posted under the same key.
func RefOfItem(l *boardpb.Lease) *boardpb.ItemRef {
	return &boardpb.ItemRef{Key: strings.Clone(l.Key), PostedPos: l.PostedPos}
}

// OwnerOfAttempt is who made an attempt at an item, or "" if the item, which may be nil, does not list it.
func OwnerOfAttempt(l *boardpb.Lease, generation uint64) string {
	if !l.GetPosted() {
		return ""
	}
	if l.State == boardpb.LeaseState_LEASE_STATE_HELD && l.Generation == generation {
		return l.Owner
	}
	if i := slices.IndexFunc(l.Previous, func(p *boardpb.Previous) bool { return p.Generation == generation }); i >= 0 {
		return l.Previous[i].Owner
	}
	return ""
}

// SinceGrant tells whether a moment came after the latest grant of an item. It compares wall times, because a restore
// keeps their order. If they are equal, as while the wall clock stands still, it compares board times.
func SinceGrant(l *boardpb.Lease, wallMs, tMs int64) bool {
	return wallMs > l.AcquiredWallMs || wallMs == l.AcquiredWallMs && tMs > l.AcquiredTMs
}

// SentSinceGrant is SinceGrant for a message, whose rev also settles the order within one millisecond.
func SentSinceGrant(l *boardpb.Lease, m *boardpb.Message) bool {
	return m.Rev > l.Rev || SinceGrant(l, m.WallMs, m.TMs)
}

// ReplacedInput is the ref of the input of an item's last ended attempt, or "" unless an edit has replaced that input.
func ReplacedInput(l *boardpb.Lease) string {
	if len(l.GetPrevious()) == 0 {
		return ""
	}
	return l.Previous[0].InputRef
}

// WithReplacedInput adds to the reason of a failure that it concerns an earlier input, if an edit has replaced that
// since.
func WithReplacedInput(l *boardpb.Lease, reason string) string {
	if ref := ReplacedInput(l); ref != "" && reason != "" && !l.Cancelled {
		return reason + earlierInput + ref + ")"
	}
	return reason
}

const earlierInput = " (with the earlier input "

// CutReplacedInput splits a reason from what WithReplacedInput has added to it, which may be nothing.
func CutReplacedInput(text string) (reason, added string) {
	if at := strings.LastIndex(text, earlierInput); at >= 0 && strings.HasSuffix(text, ")") {
		return text[:at], text[at:]
	}
	return text, ""
}

// ReasonOf says why an attempt failed, even if its worker gave no reason.
func ReasonOf(attempt *boardpb.Previous) string {
	switch {
	case strings.TrimSpace(attempt.Reason) != "":
		return attempt.Reason
	case attempt.EndedBy == boardpb.EndedBy_ENDED_BY_EXPIRED:
		return "the lease expired"
	case attempt.EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED, attempt.EndedBy == boardpb.EndedBy_ENDED_BY_LOOP_CLOSED:
		return "the worker gave up the last attempt"
	}
	return "the attempt failed without a reason"
}

// StoppedBy begins the reason of an attempt that was stopped so that its item runs again on a newer result.
const StoppedBy = "stopped by "

// WasStopped tells such an attempt from one whose item was cancelled. Records from below feature level 5 have only the reason.
func WasStopped(attempt *boardpb.Previous) bool {
	return attempt.Stopped || attempt.EndedBy == boardpb.EndedBy_ENDED_BY_CANCELLED && strings.HasPrefix(attempt.Reason, StoppedBy)
}

// IsUnconfirmed tells that a lease was granted to a waiting claim whose caller has not answered since.
func IsUnconfirmed(l *boardpb.Lease) bool {
	// Such a lease is first granted for less than its duration, and LetGo keeps keepalives from renewing it.
	return l.LetGo && l.ExpiresTMs-l.AcquiredTMs < l.DurationMs
}
