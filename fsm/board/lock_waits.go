package board

import (
	"math"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// This file decides who gets the lock on a path next. Requests that cannot be granted wait in one line, in the order of
// their arrival. A request's place in the line is the number of its wait.

// endOfLine is the place of a request that does not wait yet.
const endOfLine = math.MaxUint64

// lockObstacles lists up to limit things that keep the calling loop (a session) from locking some keys. These are the locks
// of other loops or, if there are none, the requests before it in the line.
//
// Without a line, ever new locks on single files could keep a request for their directory waiting for ever. A loop that
// already holds a lock skips the line, because those before it may be waiting for that very lock.
func lockObstacles(x *state.Txn, keys []string, place uint64, limit int) (found []*boardpb.PathLock) {
	loop, seen := x.Command().Loop, map[string]bool{}
	eachOverlapping(x, keys, func(l *boardpb.Lease) bool {
		if ignoredByPlantedBug(l, keys, place) {
			return true
		}
		if l.Loop != loop && !seen[l.Key] {
			found = append(found, describeLock(x, l))
			seen[l.Key] = true
		}
		return len(found) < limit
	})
	if len(found) > 0 || !x.AnyLockAwaited() || holdsPathLock(x) {
		// nameWholeLine has nothing to do with the line of waiting requests. It only rewrites some paths for old workers.
		return nameWholeLine(x, keys, found)
	}
	for _, key := range keys {
		x.LockWaitsAround(key, func(wanted string, w *boardpb.Wait) bool {
			if w.Number < place && w.Loop != loop {
				found = append(found, describeLockWait(w, wanted))
			}
			return len(found) == 0
		})
		if len(found) > 0 {
			break
		}
	}
	return nameWholeLine(x, keys, found)
}

// ignoredByPlantedBug is for the bugs that tests plant to show that their checks find them. M52 ignores a lock on a directory
// above the keys. M53 lets a request that has waited ignore all locks but those on the same path.
func ignoredByPlantedBug(l *boardpb.Lease, keys []string, place uint64) bool {
	if planted.Bug("M52") && !slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(state.LocksCovering(l.Key), key) }) {
		return true
	}
	return planted.Bug("M53") && place != endOfLine && !slices.Contains(keys, l.Key)
}

// eachOverlapping passes the locks on, above and below some keys to a function, until that returns false.
func eachOverlapping(x *state.Txn, keys []string, each func(*boardpb.Lease) bool) {
	for _, key := range keys {
		if !state.LocksAbove(x, key, each) || !x.LocksBelow(key, each) {
			return
		}
	}
}

func holdsPathLock(x *state.Txn) (holds bool) {
	x.LocksOf(func(*boardpb.Lease) bool {
		holds = true
		return false
	}, Caller(x), x.Command().Loop)
	return holds
}

func describeLockWait(w *boardpb.Wait, key string) *boardpb.PathLock {
	path, _ := boardpb.LockPath(key)
	return &boardpb.PathLock{Path: path, Holder: state.Waiter(w), Loop: w.Loop, Item: w.Lock.ForClaim.GetKey(), SinceWallMs: w.WallMs, Waiting: true}
}

// wouldDeadlock tells whether a holder of the paths waits, directly or through others, for a lock of the calling
// loop. A search that grows too large gives up, and such a deadlock ends with the first timeout.
func wouldDeadlock(x *state.Txn, o *boardpb.LockPaths) (found bool) {
	if !x.AnyLockAwaited() || !holdsPathLock(x) {
		return false
	}
	me := x.Command().Loop
	reached, steps := map[string]bool{me: true}, 0
	for todo := []*boardpb.Wait{{Loop: me, Lock: o}}; len(todo) > 0 && !found && steps < state.DeadlockScan; todo = todo[1:] {
		waiter := todo[0]
		steps += len(waiter.Lock.GetPaths())
		eachOverlapping(x, state.LockKeys(waiter.Lock.GetPaths()), func(l *boardpb.Lease) bool {
			found = l.Loop == me && waiter.Loop != me
			if !reached[l.Loop] {
				todo = append(todo, x.WaitsOf(l.Loop)...)
				reached[l.Loop] = true
			}
			steps++
			return !found && steps < state.DeadlockScan
		})
	}
	return found
}

// ServeLockWait gives a waiting request for locks its answer, unless something is still in its way.
// The Txn must have changed nothing else.
func ServeLockWait(x *state.Txn, number uint64) {
	w := x.Wait(number)
	if w.GetLock() == nil {
		return
	}
	x.As(command(x, w), func() {
		if len(lockObstacles(x, state.LockKeys(w.Lock.Paths), w.Number, 1)) > 0 {
			return
		}
		// The caller's credential may have been revoked while the request waited.
		r := refusedSince(x, w)
		if r == nil {
			r = lockNow(x, w.Lock, w.Number)
		}
		conclude(x, w, r)
	})
}

// expireLockWait ends a request whose time is up. If its paths came free in this same advance of time, it is left
// for ServeLockWait, which runs right after the commit.
func expireLockWait(x *state.Txn, w *boardpb.Wait) {
	x.As(command(x, w), func() {
		if obstacles := lockObstacles(x, distinctLockKeys(w.Lock.Paths), w.Number, state.LocksNamed); len(obstacles) > 0 {
			conclude(x, w, explainLock(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_TIMEOUT, Locks: obstacles, Holder: obstacles[0].Holder}))
		} else {
			x.StirLockWait(w.Number)
		}
	})
}
