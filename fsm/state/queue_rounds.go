package state

import boardpb "raftboard/fsm/pb"

// Lease.Rounds says how often the jobs of other items have sent this item's result back to be redone, since a person last retried
// the item. The count also starts anew when a result that has stood for 12 hours is sent back. This file encodes and checks that
// field, and says how much memory it counts for.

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

// roundsMemory is what the memory budget counts for Rounds.Reviewer, the key of the item whose job last sent the result back. It
// counts once for l, which may be nil, and once for each earlier state of that lease.
func roundsMemory(l *boardpb.Lease, earlierStates int) int {
	return len(l.GetRounds().GetReviewer()) * (1 + earlierStates)
}

func isSoundRounds(v *boardpb.Rounds) bool {
	if v == nil {
		return true
	}
	return CheckKey(v.Reviewer) == "" && v.SinceWallMs >= 0 && v.SinceWallMs <= lastWallMs
}
