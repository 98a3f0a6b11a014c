package erase

import "raftboard/fsm/state"

func (e *eraser) version(state.Ref) bool { return false }
