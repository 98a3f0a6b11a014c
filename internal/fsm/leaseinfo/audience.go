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
		return withDiskLimits(l.Assignee+WithFiles, l.DiskLimits)
	}
	return withDiskLimits(l.GetAssignee(), l.GetDiskLimits())
}

// InAudience tells whether a claimant may have the items of an audience.
func InAudience(audience, claimant string) bool {
	audience, unfit := CutDiskLimits(audience)
	claimant, limits := CutDiskLimits(claimant)
	if unfit&limits != 0 {
		return false
	}
	assignee, hasFiles := strings.CutSuffix(audience, WithFiles)
	principal, takesFiles := strings.CutSuffix(claimant, WithFiles)
	return (assignee == "" || assignee == principal) && (takesFiles || !hasFiles)
}
