package erase

import "raftboard/fsm/state"

func (e *eraser) file(state.Ref) bool { return false }
