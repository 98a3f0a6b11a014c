package state

// handsOnAnyResult tells whether an item starts, with a warning at most, although its inputs are outdated, invalidated or gone. A job
// then also drops its waits when it is done, and keeps its steps when a wait begins anew.
func handsOnAnyResult(in leveled) bool { return !in.AtLevel(Level7) }
