package erase

import "raftboard/fsm/state"

func (e *eraser) phase(state.Ref) bool { return false }
