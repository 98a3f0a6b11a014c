package board

import (
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// EraseKey removes a key as a purge does, whatever needs it, and returns the bytes that this frees. Its item, if it has one, must be
// done or cancelled, and nobody may hold it.
func EraseKey(x *state.Txn, key string) (freed uint64) {
	p := purger{x: x, reason: state.ErasedReason, tally: &boardpb.Tally{}}
	x.Budget().Spend(2 * limits.ChangeWork)
	freed = x.ErasableKeyBytes(key)
	x.EraseKey(key, func() {
		const keepResults = true // the erasure finds more of them than a purge would
		if l := x.Lease(key); l.GetPosted() {
			p.removeItem(l, keepResults)
		} else {
			p.remove(key)
		}
	})
	return freed
}

// isOfRemovedItem tells whether a generation is from before the key was last removed. A write of such an attempt would bring back
// text that a purge or an erasure has taken away.
func isOfRemovedItem(x *state.Txn, ref *boardpb.LeaseRef) bool {
	if removedItemsTakeLateWork(x) {
		return false
	}
	if x.Lease(ref.Key) == nil {
		return ref.Generation <= x.FirstGeneration(ref.Key)
	}
	return x.IsSkipped(state.Ref{Kind: state.RefLease, Key: ref.Key, Number: ref.Generation})
}

// fieldRemoved is the case of stale_lease in which the holder must not be advised to save its work.
const fieldRemoved = "removed"

// describeErasedLease completes the refusal of a holder whose item was erased. Only its loop still knows that it was cancelled.
func describeErasedLease(x *state.Txn, r *boardpb.Result) {
	if r.Code == boardpb.Code_CODE_STALE_LEASE && isOfRemovedItem(x, &boardpb.LeaseRef{Key: r.Key, Generation: r.YourGeneration}) {
		r.Field = fieldRemoved
	}
	if r.YourLease != nil || removedItemsTakeLateWork(x) {
		return
	}
	for _, e := range x.Loop(x.Command().GetLoop()).GetUntold() {
		isThisLease := e.Key == r.Key && e.Generation == r.YourGeneration
		if isThisLease && e.Cause == boardpb.EndedBy_ENDED_BY_CANCELLED {
			r.YourLease = &boardpb.Ended{Key: r.Key, Generation: e.Generation, Cause: e.Cause, TMs: e.TMs, WallMs: e.WallMs}
		}
	}
}
