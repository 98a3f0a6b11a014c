package state

import (
	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
)

// stripLevel4 returns r if it has nothing of level 4, nil if it has nothing else, and otherwise a copy without
// the fields that firstLevel4Field lists. It never changes r, whose contents belong to the live state.
func (b *olderBackup) stripLevel4(r *boardpb.SnapshotRecord) *boardpb.SnapshotRecord {
	if r.GetSteered() != nil || r.GetTrigger() != nil || r.GetFiring() != nil || isAttemptPosition(r) || r.GetUpload() != nil || r.GetStoredFile() != nil ||
		r.GetAttemptLog() != nil || r.GetItemCounts() != nil || r.GetFailureStreak() != nil || r.GetItemReview() != nil || r.GetPointer() != nil {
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
