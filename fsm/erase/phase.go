package erase

import (
	"strconv"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/phase"
	"raftboard/fsm/state"
)

func hasPhase(x *state.Txn, ref state.Ref) bool { return x.Phase(ref.Key) != nil }

// phase erases a phase. If it has not finished, the step must end, and the next must give next as from; that of the first is "".
//
// The phase itself goes in the step that reaches the end of the audit, so what is written to it between the steps goes too.
func (e *eraser) phase(ref state.Ref, from string) (next string, finished bool) {
	x := e.x
	if !hasPhase(x, ref) {
		return "", true
	}
	firstAudit, _ := strconv.ParseUint(from, 10, 64)
	if !e.uses(ref) {
		return from, false
	}
	if nextAudit := x.ErasePhaseAudit(ref.Key, firstAudit); nextAudit > 0 {
		return strconv.FormatUint(nextAudit, 10), false
	}
	e.tally.Purged++
	e.tally.Held += locksHeld(x.Lease(ref.String()))
	e.tally.PurgedBytes += phase.Erase(x, ref.Key)
	x.EraseTraces(ref)
	return "", true
}

func (p *previewer) phase(ref state.Ref) (found bool) {
	if p.b.Phase(ref.Key) == nil {
		return false
	}
	if p.record(ref) {
		p.tally.Held += locksHeld(p.b.Lease(ref.String()))
		p.tally.PurgedBytes += p.b.PhaseTextBytes(ref.Key)
	}
	return true
}

func locksHeld(lock *boardpb.Lease) uint64 {
	if lock.GetState() == boardpb.LeaseState_LEASE_STATE_HELD {
		return 1
	}
	return 0
}

// builtFrom lists the refs of the phases that may repeat the data of a phase although they do not cite it.
func builtFrom(b *state.Board, ref state.Ref) (refs []string) {
	for _, p := range phase.BuiltFrom(b, ref.Key) {
		refs = append(refs, state.PhaseKey(p.Id))
	}
	return refs
}
