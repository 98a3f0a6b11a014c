package erase

import "raftboard/fsm/state"

func (e *eraser) version(state.Ref) bool { return false }

// value erases one version of a key that stays, with all that uses takes care of. It adds the bytes and the stopped attempts to
// the tally, and the caller counts the version. If it has not finished, the step must end, and the next must call it again.
// It does nothing for a version that the board does not have, or that is erased already.
func (e *eraser) value(ref state.Ref) (finished bool) { return e.uses(ref) }
