package board

import (
	"cmp"
	"fmt"
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// A loop (an agent's session) can lock paths of a repository. A lock on a directory conflicts with all locks above and
// below it. Each lock is stored as a lease. A request that cannot be granted may wait in "the line", which lock_waits.go
// serves in order of arrival.
//
// planted.Bug is false in a release. Tests turn such bugs on, to show that their checks find them.

// constant: the operation that locks paths.
var lockPathsOp = newOp(operation[*boardpb.LockPaths]{level: state.Level3, role: writers, surface: leaseSurface, flags: needsLoop,
	apply: lockPaths, recall: recallLock,
	keys: func(o *boardpb.LockPaths) []string {
		if o.GetForClaim() == nil {
			return nil
		}
		return []string{o.ForClaim.Key}
	},
	checkWith: func(c *boardpb.Command, o *boardpb.LockPaths) *boardpb.Result {
		if o.ForClaim != nil && o.DurationMs != nil {
			return bad("duration_ms", "a lock for an item lasts as long as the item's lease, and takes no duration")
		}
		return firstBad(checkLockPaths(o.Paths, 1, state.MaxLockPaths), checkDuration("duration_ms", o.DurationMs),
			checkWait(c, o.WaitMs, state.MaxWaitMs), checkRef("for_claim", o.ForClaim), checkWaitingPaths(o))
	}})

// checkWaitingPaths limits the size of a request that may wait. There are two reasons: the memory budget charges the same
// for every wait, and each unlock looks through the paths of the requests that it may let through.
func checkWaitingPaths(o *boardpb.LockPaths) *boardpb.Result {
	bytes := 0
	for _, path := range o.Paths {
		bytes += len(path)
	}
	if o.WaitMs > 0 && bytes > state.MaxLockWaitBytes {
		return bad("paths", "%d bytes in all, and a request that waits has at most %d; name a directory that covers them", bytes, state.MaxLockWaitBytes)
	}
	return nil
}

// A lock that is taken for an item ends with the item's lease, and has no expiry of its own. It gets boundLockMs, which is
// 100 years.
const boundLockMs = 100 * 365 * 86_400_000

// checkLockPaths refuses a list that is too short or too long, or has a path that no lock can be on.
func checkLockPaths(paths []string, least, most int) *boardpb.Result {
	if len(paths) < least || len(paths) > most {
		return bad("paths", "%d paths; give %d to %d, or a directory that covers them", len(paths), least, most)
	}
	for i, path := range paths {
		field := fmt.Sprintf("paths/%d", i)
		if path == "" {
			return bad(field, `it is empty; "." covers every path`)
		}
		if r := checkText(field, path, state.MaxLockPathBytes); r != nil {
			return r
		}
	}
	return nil
}

func lockPaths(x *state.Txn, o *boardpb.LockPaths) *boardpb.Result {
	r := lockNow(x, o, endOfLine)
	if o.WaitMs == 0 || r.Outcome != boardpb.Outcome_OUTCOME_HELD {
		return r
	}
	if wouldDeadlock(x, o) {
		r.Outcome, r.Field, r.HolderLoop = boardpb.Outcome_OUTCOME_NOT_READY, boardpb.FieldDeadlock, ""
		return explainLock(r)
	}
	return explainLock(enqueue(x, &boardpb.Wait{Lock: o}, o.WaitMs, r))
}

// lockNow grants the paths, or answers why not. place is the request's number in the line, or endOfLine for a new request.
func lockNow(x *state.Txn, o *boardpb.LockPaths, place uint64) *boardpb.Result {
	// A lock for an item needs the caller's live lease on that item.
	if r := OtherFence(x, o.ForClaim); r != nil {
		return r
	}
	keys := distinctLockKeys(o.Paths)
	if obstacles := lockObstacles(x, keys, place, state.LocksNamed); len(obstacles) > 0 {
		return explainLock(&boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_HELD, Locks: obstacles, Holder: obstacles[0].Holder, HolderLoop: obstacles[0].Loop})
	}
	if r := roomForLocks(x, keys); r != nil {
		return r
	}
	if planted.Bug("M54") && place != endOfLine { // the bug: a request that has waited gets only its first path
		keys = keys[:1]
	}
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Renewed: true}
	for _, key := range keys {
		l, renewed := takeLock(x, key, o)
		addGrantedLock(x, r, l, renewed)
		r.Generation = max(r.Generation, l.Generation)
		r.Renewed = r.Renewed && renewed // true only if the loop held every path already
	}
	return r
}

