package state

import "raftboard/internal/leaseinfo"

// A worker that does not know attachments would run an item without its files. The queues therefore treat files as
// a part of the assignee, which keeps such items in sections that this worker never looks at.

// Claimant stands wherever the queues take a principal. A bare principal gets no item with files.
func (x *Txn) Claimant(principal string, takesAttachments bool) string {
	if takesAttachments && x.HasAttachments() {
		return principal + leaseinfo.WithFiles
	}
	return principal
}
