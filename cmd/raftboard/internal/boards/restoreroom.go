package boards

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

const raiseDiskBudget = "give the nodes larger volumes, or raise the budget with {disk-budget} if they have the space"

// sizeAfterRestore is what all boards will count against the disk budget.
func sizeAfterRestore(there map[string]*wirepb.BoardRow, saved []*storedBoard) (total uint64) {
	for _, row := range there {
		total += row.GetLiveBytes()
	}
	for _, b := range saved {
		total = total + b.liveBytes - there[b.name].GetLiveBytes()
	}
	return total
}

// restoreLimit is how far the nodes let a restore fill the disk budget: its reserve, and an eighth more.
func restoreLimit(budget state.Budget) uint64 {
	return budget.Bytes + budget.Reserve() + budget.Bytes/8
}

// warnBeyondDiskBudget does not refuse, because only the nodes can decide whether the reserve takes the boards.
func (a *app) warnBeyondDiskBudget(budget state.Budget, size uint64) {
	if budget.Bytes == 0 || size <= budget.Bytes {
		return
	}
	outcome := "new work will be refused"
	if size > restoreLimit(budget) {
		outcome = "the restore will probably fail"
	}
	a.console.Suggest("warning: the boards will take $size, which is more than the disk budget of $budget, so $outcome; "+raiseDiskBudget,
		render.Bytes(size), render.Bytes(budget.Bytes), outcome)
}

// explainNoRoom rewords a budget's refusal of a restore. The usual advice to purge would delete what was just restored.
func (u *upload) explainNoRoom(err error, diskBudget state.Budget, saved []*storedBoard) error {
	refused, is := errors.AsType[*exitcode.Refused](err)
	if !is || len(u.restored.Names) == len(saved) {
		return err
	}
	var missing []string
	for _, b := range saved[len(u.restored.Names):] {
		missing = append(missing, b.name)
	}
	name := missing[0] // the boards go in order
	r, old := proto.CloneOf(refused.Result), u.there[name]
	var kept uint64
	var deletingHelps bool // only the upload needs room beside the old board
	switch r.GetField() {
	case boardpb.FieldMemoryBudget:
		kept, r.Hint = old.GetMemoryBytes(), u.console.Hint("give the nodes more memory, or raise the budget with {memory-budget} if they have enough")
		deletingHelps = diskBudget.Bytes == 0
	case boardpb.FieldDiskBudget:
		kept, r.Hint = old.GetLiveBytes(), u.console.Hint(raiseDiskBudget)
		deletingHelps = sizeAfterRestore(u.there, saved) <= restoreLimit(diskBudget)
	default:
		return err
	}
	if deletingHelps && old.GetIncarnation() != "" {
		r.Message += fmt.Sprintf("; board %s, which the restore replaces, keeps its %s until the upload is complete", name, render.Bytes(kept))
		r.Hint = u.console.Hint("save the board with {board-snapshot $name --to FILE}, delete it with {board-delete $name}, and restore again", name) +
			"; if the saved board is too large even then, " + r.Hint
	}
	r.Message += "; not restored: " + strings.Join(missing, ", ")
	if len(missing) < len(saved) {
		r.Hint += "; then restore just the rest, with --only " + strings.Join(missing, ",")
	}
	return &exitcode.Refused{Result: r}
}
