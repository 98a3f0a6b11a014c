package leaseinfo

import boardpb "raftboard/fsm/pb"

// HasResult tells whether an item, which may be nil, is still done with the result of this reference.
func HasResult(l *boardpb.Lease, ref string) bool {
	return l.GetState() == boardpb.LeaseState_LEASE_STATE_DONE && l.ResultRef == ref
}
