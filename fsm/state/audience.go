package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// A worker that does not know attachments would run an item without its files. The queues therefore treat files as
// a part of the assignee, which keeps such items in sections that this worker never looks at.

// withFiles ends an audience or a claimant. No name has it.
const withFiles = "\x01"

// Audience says who may claim an item, which may be nil. It stands wherever the queues take an assignee.
func Audience(l *boardpb.Lease) string {
	if l.GetHasAttachments() {
		return l.Assignee + withFiles
	}
	return l.GetAssignee()
}

// Claimant stands wherever the queues take a principal. A bare principal gets no item with files.
func (x *Txn) Claimant(principal string, takesAttachments bool) string {
	if takesAttachments && x.HasAttachments() {
		return principal + withFiles
	}
	return principal
}

// InAudience tells whether a claimant may have the items of an audience.
func InAudience(audience, claimant string) bool {
	assignee, hasFiles := strings.CutSuffix(audience, withFiles)
	principal, takesFiles := strings.CutSuffix(claimant, withFiles)
	return (assignee == "" || assignee == principal) && (takesFiles || !hasFiles)
}
