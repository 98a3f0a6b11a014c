package leaseinfo

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// The queues index ready items by audience: a string that says who may claim an item. It is the item's assignee, or ""
// for anybody, with marks for what a worker must be able to do. A claimant is the name of a caller with the marks for
// what that caller can do. The marks are control characters, which no name contains.

// WithFiles is the mark at the end of an audience if the item has files, and at the end of a claimant if it can take files.
const WithFiles = "\x01"

// NoWorker is the audience of questions, which no claimant matches.
const NoWorker = "\x03"

// IsWorkFor tells whether a worker of this name may take an item, which may be nil.
func IsWorkFor(l *boardpb.Lease, principal string) bool {
	return l.MayGoTo(principal) && !l.GetQuestion()
}

// Audience says who may get an item, which may be nil, through a claim with a pattern. The queues use it in place of the
// assignee.
func Audience(l *boardpb.Lease) string {
	if l.GetQuestion() {
		return NoWorker
	}
	if l.GetHasAttachments() {
		return withDiskLimits(l.Assignee+WithFiles, l.DiskLimits)
	}
	return withDiskLimits(l.GetAssignee(), l.GetDiskLimits())
}

// InAudience tells whether a claimant may have the items of an audience.
func InAudience(audience, claimant string) bool {
	// Disk limits are bits for what a disk cannot store. An audience names the limits that its files cannot live with, and a
	// claimant names those that its own disk has.
	audience, unbearable := CutDiskLimits(audience)
	claimant, ofDisk := CutDiskLimits(claimant)
	if unbearable&ofDisk != 0 {
		return false
	}
	assignee, hasFiles := strings.CutSuffix(audience, WithFiles)
	principal, takesFiles := strings.CutSuffix(claimant, WithFiles)
	nameFits := assignee == "" || assignee == principal
	return nameFits && (takesFiles || !hasFiles)
}
