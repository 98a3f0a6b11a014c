package boards

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

const (
	raiseMemoryBudget = "give the nodes more memory, or raise the budget with {memory-budget} if they have enough"
	raiseDiskBudget   = "give the nodes larger volumes, or raise the budget with {disk-budget} if they have the space"
)

// budgetForecast compares the cluster's memory budget or its disk budget with what all boards will take after
// a restore.
type budgetForecast struct {
	budget uint64 // 0 if the cluster has none
	// limit is the most that a restore may fill. It includes reserves beyond the budget.
	limit uint64
	size  uint64
}

type restoreForecast struct{ memory, disk budgetForecast }

// forecastRestore predicts the size of all boards after a restore. there holds the cluster's present boards by name, and saved the
// boards to be restored.
func forecastRestore(cluster *boardpb.ClusterRecord, there map[string]*wirepb.BoardRow, saved []*storedBoard) (f restoreForecast) {
	f.memory.budget, f.disk.budget = state.BudgetOf(cluster).Bytes, state.DiskBudgetOf(cluster).Bytes
	f.memory.limit, f.disk.limit = state.RestoreLimits(cluster)
	staying := maps.Clone(there)
	for _, b := range saved {
		delete(staying, b.name)
		f.memory.size += b.tally.Memory(b.name, cluster)
		f.disk.size += b.liveBytes
	}
	for _, row := range staying {
		f.memory.size += row.GetMemoryBytes()
		f.disk.size += row.GetLiveBytes()
	}
	return f
}

// outcome is "" if the boards stay within the budget.
func (f budgetForecast) outcome() string {
	switch {
	case f.budget == 0, f.size <= f.budget:
		return ""
	case f.size <= f.limit:
		return "new work will be refused"
	}
	return "the restore will probably fail"
}

// warnBeyondBudgets warns of a restore that exceeds a budget. It does not refuse it, because a restore may
// also use reserves beyond the budget, and only the nodes can decide whether those suffice.
func (a *app) warnBeyondBudgets(f restoreForecast) {
	if outcome := f.disk.outcome(); outcome != "" {
		a.console.Suggest("warning: the boards will take $size, which is more than the disk budget of $budget, so $outcome; "+raiseDiskBudget,
			render.Bytes(f.disk.size), render.Bytes(f.disk.budget), outcome)
	}
	if outcome := f.memory.outcome(); outcome != "" {
		a.console.Suggest("warning: the boards will take at least $size, which is more than the memory budget of $budget, so $outcome; "+raiseMemoryBudget,
			render.Bytes(f.memory.size), render.Bytes(f.memory.budget), outcome)
	}
}

// explainNoRoom rewords a budget's refusal of a restore. The usual advice to purge would delete what was just restored.
func (u *upload) explainNoRoom(err error, forecast restoreForecast, saved []*storedBoard) error {
	refused, is := errors.AsType[*exitcode.Refused](err)
	if !is || len(u.restored.Names) == len(saved) {
		return err
	}
	var missing []string
	for _, b := range saved[len(u.restored.Names):] {
		missing = append(missing, b.name)
	}
	name := missing[0] // the boards go in order
	r := proto.CloneOf(refused.Result)
	old := u.there[name] // the board that the restore replaces, or nil
	// kept is the size of the old board, as the exceeded budget counts it.
	var kept uint64
	// While it is uploaded, a board needs room beside the old board that it replaces. deletingHelps is true if the boards would fit once
	// the old one is gone.
	var deletingHelps bool
	switch r.GetField() {
	case boardpb.FieldMemoryBudget:
		kept = old.GetMemoryBytes()
		r.Hint = u.console.Hint(raiseMemoryBudget)
		deletingHelps = forecast.disk.budget == 0 && forecast.memory.size <= forecast.memory.limit
	case boardpb.FieldDiskBudget:
		kept = old.GetLiveBytes()
		r.Hint = u.console.Hint(raiseDiskBudget)
		deletingHelps = forecast.disk.size <= forecast.disk.limit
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
