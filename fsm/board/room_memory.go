package board

import (
	"errors"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// The boards of a cluster share a memory budget, and a disk budget for large values. This file checks those settings, and
// words the refusals of writes that do not fit.

// hintBudget names the ways to make room in the cluster. The node that answers adds details, because only that node
// knows which boards the caller may see.
const hintBudget = "{status} shows which boards use it; save what you need, then remove finished items with {purge-done '**'}, " +
	"drop earlier versions with {board-compact REV}, or delete a board; an operator can raise it with "

// overBudget returns the refusal for a shortage of memory or disk, or nil if short is nil.
func overBudget(c *boardpb.ClusterRecord, key string, short *state.BudgetError) *boardpb.Result {
	if short == nil {
		return nil
	}
	r := &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES, Key: key}
	if short.Disk > 0 {
		r.Field, r.Got, r.Limit = boardpb.FieldDiskBudget, short.Disk, state.DiskBudgetOf(c).Bytes
	} else {
		r.Field, r.Got, r.Limit = boardpb.FieldMemoryBudget, short.Memory, state.BudgetOf(c).Bytes
	}
	return r
}

// blameWaits adds to the refusal of a post that most of the bytes which it needs are for the waits of jobs, if that is so. The
// board may look almost empty then. Missing marks that case.
func blameWaits(r *boardpb.Result, forWaits, need uint64) *boardpb.Result {
	if forWaits > need/2 && forWaits > state.ItemBytes {
		r.Missing = []string{r.Key}
	}
	return r
}

// explainWaits returns the end of the message for a refusal by blameWaits, or "". It has the next step too, because the node that
// answers replaces the hint.
func explainWaits(r *boardpb.Result) string {
	if len(r.Missing) == 0 {
		return ""
	}
	return fmt.Sprintf("; jobs wait for a pattern that matches %s, and each keeps a record of every such item, "+
		"so let them wait for one item that comes after the pattern instead", r.Key)
}

// RoomForFiring returns the refusal of a command whose firing does not fit, or nil.
func RoomForFiring(x *state.Txn, f *boardpb.Firing) *boardpb.Result {
	return overBudget(x.Cluster(), f.Key, x.ShortageForFiring(f))
}

func namesBudget(r *boardpb.Result) bool {
	return r.Field == boardpb.FieldMemoryBudget || r.Field == boardpb.FieldDiskBudget
}

func explainBudget(r *boardpb.Result) (message, hint string) {
	kind, hint := "memory", hintBudget+"{memory-budget}"
	if r.Field == boardpb.FieldDiskBudget {
		kind, hint = "disk", hintBudget+"{disk-budget}"
	}
	return fmt.Sprintf("the cluster's %s budget of %s has no room for this: the boards would take at least %s",
		kind, mebibytes(r.Limit), mebibytes(r.Got)) + explainWaits(r), hint
}

// builtFits is called when a fork or a restore, which runs as a background job, has built its board in scratch. It refuses that
// board if a budget no longer has room for it. A restored board may use the reserve beyond the budget, because it may have been
// using that reserve when it was backed up.
func builtFits(s, scratch *state.State, c *boardpb.Command, name string) *boardpb.Result {
	var short *state.BudgetError
	switch {
	case c.GetBoardFork() != nil:
		short = s.ShortageForCopy(scratch, name)
	case c.GetBoardRestore() != nil:
		short, _ = errors.AsType[*state.BudgetError](s.PreparedRestoreFits(name))
	}
	return overBudget(s.Cluster(), "", short)
}

// jobCluster makes the cluster record for the scratch state of such a job, with the budgets that apply when the job starts.
func jobCluster(s *state.State) *boardpb.ClusterRecord {
	c := &boardpb.ClusterRecord{TMs: s.T(), WallMs: s.Wall(), Level: s.Cluster().Level, Restores: s.Cluster().Restores}
	if !onlyCapsLimitMemory(s) {
		c.MemoryBudgetBytes = state.BudgetOf(s.Cluster()).Bytes
	}
	if disk := state.DiskBudgetOf(s.Cluster()).Bytes; disk > 0 {
		// A disk budget applies only if some node has reported the size of its volume, so the record gets a stand-in node.
		c.DiskBudgetBytes, c.Nodes = disk, []*boardpb.Node{{VolumeBytes: disk}}
	}
	return c
}

// upgradeFloor is the lowest default memory budget for a cluster that rises to feature level 3. It is the memory in use plus
// half as much again, so that the cluster's work can go on.
func upgradeFloor(s *state.State) uint64 {
	if s.BoardCount() == 0 {
		return 0
	}
	return s.MemoryUsed() + s.MemoryUsed()/2
}

// checkBudget refuses a budget that is out of range. follows names the resource of a node from which the default is derived.
func checkBudget(field, follows string, bytes uint64) *boardpb.Result {
	if bytes != 0 && (bytes < state.MinMemoryBudget || bytes > state.MaxMemoryBudget) {
		return bad(field, "%d bytes; give %s to %s, or 0 to follow the %s of the smallest member",
			bytes, mebibytes(state.MinMemoryBudget), mebibytes(state.MaxMemoryBudget), follows)
	}
	return nil
}

// exceedsOldCap tells whether the settings cap a board's size at a value that only feature level 3 and later allow.
func exceedsOldCap(s *boardpb.BoardSettings) bool {
	return s.GetMaxBoardBytes() > state.MaxBoardBytes && s.GetMaxBoardBytes() <= boardpb.WholeBudget
}

func mebibytes(n uint64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }
