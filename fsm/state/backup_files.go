package state

import (
	"slices"

	boardpb "raftboard/fsm/pb"
)

// FilesOf lists the attached files that an exported record refers to. It covers the same records as Board.Attachments.
func FilesOf(r *boardpb.SnapshotRecord) []*boardpb.Attachment {
	return slices.Concat(r.GetEntry().GetAttachments(), r.GetSpared().GetAttachments(), r.GetFiring().GetAttachments(),
		reviewFiles(r.GetItemReview()), editedFiles(r.GetFollowUp()))
}
