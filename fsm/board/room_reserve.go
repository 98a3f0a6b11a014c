package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A full board or cluster still has a reserve beyond its limit, so that running jobs can finish. This file decides which
// commands belong to the work on a held item, and so may use it.

// makeRoom is Txn.MakeRoom, except that a command which belongs to the work on a held item may also use the reserve.
func makeRoom(x *state.Txn, key string, need uint64) bool {
	return x.MakeRoom(key, need) || inHolderReserve(x, need)
}

// inHolderReserve tells whether the command may take need bytes from the reserve, because it belongs to the work on a held
// item. A refusal would fail the job, and only finished jobs make room. A lock on a path ends with the job, so it may use the
// whole reserve. All other data outlasts the job, and must leave half of the reserve for results.
func inHolderReserve(x *state.Txn, need uint64) bool {
	if holdersHaveNoReserve(x) || !worksOnItem(x) {
		return false
	}
	if x.Command().GetLockPaths() != nil {
		return inReserve(x, need)
	}
	return inHalfTheReserve(x, need)
}

func inHalfTheReserve(x *state.Txn, need uint64) bool {
	return x.LiveBytes()+need <= boardLimit(x)+boardLimit(x)/state.ResultsReserve/2 && x.FitsHalfTheReserve(need)
}

// worksOnItem tells whether the command names an item that its caller holds, or comes from a loop (a client's session) that
// holds an item.
func worksOnItem(x *state.Txn) bool {
	return namesHeldItem(x) || len(itemsOfLoop(x, 1)) > 0
}

// itemsOfLoop lists up to limit items that the command's loop holds. If it holds none, those of its parent loop count.
func itemsOfLoop(x *state.Txn, limit int) []string {
	loop := x.Loop(x.Command().GetLoop())
	if loop == nil {
		return nil
	}
	if keys := x.HeldItems(loop.Id, limit); len(keys) > 0 || loop.Parent == "" {
		return keys
	}
	return x.HeldItems(loop.Parent, limit)
}

// namesHeldItem tells whether the command depends on the caller's lease of an item.
func namesHeldItem(x *state.Txn) bool {
	return slices.ContainsFunc(namedLeases(x.Command()), func(ref *boardpb.LeaseRef) bool {
		if ref.GetGeneration() == 0 {
			return false
		}
		l := x.LeaseBefore(ref.Key) // a txn may have completed it already
		isHeldItem := l.GetPosted() && l.State == held
		return isHeldItem && l.Generation == ref.Generation && l.Owner == Caller(x)
	})
}

// namedLeases lists the leases that a command depends on. The caller must skip the elements that are nil or have no
// generation.
func namedLeases(c *boardpb.Command) []*boardpb.LeaseRef {
	refs := append(leasesOfWrite(c.GetSet(), c.GetAppend()), c.GetEnqueue().GetFence(), c.GetLockPaths().GetForClaim(), c.GetPhaseWrite().GetFence())
	if o := c.GetStoreSteps(); o != nil {
		refs = append(refs, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation})
	}
	if o := c.GetWaitFor(); o != nil {
		refs = append(refs, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation})
	}
	if o := c.GetRepeatChildren(); o != nil {
		refs = append(refs, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation})
	}
	for _, guard := range c.GetTxn().GetGuards() {
		refs = append(refs, guard.GetLease())
	}
	for _, op := range c.GetTxn().GetOps() {
		refs = append(refs, leasesOfWrite(op.GetSet(), op.GetAppend())...)
		if o := op.GetComplete(); o != nil {
			refs = append(refs, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation})
		}
	}
	return refs
}

func leasesOfWrite(set *boardpb.Set, add *boardpb.Append) []*boardpb.LeaseRef {
	return []*boardpb.LeaseRef{set.GetForClaim(), set.GetFence(), {Key: set.GetKey(), Generation: set.GetGeneration()},
		add.GetForClaim(), add.GetFence(), {Key: add.GetKey(), Generation: add.GetGeneration()}}
}
