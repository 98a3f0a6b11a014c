package erase

import "raftboard/fsm/state"

func (e *eraser) keys(state.Pattern) bool { return false }
