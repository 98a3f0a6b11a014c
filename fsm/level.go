package fsm

import (
	"fmt"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// The feature level of a cluster says which rules all its nodes know. It stays below this binary's level while an older
// node is a member, or while an operator holds it back. docs/upgrade.md lists what a held level costs.

// RequiredLevel is the feature level that a command needs. The leader does not propose it below that
// level, because an older node would stop at a new operation and ignore a new field.
func RequiredLevel(c *boardpb.Command) uint32 { return board.RequiredLevel(c) }

// CheckLevel refuses a command that needs more than the cluster's feature level, or returns nil.
func CheckLevel(c *boardpb.Command, level uint32) *boardpb.Result {
	if level >= MaxLevel || RequiredLevel(c) <= max(level, 1) {
		return nil
	}
	// Levels 1 and 2 have a refusal of their own for a max_board_bytes that is too high for them.
	if r := board.CheckOldCap(c); r != nil && level < state.Level3 {
		return r
	}
	return hint.Set(&boardpb.Result{Code: boardpb.Code_CODE_NOT_ACTIVE, Got: uint64(level), Limit: uint64(RequiredLevel(c)),
		Message: fmt.Sprintf("this needs feature level %d, and the cluster is at level %d", RequiredLevel(c), level)},
		hint.RaiseLevel())
}
