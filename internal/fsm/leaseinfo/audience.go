package leaseinfo

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// WithFiles ends an audience or a claimant. No name has it.
const WithFiles = "\x01"

// Audience says who may claim an item, which may be nil. It stands wherever the queues take an assignee.
func Audience(l *boardpb.Lease) string {
	if l.GetHasAttachments() {
		return l.Assignee + WithFiles
	}
	return l.GetAssignee()
}

// InAudience tells whether a claimant may have the items of an audience.
func InAudience(audience, claimant string) bool {
	assignee, hasFiles := strings.CutSuffix(audience, WithFiles)
	principal, takesFiles := strings.CutSuffix(claimant, WithFiles)
	return (assignee == "" || assignee == principal) && (takesFiles || !hasFiles)
}
