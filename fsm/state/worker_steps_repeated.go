package state

import boardpb "raftboard/fsm/pb"

// A job that uses a step's name twice gets the first value both times, so whatever it makes afterwards may be wrong.
// The item's record keeps that name for as long as any such work can reach its result.

const repeatedStepTag, storedAfterRepeatTag = 53, 70 // the numbers of the fields in a Lease

// forgetRepeatedStep clears that name once no work is left that may be wrong. It runs when the record of an item changes
// from old to l, after forgetSpentSteps.
func (x *Txn) forgetRepeatedStep(old, l *boardpb.Lease) {
	if l.GetRepeatedStep() == "" {
		return
	}
	removed := old.GetPosted() && !l.Posted
	newAttempt := isHeld(l) && l.Generation != old.GetGeneration()
	// A step that was stored after the repeat may contain the repeated call. A new attempt skips that step, so it would use the
	// wrong work without noticing the repeat.
	resumesFromIt := l.StoredAfterRepeat && x.HasSteps(l.Key)
	if removed || newAttempt && !resumesFromIt {
		l.RepeatedStep, l.StoredAfterRepeat = "", false
	}
}

func (e *encoder) writeRepeatedStep(l *boardpb.Lease) {
	if l.RepeatedStep != "" {
		e.u64(repeatedStepTag)
		e.str(l.RepeatedStep)
	}
	e.flagField(storedAfterRepeatTag, l.StoredAfterRepeat)
}

func (r *reader) repeatedStep(l *boardpb.Lease) {
	l.RepeatedStep = ""
	if r.has(repeatedStepTag) {
		l.RepeatedStep = r.str()
	}
	l.StoredAfterRepeat = r.added(storedAfterRepeatTag) != 0
}

// stepNamesMemory is what the names of steps and waits in a lease count against the memory budget. It counts them once for the
// lease, and once for each of its earlier states. l may be nil.
func stepNamesMemory(l *boardpb.Lease, earlierStates int) int {
	return (len(l.GetRepeatedStep()) + len(l.GetKeptWork()) + len(l.GetDoubtfulWait())) * (1 + earlierStates)
}

func isSoundRepeatedStep(l *boardpb.Lease) bool {
	if l.RepeatedStep == "" {
		return !l.StoredAfterRepeat
	}
	return len(l.RepeatedStep) <= boardpb.MaxStepNameBytes
}
