package leaseinfo

import boardpb "raftboard/fsm/pb"

// PassedOver tells that items are ready, but not for the worker that claimed. Such a claim cannot wait in line.
func PassedOver(r *boardpb.Result) bool {
	switch r.GetField() {
	case boardpb.FieldLeftToOthers, boardpb.FieldBackingOff, boardpb.FieldLeftToOtherSlots, boardpb.FieldRidingOut:
		return r.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT
	}
	return false
}
