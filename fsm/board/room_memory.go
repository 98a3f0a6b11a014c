package board

import (
	"cmp"
	"errors"
	"fmt"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// hintBudget names the ways to make room in the cluster.
const hintBudget = "{status} shows which boards use it; save what you need, then remove finished items with {purge-done '**'}, " +
	"drop earlier versions with {board-compact REV}, or delete a board; an operator can raise it with {memory-budget}"

// overBudget refuses what would take the cluster to so much memory.
func overBudget(c *boardpb.ClusterRecord, key string, memory uint64) *boardpb.Result {
	return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_BOARD_BYTES, Field: boardpb.FieldMemoryBudget, Key: key,
		Got: memory, Limit: state.BudgetOf(c).Bytes}
}

func explainBudget(r *boardpb.Result) (message, hint string) {
	return fmt.Sprintf("the cluster's memory budget of %s has no room for this: the boards would take at least %s",
		mebibytes(r.Limit), mebibytes(r.Got)), hintBudget
}

// boardFits refuses a new board that counts so much memory, if the budget has no room for it.
func boardFits(s *state.State, memory uint64) *boardpb.Result {
	if total := s.MemoryUsed() + memory; s.AtLevel(state.Level3) && total > state.BudgetOf(s.Cluster()).Bytes {
		return overBudget(s.Cluster(), "", total)
	}
	return nil
}

// builtFits refuses the board that a job has built, if the budget has no room for it any more. A restored
// board may use the reserve, because it may have been saved when it did.
func builtFits(s *state.State, c *boardpb.Command, name string, memory uint64) *boardpb.Result {
	if c.GetBoardFork() != nil {
		return boardFits(s, memory)
	}
	if c.GetBoardRestore() != nil {
		if over, is := errors.AsType[*state.BudgetError](s.PreparedRestoreFits(name)); is {
			return overBudget(s.Cluster(), "", over.Memory)
		}
	}
	return nil
}

// jobBudget gives the scratch state of a job the budget that holds when the job starts.
func jobBudget(s *state.State) uint64 {
	if !s.AtLevel(state.Level3) {
		return 0
	}
	return state.BudgetOf(s.Cluster()).Bytes
}

// upgradeFloor is the least default budget of a cluster that rises to feature level 3: what it holds, and
// half as much again so that its work goes on.
func upgradeFloor(s *state.State) uint64 {
	if s.BoardCount() == 0 {
		return 0
	}
	return s.MemoryUsed() + s.MemoryUsed()/2
}

func checkBudget(field, follows string, bytes uint64) *boardpb.Result {
	if bytes != 0 && (bytes < state.MinMemoryBudget || bytes > state.MaxMemoryBudget) {
		return bad(field, "%s; give %s to %s, or 0 to follow the %s of the smallest member",
			mebibytes(bytes), mebibytes(state.MinMemoryBudget), mebibytes(state.MaxMemoryBudget), follows)
	}
	return nil
}

// exceedsOldCap tells whether settings have a cap that only feature level 3 allows.
func exceedsOldCap(s *boardpb.BoardSettings) bool {
	return s.GetMaxBoardBytes() > state.MaxBoardBytes && s.GetMaxBoardBytes() <= boardpb.WholeBudget
}

func mebibytes(n uint64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

// CheckOldCap gives the refusal that levels 1 and 2 have for such a cap, or nil.
func CheckOldCap(c *boardpb.Command) *boardpb.Result {
	if s := cmp.Or(c.GetBoardCreate().GetSettings(), c.GetBoardSet().GetSettings()); exceedsOldCap(s) {
		return Explain(bad("max_board_bytes", "%d, at most %d", s.MaxBoardBytes, state.MaxBoardBytes))
	}
	return nil
}
