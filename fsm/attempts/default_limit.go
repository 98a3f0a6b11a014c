package attempts

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// An item that always fails would run, and be paid for, without end if nobody set a limit. So the board parks it after
// boardpb.DefaultFailures failures. Unlike the limits that users set, this one counts no release, which says nothing against the item.

// hasDefaultLimit tells whether the default decides about an attempt, because its claim, its namespace and its loop set no limit.
// A key that was claimed without being posted serves as a lock, and nobody would think of retrying it.
func hasDefaultLimit(x *state.Txn, l *boardpb.Lease, loop *boardpb.Loop, ofClaim uint32) bool {
	if ofClaim > 0 || !l.Posted || failsWithoutEnd(x) {
		return false
	}
	space := x.Space(l.Key)
	return space != nil && space.MaxAttempts == 0 && RetryForMs(loop) == 0
}

// CountFailure returns the held lease l, whose attempt has just failed, with that failure counted if the default limit applies.
// isLast says that the item must be parked.
func CountFailure(x *state.Txn, l *boardpb.Lease) (counted *boardpb.Lease, isLast bool) {
	if !hasDefaultLimit(x, l, x.Loop(l.Loop), l.MaxAttempts) {
		return l, false
	}
	counted = x.CloneLease(l)
	counted.Retries = cmp.Or(proto.CloneOf(l.Retries), new(boardpb.Retries))
	counted.Retries.FailuresWithoutLimit++
	return counted, counted.Retries.FailuresWithoutLimit >= boardpb.DefaultFailures
}

// nextFailureParks tells whether the default limit would park a ready item if the attempt of this claim failed.
func (claim Claim) nextFailureParks(x *state.Txn, l *boardpb.Lease) bool {
	isAtLimit := l.Retries.GetFailuresWithoutLimit()+1 >= boardpb.DefaultFailures
	return isAtLimit && hasDefaultLimit(x, l, x.Loop(x.Command().GetLoop()), claim.Op.MaxAttempts)
}
