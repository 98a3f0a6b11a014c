package phase

import (
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Erase takes a phase from whoever holds its lock, removes its texts, and makes it pending. What was built from it is stale, as
// after a reopening. It returns how many bytes of data it has removed. The caller erases the audit.
func Erase(x *state.Txn, id string) (bytes uint64) {
	board.EndLock(x, state.PhaseKey(id), boardpb.EndedBy_ENDED_BY_FORCED)
	prior := x.Phase(id).Version
	bytes = x.ErasePhase(id)
	emit(x, boardpb.Kind_KIND_ERASE, x.Phase(id), prior, 0)
	x.Phases(func(d *boardpb.Phase) {
		if isBuiltFrom(d, id) && !d.StaleInputs {
			stale := state.ClonePhase(d)
			stale.StaleInputs = true
			x.PutPhase(stale)
		}
	})
	return bytes
}

// BuiltFrom lists the phases that depend on one, and on which work has begun.
func BuiltFrom(b *state.Board, id string) (phases []*boardpb.Phase) {
	b.Phases("", func(_ string, d *boardpb.Phase) bool {
		if isBuiltFrom(d, id) {
			phases = append(phases, d)
		}
		return true
	})
	return phases
}

func isBuiltFrom(p *boardpb.Phase, id string) bool {
	return p.Status != pending && slices.Contains(p.Dependencies, id)
}
