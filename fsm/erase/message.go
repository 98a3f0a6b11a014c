package erase

import "raftboard/fsm/state"

func (e *eraser) message(state.Ref) bool { return false }
