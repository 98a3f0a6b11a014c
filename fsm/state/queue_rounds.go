package state

import boardpb "raftboard/fsm/pb"

// Rounds says how often jobs have sent an item's result back since a person last retried it. This file encodes, prices
// and checks that field of a lease.

const roundsTag = 56 // the number of the field in a Lease

func (e *encoder) writeRounds(v *boardpb.Rounds) {
	if v != nil {
		e.u64(roundsTag)
		e.u64(uint64(v.Count))
		e.i64(v.SinceWallMs)
		e.str(v.Reviewer)
	}
}

func (r *reader) rounds() *boardpb.Rounds {
	if !r.has(roundsTag) {
		return nil
	}
	return &boardpb.Rounds{Count: r.u32(), SinceWallMs: r.i64(), Reviewer: r.str()}
}

// roundsMemory is the price of the reviewer's key in a lease, which may be nil, and in so many of its earlier states.
func roundsMemory(l *boardpb.Lease, earlierStates int) int {
	return len(l.GetRounds().GetReviewer()) * (1 + earlierStates)
}

func isSoundRounds(v *boardpb.Rounds) bool {
	if v == nil {
		return true
	}
	return CheckKey(v.Reviewer) == "" && v.SinceWallMs >= 0 && v.SinceWallMs <= lastWallMs
}