func distinctLockKeys(paths []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(state.LockKeys(paths), func(key string) bool {
		repeated := seen[key]
		seen[key] = true
		return repeated
	})
}

// roomForLocks checks the limits for all keys before the first is granted. Failing halfway would not do, because the staged
// changes of a request that has waited are not discarded when it is refused.
func roomForLocks(x *state.Txn, keys []string) *boardpb.Result {
	holds := x.Loop(x.Command().Loop).GetHolds()
	var bytes uint64
	for _, key := range keys {
		if x.Lease(key) == nil {
			holds++
			bytes += state.LockBytes(key)
		}
	}
	switch {
	case bytes == 0: // the request only renews locks
		return nil
	case holds > state.MaxLeases:
		return &boardpb.Result{Code: boardpb.Code_CODE_LIMIT_LEASES, Got: uint64(holds), Limit: state.MaxLeases}
	}
	return RoomFor(x, "", bytes)
}

// takeLock grants the lock with this key, or renews it for the loop that holds it. No other lock may be in its way.
func takeLock(x *state.Txn, key string, o *boardpb.LockPaths) (l *boardpb.Lease, renewed bool) {
	me := callerOf(x)
	item := o.ForClaim.GetKey() // "" if the lock is for no item
	duration := cmp.Or(o.GetDurationMs(), state.DefaultLockMs)
	if old := x.Lease(key); old != nil {
		l, renewed = x.CloneLease(old), true
		l.Attempts = max(old.Attempts, old.Attempts+1) // count the grants for releaseLock; max prevents an overflow
		switch {
		// The lock is tied to no item, and stays so, because whoever took it first counts on it beyond any item's lease.
		case old.LockFor == "":
			l.ExpiresTMs = max(EffectiveExpiry(old, x.Loop(old.Loop)), x.T()+cmp.Or(o.GetDurationMs(), old.DurationMs))
			l.DurationMs = max(old.DurationMs, o.GetDurationMs())
		// The lock was tied to an item, and is now wanted for another or for none. It must outlast both uses, so it gets its
		// own expiry.
		case old.LockFor != item:
			l.LockFor, l.DurationMs = "", max(duration, x.Lease(old.LockFor).GetDurationMs())
			l.ExpiresTMs = max(x.T()+l.DurationMs, lockExpiry(x, old))
		}
	} else {
		l = &boardpb.Lease{Key: key, State: held, Generation: x.LockGeneration(), Owner: me.principal, Loop: me.loop, Attempts: 1,
			AcquiredTMs: x.T(), AcquiredWallMs: x.Wall(), DurationMs: duration, ExpiresTMs: x.T() + duration, Rev: x.Rev()}
		if planted.Bug("M55") { // the bug: generations count within one loop only
			l.Generation = x.Command().Seq + 1
		}
		if planted.Bug("M58") { // the bug: a lock for no item never expires
			l.ExpiresTMs = x.T() + boundLockMs
		}
		if item != "" {
			l.LockFor = item
			l.DurationMs = state.MaxLeaseMs
			l.ExpiresTMs = x.T() + boundLockMs
		}
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_LOCK, Surface: boardpb.Surface_SURFACE_LOOP, Key: key, Generation: l.Generation, Reason: item})
	}
	l.HeartbeatTMs = x.T()
	l.LetGo = false
	l.GrantSeq = x.Command().Seq
	x.PutLease(l)
	return l, renewed
}

