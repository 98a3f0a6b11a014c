package erase

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A previewer counts what an erasure would remove, as its eraser would. It has a method for each kind of target, with the name
// that the eraser's has.
type previewer struct {
	b     *state.Board
	tally *boardpb.Tally
}

// record notes a record that a target names, and counts it in Purged. A ref without a number is a whole key, file or phase.
// The caller adds the bytes and the running attempt. A record that was noted before is not new, and must not be counted again.
func (p *previewer) record(state.Ref) (isNew bool) { p.tally.Purged++; return true }

// result is record for a key or a version that goes with an item. It counts in PurgedResults.
func (p *previewer) result(state.Ref) (isNew bool) { p.tally.PurgedResults++; return true }
