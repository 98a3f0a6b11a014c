package erase

import (
	"slices"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file erases all that belongs to the keys of patterns. It passes through each index of keys (see state.KeyIndex), and there
// through each pattern.

// pass visits the keys that match, from the cursor on. It leaves out the rest of a pattern's keys in an index once isNeedless says so.
func (e *eraser) pass(isNeedless func() bool, visit func(key string) (finished bool)) (finished bool) {
	at := &e.at
	for ; at.index < state.KeyIndexes; at.index, at.target = at.index+1, 0 {
		for ; at.target < len(e.patterns); at.target, at.from = at.target+1, "" {
			for more := true; more && !isNeedless(); {
				if e.mustEnd() {
					return false
				}
				key, next := e.x.Seek(at.index, e.patterns[at.target], at.from)
				if key != "" && !visit(key) {
					at.from = key
					return false
				}
				at.from, more, e.hasMoved = next, next != "", true
			}
		}
	}
	return true
}

// checkKeys notes in the cursor which patterns match something. For a credential that covers only some keys, it also looks at all
// results, because those may lie anywhere.
func (e *eraser) checkKeys() (finished bool) {
	isScoped := state.ScopeOf(e.x.Cluster(), e.x.Command().Actor) != nil
	looksAtResults := func() bool { return isScoped && e.at.index == state.IndexOfWork }
	isNeedless := func() bool { return e.at.matched&(1<<e.at.target) != 0 && !looksAtResults() }
	return e.pass(isNeedless, func(key string) bool {
		if e.hasTextOf(key) {
			e.at.matched |= 1 << e.at.target
		}
		if looksAtResults() {
			eachResultKey(e.x, key, e.mayErase)
		}
		return e.refusal == nil
	})
}

// hasTextOf tells whether the cursor's index leads from a key to anything that is still to be erased.
func (e *eraser) hasTextOf(key string) bool {
	switch e.at.index {
	case state.IndexOfWaits:
		return e.x.IsQuotedByWaits(key)
	case state.IndexOfCauses:
		return len(e.copiedResults(key)) > 0
	}
	return true
}

// mayErase refuses the erasure unless the caller's credential covers a key that no target names.
func (e *eraser) mayErase(key string) bool {
	e.refusal = board.AdmitResult(e.x.Cluster(), e.x.Command().Actor, e.x.BoardName(), key)
	return e.refusal == nil
}

// eraseKeys goes on with a pass. Between two steps, a job that is yet to be stopped may post a child behind the cursor. So the
// erasure ends only with a pass that has found nothing, or that has taken a single step.
func (e *eraser) eraseKeys() (finished bool) {
	newPass := cursor{stage: erasingKeys}
	beginsPass := e.at == newPass
	if !e.pass(func() bool { return false }, e.visit) || !e.usesOfGoneKeys() {
		return false
	}
	isComplete := beginsPass || !e.at.hasErased
	e.at = newPass
	return isComplete && !e.x.LeavesFollowUps()
}

func (e *eraser) visit(key string) (finished bool) {
	switch e.at.index {
	case state.IndexOfLeases, state.IndexOfVersions:
		return e.key(key, &e.tally.Purged)
	case state.IndexOfWork:
		return e.resultsOf(key)
	case state.IndexOfRules:
		e.x.EraseReasonOfRule(key)
		return true
	}
	if e.x.Lease(key) != nil { // it was posted behind the cursor, and goes in the next pass
		e.at.hasErased = true
		return true
	}
	if e.at.index == state.IndexOfWaits {
		return e.x.EraseFromWaits(key)
	}
	return !slices.ContainsFunc(e.copiedResults(key), func(result state.Ref) bool { return !e.uses(result) })
}

// eraseTracesOfLostKeys is for the keys that retention or a purge has removed since the last step, before their turn had come.
func (e *eraser) eraseTracesOfLostKeys(sinceRev uint64) {
	e.x.RemovedSince(sinceRev, func(key string) {
		if matchesAny(e.patterns, key) && e.x.Key(key) == nil {
			e.x.EraseTraces(state.Ref{Kind: state.RefKey, Key: key})
		}
	})
}

// key erases a whole key with its item, and counts it. It does nothing if this step has erased the key already.
func (e *eraser) key(key string, count *uint64) (finished bool) {
	x, ref := e.x, state.Ref{Kind: state.RefKey, Key: key}
	if x.Key(key) == nil && x.Lease(key) == nil {
		return true
	}
	e.at.hasErased = true
	e.stop(x.Lease(key))
	// The results go first. The board keeps some of them only for the item, and would drop those without a look at their uses.
	if x.Lease(key) != nil && !e.resultsOf(key) {
		return false
	}
	if !e.uses(ref) {
		return false
	}
	freed, isShort := x.ShortenForErasure(key)
	e.tally.PurgedBytes += freed
	if !isShort {
		return false
	}
	*count++
	e.tally.PurgedBytes += board.EraseKey(x, key)
	x.EraseTraces(ref)
	return true
}

// stop cancels an item that is unfinished, or the lease of a key that somebody has claimed by name. l may be nil.
func (e *eraser) stop(l *boardpb.Lease) {
	e.tally.Held += locksHeld(l)
	hasEnded := l.GetCancelled() || l.GetState() == boardpb.LeaseState_LEASE_STATE_DONE
	if isUnfinished := l.GetPosted() && !hasEnded; isUnfinished || locksHeld(l) > 0 {
		board.CancelItem(e.x, l, state.ErasedReason)
	}
}

// resultsOf erases the results and the partial work that an item has under other keys.
func (e *eraser) resultsOf(item string) (finished bool) {
	x := e.x
	finished = true
	eachResultKey(x, item, func(key string) bool {
		switch {
		case x.Key(key) == nil: // this step has erased it
		case matchesAny(e.patterns, key): // it goes whole in its own turn, which may be in the next pass
			e.at.hasErased = true
		case !e.mayErase(key):
			finished = false
		case x.IsOnlyWorkFor(item, key):
			finished = !e.endsBeforeResult() && e.key(key, &e.tally.PurgedResults)
		default:
			finished = e.versionsFor(item, key)
		}
		return finished
	})
	return finished
}

// endsBeforeResult tells whether the step must end. The index has only the results that are left, so the next step needs no cursor.
func (e *eraser) endsBeforeResult() bool {
	ends := e.mustEnd()
	e.hasMoved = true
	return ends
}

// versionsFor erases those versions of a key that were written for an item.
func (e *eraser) versionsFor(item, key string) (finished bool) {
	finished = true
	e.x.WorkFor(item, key, func(found string, version uint64) bool {
		if found != key {
			return false
		}
		if header := e.x.HeaderAt(key, version); header != nil && !header.Deleted {
			e.at.hasErased = true
			finished = !e.endsBeforeResult() && e.value(state.Ref{Kind: state.RefKey, Key: key, Number: version})
			if finished {
				e.tally.PurgedResults++
			}
		}
		return finished
	})
	return finished
}

// workIndex is a Board or a Txn.
type workIndex interface {
	WorkFor(item, from string, each func(key string, version uint64) bool)
}

// eachResultKey visits the other keys under which an item has versions, until each returns false.
func eachResultKey(index workIndex, item string, each func(key string) bool) {
	for from := ""; ; {
		key := ""
		index.WorkFor(item, from, func(first string, _ uint64) bool { key = first; return false })
		if key == "" || !each(key) {
			return
		}
		from = key + "\x01" // right behind the versions of this key
	}
}
