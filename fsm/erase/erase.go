package erase

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Apply runs a step of an erasure. It returns nil for any other command.
func Apply(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	o := c.GetErase()
	if o == nil {
		return nil
	}
	e := &eraser{x: x, tally: &boardpb.Tally{}}
	for _, text := range o.Targets {
		if t, _ := state.ParseTarget(text); !e.target(t) {
			return &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Field: text}
		}
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: e.tally, Version: x.MoveScrubPoint()}
}

// An eraser takes one step of an erasure, and counts what it removes.
type eraser struct {
	x     *state.Txn
	tally *boardpb.Tally
}

// target erases what a target names, and tells whether there was anything.
func (e *eraser) target(t state.Target) bool {
	switch t.Ref.Kind {
	case state.RefKey:
		return e.version(t.Ref)
	case state.RefMessage:
		return hasMessage(e.x, t.Ref) && e.message(t.Ref)
	case state.RefFile:
		return hasFile(e.x, t.Ref) && e.file(t.Ref)
	case state.RefPhase:
		_, finished := e.phase(t.Ref, "")
		return finished && hasPhase(e.x, t.Ref)
	}
	return e.keys(t.Pattern)
}
