package boardpb

import (
	"strings"

	"raftboard/internal/testing/planted"
)

// Status is the one place that decides whether an item can be claimed. Claims, the queues, the counts, listings and
// explanations all ask it, so they cannot disagree. Status reads no clock: an item stays delayed until a commit clears its
// FreeTMs.
func (l *Lease) Status() ItemStatus {
	switch {
	case l == nil:
	case l.State == LeaseState_LEASE_STATE_HELD:
		return ItemStatus_ITEM_STATUS_HELD
	case l.Cancelled:
		return ItemStatus_ITEM_STATUS_CANCELLED
	case l.State == LeaseState_LEASE_STATE_PARKED:
		return ItemStatus_ITEM_STATUS_PARKED
	case l.State == LeaseState_LEASE_STATE_DONE:
		return ItemStatus_ITEM_STATUS_DONE
	// An item is blocked if an item in its needs is not done, if an item in its after list has not ended, if its job waits
	// for something other than a sleep, or if it would start from an outdated result. M42 is a bug that fault tests can turn on.
	case l.Unmet > 0 && !planted.Bug("M42"), l.Awaiting, l.Wait != "" && !l.Sleeping, l.Lineage.GetHeldUpBy() != "":
		return ItemStatus_ITEM_STATUS_BLOCKED
	case l.FreeTMs > 0:
		return ItemStatus_ITEM_STATUS_DELAYED
	case l.Posted:
		return ItemStatus_ITEM_STATUS_READY
	}
	return ItemStatus_ITEM_STATUS_UNSPECIFIED
}

// Unclaimable tells whether an item stays out of the queue until somebody acts.
func (s ItemStatus) Unclaimable() bool {
	switch s {
	case ItemStatus_ITEM_STATUS_DONE, ItemStatus_ITEM_STATUS_PARKED, ItemStatus_ITEM_STATUS_BLOCKED, ItemStatus_ITEM_STATUS_CANCELLED:
		return true
	}
	return false
}

// Word is the status of an item as answers write it: "blocked".
func (s ItemStatus) Word() string {
	if s == ItemStatus_ITEM_STATUS_UNSPECIFIED {
		return "unposted"
	}
	return strings.ToLower(strings.TrimPrefix(s.String(), "ITEM_STATUS_"))
}
