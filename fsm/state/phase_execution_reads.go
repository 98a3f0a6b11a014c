package state

import (
	"strings"

	boardpb "raftboard/fsm/pb"
)

// An execution is one run of a board's phases, and a reader may ask for the board as one execution saw it. The board may
// have dropped some of that history. This file notices such a read, so that it fails instead of showing too little.

// executionScope records whether a read of one execution needed something that the board no longer keeps.
type executionScope struct {
	ran     bool   // false if the execution is known never to have run
	began   uint64 // the rev at which the execution first began, or 0 if the board has no record of it
	lostKey string // the first key or PhaseKey that a read needed in vain
	lostRev uint64 // the history of lostKey is complete from this rev on
}

// newExecutionScope makes the scope for reads of one execution. If the board has dropped the records of some executions, an
// unknown id may be one of them, so it counts as having run.
func (b *Board) newExecutionScope(id string) *executionScope {
	s := &executionScope{ran: b.head.forgottenExecutions > 0}
	b.Executions(func(v *boardpb.Execution) bool {
		if v.Id == id {
			s.ran, s.began = true, v.Rev
		}
		return v.Id != id
	})
	return s
}

func (s *executionScope) miss(key string, rev uint64) {
	if s.lostKey == "" {
		s.lostKey, s.lostRev = key, rev
	}
}

// LostInExecution returns a key or a phase that a read through this Board needed, but whose state in the chosen execution the
// board no longer keeps. It returns "" if the reads were complete.
func (b *Board) LostInExecution() string {
	if b.scope == nil {
		return ""
	}
	return b.scope.lostKey
}

// trimmedKey handles a key that has no retained version of the execution. It returns nil if the
// execution cannot have written the key, and otherwise a placeholder that fails the read that uses it.
func (s *executionScope) trimmedKey(k *Key) *Key {
	oldest := k.versions[0]
	// The execution cannot have written a dropped version if the key never lost one, if the execution never ran, or if it began
	// after the oldest kept version.
	if oldest.First || !s.ran || oldest.Rev < s.began {
		return nil
	}
	return unreachedKey(oldest, func() { s.miss(oldest.key(), oldest.Rev) })
}

// checkPastPhases fails the read if it wants a past phase that the board has dropped. A past phase is the copy of a phase that
// the board stores when an execution ends and the next one begins with fresh phases. Phases are never deleted. So every present
// phase that existed when the chosen execution ended must have had such a copy.
func (b *Board) checkPastPhases(wanted func(id string) bool) {
	firstKept := b.firstPastPhase()
	end := b.executionEnd(firstKept)
	if !end.GetFreshPhases() {
		return
	}
	phaseTable.in(b.published).ascend("", b.at, func(id string, rec *phaseRecord) bool {
		if firstKept != nil && id >= firstKept.Phase.GetId() {
			return false // the phases of one execution are dropped in the order of their ids
		}
		oldest, reached := rec.at(end.Rev)
		if !wanted(id) {
			return true
		}
		// reached says that the phase has a state from end.Rev or earlier. If it has none, its early states may have been
		// dropped, so the time of its creation decides.
		if existedThen := reached || oldest.States > 1 && oldest.CreatedWallMs <= end.WallMs; existedThen {
			b.scope.miss(PhaseKey(id), end.Rev)
		}
		return true
	})
}

func (b *Board) firstPastPhase() (first *boardpb.PastPhase) {
	prefix := pastPhaseKey(b.execution, "")
	pastPhaseTable.in(b.published).ascend(prefix, b.at, func(key string, p *boardpb.PastPhase) bool {
		if strings.HasPrefix(key, prefix) && p.EndedRev <= b.Rev() {
			first = p
		}
		return false
	})
	return first
}

// executionEnd returns the last execution that directly followed the chosen one and began with fresh phases, or nil. The board
// may have dropped the record of that execution. executionEnd then makes up a record, with the latest rev and time at which it
// can have begun. kept is a past phase of the chosen execution, or nil.
func (b *Board) executionEnd(kept *boardpb.PastPhase) (end *boardpb.Execution) {
	previous, oldestWallMs := "", b.Wall()
	b.Executions(func(v *boardpb.Execution) bool {
		if previous == b.execution && v.FreshPhases {
			end = v
		}
		previous, oldestWallMs = v.Id, min(oldestWallMs, v.WallMs)
		return true
	})
	switch {
	case end != nil:
		return end
	case kept != nil:
		return &boardpb.Execution{Rev: kept.EndedRev, WallMs: oldestWallMs, FreshPhases: true}
	case b.scope.ran && b.scope.began == 0:
		return &boardpb.Execution{Rev: b.head.forgottenExecutions, WallMs: oldestWallMs, FreshPhases: true}
	}
	return nil
}
