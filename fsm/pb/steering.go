package boardpb

// Why a claim got nothing, in Result.Field. The first three also say why a rule holds items back.
const (
	FieldPaused       = "paused"
	FieldRunningLimit = "running_limit"
	FieldRateLimit    = "rate_limit"
	FieldAssigned     = "assigned"  // the item is assigned to another name
	FieldCancelled    = "cancelled" // the item is cancelled
	FieldFinished     = "finished"  // the queue had been declared open for more items, and its last item has now ended
)

// Pending tells whether an item is ready, delayed, blocked or held, so that it has not ended yet.
func (l *Lease) Pending() bool {
	return l.GetPosted() && (l.State == LeaseState_LEASE_STATE_FREE || l.State == LeaseState_LEASE_STATE_HELD)
}

// MayGoTo tells whether an item is open to all, or assigned to this principal.
func (l *Lease) MayGoTo(principal string) bool {
	return l.GetAssignee() == "" || l.Assignee == principal
}

// RecentGrants is the number of successful claims that still count against the rule's rate limit.
func (r *QueueRule) RecentGrants() (n uint32) {
	for _, g := range r.GetGrants() {
		n += g.Count
	}
	return n
}
