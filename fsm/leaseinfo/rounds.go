package leaseinfo

import boardpb "raftboard/fsm/pb"

// A round is one time that a reviewing job sends an item's result back to be redone. manyRounds is more than a review
// usually takes. A new value needs a new feature level.
const manyRounds = 5

// HasManyRounds tells whether jobs have sent an item, which may be nil, back so often that a person should look at it.
func HasManyRounds(l *boardpb.Lease) bool { return l.GetRounds().GetCount() >= manyRounds }

// IsParkedForRounds tells whether an item was parked by the setting max_rounds, and not by an attempt or for its input.
func IsParkedForRounds(l *boardpb.Lease) bool {
	return l.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED && l.EndedBy == boardpb.EndedBy_ENDED_BY_REOPENED && !l.Lineage.GetLacksInput()
}