// addGrantedLock lists a lock in the result r. The result expires with the earliest of its locks.
func addGrantedLock(x *state.Txn, r *boardpb.Result, l *boardpb.Lease, renewed bool) {
	lock := describeLock(x, l)
	lock.Renewed = renewed
	r.Locks = append(r.Locks, lock)
	if left := max(1, lock.ExpiresInMs); r.ExpiresInMs == 0 || left < r.ExpiresInMs {
		r.ExpiresTMs, r.ExpiresInMs = x.T()+left, left
	}
}

// lockRecords is a Txn or a Board.
type lockRecords interface {
	T() int64
	Lease(key string) *boardpb.Lease
	Loop(id string) *boardpb.Loop
}

// lockExpiry is when a lock ends unless it, or its item, is renewed.
func lockExpiry(records lockRecords, l *boardpb.Lease) int64 {
	if l.LockFor != "" {
		if item := records.Lease(l.LockFor); item != nil {
			l = item
		}
	}
	return EffectiveExpiry(l, records.Loop(l.Loop))
}

func describeLock(records lockRecords, l *boardpb.Lease) *boardpb.PathLock {
	path, _ := boardpb.LockPath(l.Key)
	return &boardpb.PathLock{Path: path, Holder: l.Owner, Loop: l.Loop, Generation: l.Generation, Item: l.LockFor, SinceWallMs: l.AcquiredWallMs,
		ExpiresInMs: max(0, lockExpiry(records, l)-records.T()), DurationMs: l.DurationMs}
}

// recallLock completes r, the answer to a repeated request. k is what the board remembers of the first answer. Paths are too
// long to be remembered, so recallLock takes them from the request and from the locks that exist now.
func recallLock(x *state.Txn, k *boardpb.Kept, r *boardpb.Result) {
	o := x.Command().GetLockPaths()
	keys := distinctLockKeys(o.Paths)
	switch {
	case r.Code != boardpb.Code_CODE_UNSPECIFIED:
		r.YourGeneration = o.ForClaim.GetGeneration()
		describeLostLease(x, r)
	case r.Outcome == boardpb.Outcome_OUTCOME_OK:
		r.ExpiresTMs, r.ExpiresInMs = 0, 0
		for _, key := range keys {
			if l := x.Lease(key); l != nil && l.Owner == Caller(x) && l.Generation <= k.Generation {
				addGrantedLock(x, r, l, r.Renewed || l.Generation < k.Generation)
				continue
			}
			path, _ := boardpb.LockPath(key)
			r.Locks = append(r.Locks, &boardpb.PathLock{Path: path, Holder: Caller(x), Generation: k.Generation, Ended: true})
		}
	case r.Outcome != boardpb.Outcome_OUTCOME_CANCELLED:
		// The paths were not granted. List what is in their way, unless the request still waits.
		r.Holder = k.Who
		if r.Outcome != boardpb.Outcome_OUTCOME_PENDING {
			r.Locks = lockObstacles(x, keys, endOfLine, state.LocksNamed)
		}
		explainLock(r)
	}
}

// explainLock words why paths were not granted. It names no path, because paths are untrusted text from other agents.
func explainLock(r *boardpb.Result) *boardpb.Result {
	obstacle := r.Holder + " has locked one of these paths, or one above or below it"
	if len(r.Locks) > 0 && r.Locks[0].Waiting {
		obstacle = r.Holder + " was first in line for one of these paths, or one above or below it"
	}
	switch r.Outcome {
	case boardpb.Outcome_OUTCOME_HELD:
		r.Message, r.Hint = obstacle+"; nothing was locked", "wait in line for it, or work on something else first"
	case boardpb.Outcome_OUTCOME_TIMEOUT:
		r.Message, r.Hint = "the wait is over, and "+obstacle+"; nothing was locked", "wait again, or ask "+r.Holder+" for it"
	case boardpb.Outcome_OUTCOME_PENDING:
		r.Message, r.Hint = "the request waits in line behind "+r.Holder, "send it again to go on waiting"
	case boardpb.Outcome_OUTCOME_NOT_READY:
		r.Message = fmt.Sprintf("%s, and waiting would be a deadlock, because a holder waits for one of your locks; nothing was locked", obstacle)
		r.Hint = "unlock your paths, and then lock all that you need in one call"
	}
	return r
}
