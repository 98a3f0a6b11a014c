package state

import (
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// A worker gives an item back if its disk cannot hold the item's files. The item then records that limit, and is left to
// workers whose disks do not have it.

// sectionsWithDiskLimits calls each for the sections of the ready queue that hold items with disk limits, if the claimant may
// take those items. Such items have sections of their own, so a worker that cannot take them never has to look at them.
func (q *readyQueue) sectionsWithDiskLimits(claimant string, each func(*section)) {
	q.steered.Ascend(leaseinfo.DiskMark, func(name string, s *section) bool {
		audience, _, _ := strings.Cut(name, "\x00") // the first part of a section's name says who may take its items
		hasLimits := strings.HasPrefix(audience, leaseinfo.DiskMark)
		if hasLimits && leaseinfo.InAudience(audience, claimant) {
			each(s)
		}
		return hasLimits
	})
}

// forgetDiskLimits opens an item to all workers again once its files, or those of its prerequisites, may change.
func forgetDiskLimits(old, l *boardpb.Lease) {
	if l.DiskLimits == 0 || old == nil {
		return
	}
	isEdited := old.PostedVersion != l.PostedVersion || old.NeedsPos != l.NeedsPos || !slices.Equal(old.After, l.After)
	if isEdited || !l.Pending() || l.Status() == boardpb.ItemStatus_ITEM_STATUS_BLOCKED {
		l.DiskLimits = 0
	}
}

func isLeftToOtherDisks(l *boardpb.Lease) bool { return l.DiskLimits != 0 && isReady(l) }

// ItemsLeftToOtherDisks calls each for the ready items with disk limits, starting at the key from, and looks at no other items.
// It reuses one Lease message for all calls. It shows the present items even if b is a read of an earlier rev.
func (b *Board) ItemsLeftToOtherDisks(from string, each func(key string, l *boardpb.Lease) bool) {
	if left := treesOf(b).statuses[diskSlot]; left != nil {
		const withLocks = false
		left.Ascend(from, peeking(each, withLocks))
	}
}
