package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// makeRoom is MakeRoom for a command that may be a part of the work on an item.
func makeRoom(x *state.Txn, key string, need uint64) bool {
	return x.MakeRoom(key, need) || inHolderReserve(x, need)
}

// inHolderReserve tells whether a full board or cluster takes so many bytes because a held item needs them. A refusal
// would fail the job, and only finished jobs make room. A lock on a path ends with the job, so it may use the whole
// reserve. Everything else stays, and must leave half of the reserve for results.
func inHolderReserve(x *state.Txn, need uint64) bool {
	if !x.AtLevel(state.Level4) || !worksOnItem(x) {
		return false
	}
	if x.Command().GetLockPaths() != nil {
		return inReserve(x, need)
	}
	return x.LiveBytes()+need <= boardLimit(x)+boardLimit(x)/state.ResultsReserve/2 && x.FitsHalfTheReserve(need)
}

// worksOnItem tells whether the command names an item that its caller holds, or comes from a loop that holds one.
func worksOnItem(x *state.Txn) bool {
	if namesHeldItem(x) {
		return true
	}
	loop := x.Loop(x.Command().GetLoop())
	return loop != nil && (x.HoldsItem(loop.Id) || loop.Parent != "" && x.HoldsItem(loop.Parent))
}

// namesHeldItem tells whether the command depends on the caller's lease of an item.
func namesHeldItem(x *state.Txn) bool {
	c := x.Command()
	refs := append(leasesOfWrite(c.GetSet(), c.GetAppend()), c.GetEnqueue().GetFence(), c.GetLockPaths().GetForClaim(), c.GetPhaseWrite().GetFence())
	for _, guard := range c.GetTxn().GetGuards() {
		refs = append(refs, guard.GetLease())
	}
	for _, op := range c.GetTxn().GetOps() {
		refs = append(refs, leasesOfWrite(op.GetSet(), op.GetAppend())...)
		if o := op.GetComplete(); o != nil {
			refs = append(refs, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation})
		}
	}
	return slices.ContainsFunc(refs, func(ref *boardpb.LeaseRef) bool {
		if ref.GetGeneration() == 0 {
			return false
		}
		l := x.LeaseBefore(ref.Key) // a txn may have completed it already
		return l.GetPosted() && l.State == held && l.Generation == ref.Generation && l.Owner == Caller(x)
	})
}

func leasesOfWrite(set *boardpb.Set, add *boardpb.Append) []*boardpb.LeaseRef {
	return []*boardpb.LeaseRef{set.GetForClaim(), set.GetFence(), {Key: set.GetKey(), Generation: set.GetGeneration()},
		add.GetForClaim(), add.GetFence(), {Key: add.GetKey(), Generation: add.GetGeneration()}}
}
