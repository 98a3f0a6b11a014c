package board

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// constant: the operation that unlocks paths.
var unlockPathsOp = newOp(operation[*boardpb.UnlockPaths]{level: state.Level3, role: writers, surface: leaseSurface, apply: unlockPaths,
	check: func(o *boardpb.UnlockPaths) *boardpb.Result { return checkLockPaths(o.Paths, 1, state.MaxLockPaths) },
	recall: func(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
		recallTally(x, k, r)
		if k.Outcome == boardpb.Outcome_OUTCOME_OK {
			r.Next = k.Number // 1 if more locks remained
			r.Limit = 0
			r.Locks, _ = locksOfOthers(x, x.Command().GetUnlockPaths())
		}
	}})

func unlockPaths(x *state.Txn, o *boardpb.UnlockPaths) *boardpb.Result {
	if o.Force && !queueAdmins.allows(x.Command().Actor) {
		return &boardpb.Result{Code: boardpb.Code_CODE_FORBIDDEN, Field: queueAdmins.name}
	}
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Tally: &boardpb.Tally{}}
	keys := locksToEnd(x, o)
	if planted.Bug("M57") { // a bug for the fault tests to find: an unlock without force also ends the locks of others
		keys = locksToEnd(x, &boardpb.UnlockPaths{Paths: o.Paths, Generation: o.Generation, Force: true})
	}
	if len(keys) > state.MaxLeases {
		keys = keys[:state.MaxLeases]
		r.Next = 1 // this tells the caller that more locks remain
	}
	for _, key := range keys {
		l, cause := x.Lease(key), boardpb.EndedBy_ENDED_BY_RELEASED
		if !mayUnlock(x, l) {
			cause = boardpb.EndedBy_ENDED_BY_FORCED
		} else if l.Loop != x.Command().Loop {
			tell(x, l, cause) // tell the lock's loop, which is another process of the same name and still counts on the lock
		}
		endPathLock(x, l, cause)
		lastLease(x, l.Loop) // end the loop if only this lock kept it alive
		r.Tally.Changed++
	}
	r.Locks, r.Tally.Forbidden = locksOfOthers(x, o)
	return r
}

// mayUnlock tells whether a lock is the caller's. It must be held under the caller's name. If the caller has a loop (a
// session), it must also be held by that loop.
func mayUnlock(x *state.Txn, l *boardpb.Lease) bool {
	me := callerOf(x)
	return l.Owner == me.principal && (me.loop == "" || l.Loop == me.loop)
}

// locksToEnd lists the keys of the locks that a command ends. It stops at state.MaxLeases + 1, so the caller can tell that
// there are too many for one command.
func locksToEnd(x *state.Txn, o *boardpb.UnlockPaths) (keys []string) {
	named := distinctLockKeys(o.Paths)
	seen := map[string]bool{}
	// add lists a lock if the command ends it, and tells whether the search goes on.
	add := func(l *boardpb.Lease) bool {
		isNewerGrant := o.Generation != 0 && l.Generation > o.Generation
		mayEnd := o.Force || mayUnlock(x, l)
		if mayEnd && !isNewerGrant && !seen[l.Key] {
			seen[l.Key] = true
			keys = append(keys, l.Key)
		}
		return len(keys) <= state.MaxLeases
	}
	// To unlock the root is to end all of the caller's locks. Look those up directly, instead of walking through
	// everybody's.
	if !o.Force && o.Generation == 0 && slices.Contains(named, state.RootLock) {
		nameAndLoop := slices.DeleteFunc([]string{Caller(x), x.Command().Loop}, func(s string) bool { return s == "" })
		x.LocksOf(add, nameAndLoop...)
		return keys
	}
	for _, key := range named {
		if l := x.Lease(key); l != nil && !add(l) {
			break
		}
		// An unlock that names a generation ends only the named paths. Any other also ends the locks below them.
		if o.Generation == 0 && !x.LocksBelow(key, add) {
			break
		}
	}
	return keys
}

// locksOfOthers finds the locks that still keep the caller from the paths of an unlock. To unlock "." means
// "all of mine", which says nothing about others.
func locksOfOthers(x *state.Txn, o *boardpb.UnlockPaths) (first []*boardpb.PathLock, count uint64) {
	seen := map[string]bool{}
	named := slices.DeleteFunc(distinctLockKeys(o.Paths), func(key string) bool { return key == state.RootLock })
	eachOverlapping(x, named, func(l *boardpb.Lease) bool {
		if !seen[l.Key] && !mayUnlock(x, l) {
			seen[l.Key] = true
			if len(first) < state.LocksNamed {
				first = append(first, describeLock(x, l))
			}
		}
		return len(seen) < state.MaxLeases
	})
	return first, uint64(len(seen))
}

// releaseLock ends a lock. A client sets refund to undo a grant whose caller has left. That takes back only one of the
// lock's grants, which l.Attempts counts, because another caller in the same loop may have locked the path since.
func releaseLock(x *state.Txn, l *boardpb.Lease, refund bool) *boardpb.Result {
	if refund && l.Attempts > 1 {
		x.PutLease(refunded(x, l))
	} else {
		endPathLock(x, l, boardpb.EndedBy_ENDED_BY_RELEASED)
	}
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: l.Key, Generation: l.Generation}
}

func endPathLock(x *state.Txn, l *boardpb.Lease, cause boardpb.EndedBy) {
	l = endLease(x, l, free, cause, "")
	emitEnd(x, boardpb.Kind_KIND_UNLOCK, l, l.Previous[0])
}

// endLocksFor ends the locks that were taken for an item whose lease ends, and refuses the waiting requests for that item.
// lost tells that the holder did not end the lease itself.
func endLocksFor(x *state.Txn, item *boardpb.Lease, lost bool) {
	x.LocksOf(func(l *boardpb.Lease) bool {
		if lost {
			tell(x, l, boardpb.EndedBy_ENDED_BY_ITEM_ENDED)
		}
		endPathLock(x, l, boardpb.EndedBy_ENDED_BY_ITEM_ENDED)
		return true
	}, item.Owner, item.Loop, item.Key)
	if !x.AnyLockAwaited() {
		return
	}
	for _, w := range x.WaitsOf(item.Loop) {
		if ref := w.Lock.GetForClaim(); ref.GetKey() == item.Key {
			// Act as the waiting request. The item's lease has ended, so fence gives a refusal, which becomes the request's answer.
			x.As(command(x, w), func() {
				_, refused := fence(x, ref.Key, ref.Generation)
				conclude(x, w, refused)
			})
		}
	}
}

// checkHeldKey is checkKey for the operations that also take the key of a lock on a path.
func checkHeldKey(key string) *boardpb.Result {
	if state.IsPathLock(key) && state.CheckLockKey(key) == "" {
		return nil
	}
	return checkKey(key)
}

// heldByCaller returns the caller's live lease of an item or of a path, or the refusal.
func heldByCaller(x *state.Txn, key string, generation uint64) (*boardpb.Lease, *boardpb.Result) {
	if !state.IsPathLock(key) {
		if _, r := leasedSpace(x, key); r != nil {
			return nil, r
		}
	} else if x.Lease(key) == nil { // an ended lock leaves no record to compare with
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_NO_LEASE, Key: key, YourGeneration: generation}
	}
	return fence(x, key, generation)
}
