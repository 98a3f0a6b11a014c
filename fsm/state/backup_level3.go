package state

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// This file converts the records of a backup from feature level 4 down to level 3. See backup.go.

// stripLevel4 returns r if it has nothing of level 4, and nil if the whole record belongs to level 4. Otherwise it returns a
// copy without the fields that firstLevel4Field lists. It never changes r, whose contents belong to the live state.
func (b *olderBackup) stripLevel4(r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	if isLeftOutBelowLevel4(r) {
		return nil
	}
	if r.GetHead() != nil && r.Board != ClusterBoard {
		if bytes := b.view.Board(r.Board).itemInboxBytes(); bytes > 0 {
			r = proto.CloneOf(r)
			r.GetHead().LiveBytes -= bytes
		}
	}
	return without(b.level4, r)
}

// isLeftOutBelowLevel4 tells whether a backup for level 3 or lower omits a whole record, because that level cannot store it.
func isLeftOutBelowLevel4(r *boardpb.SnapshotRecord) bool {
	switch {
	case r.GetTrigger() != nil, r.GetFiring() != nil: // triggers
	case r.GetUpload() != nil, r.GetStoredFile() != nil: // attachments
	case r.GetAttemptLog() != nil, r.GetItemCounts() != nil, r.GetFailureStreak() != nil, isAttemptPosition(r): // what attempts leave behind
	case r.GetItemReview() != nil, r.GetPointer() != nil: // reviews of results, and pointers
	case r.GetSteered() != nil: // the counts of a cancel, retry or edit
	default:
		return false
	}
	return true
}
