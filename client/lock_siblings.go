package client

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
)

// The board keeps loops apart, but grants a loop whatever it holds already. Two goroutines of one job would then both believe that they
// are alone, and the first Unlock would end the lock of both. So the Locks of one loop, which this file calls siblings, take turns here.

// lockTurn is a sibling's hold on its paths, from before it asks the board until its Lock has ended.
type lockTurn struct {
	paths  []string
	ctx    context.Context // becomes that of the Lock
	cancel context.CancelCauseFunc

	// These are set with the grant, and guarded by Loop.turning.
	locks    []*boardpb.PathLock
	leases   []*Lease // one for each path
	endsWith []*Lease // those, and that of the item for which the lock was taken
}

// isOver also looks at the leases, because ctx ends only a moment after them.
func (t *lockTurn) isOver() bool {
	return t.ctx.Err() != nil || slices.ContainsFunc(t.endsWith, func(lease *Lease) bool { return lease.ownContext().Err() != nil })
}

func (t *lockTurn) overlaps(paths []string) bool {
	return slices.ContainsFunc(t.paths, func(held string) bool {
		return slices.ContainsFunc(paths, func(wanted string) bool { return covers(held, wanted) || covers(wanted, held) })
	})
}

// covers tells whether a lock on outer includes inner.
func covers(outer, inner string) bool {
	if outer == "" || inner == "" { // the board refuses these
		return false
	}
	outer, inner = path.Clean(outer), path.Clean(inner)
	return outer == "." || outer == inner || strings.HasPrefix(inner, strings.TrimSuffix(outer, "/")+"/")
}

// awaitSiblings waits until no sibling has or asks for any of the paths, and returns what is left of the wait. The caller ends its turn
// by cancelling the turn's context.
func (l *Loop) awaitSiblings(ctx context.Context, paths []string, wait time.Duration) (_ *lockTurn, left time.Duration, _ error) {
	own := &lockTurn{paths: paths}
	own.ctx, own.cancel = context.WithCancelCause(ctx)
	until := time.Now().Add(wait)
	for left = wait; ; left = time.Until(until) {
		sibling, locks := l.takeTurn(own)
		if sibling == nil {
			break
		}
		if left <= 0 {
			own.cancel(nil)
			return nil, 0, heldBySibling(locks, wait)
		}
		if err := l.c.restUntil(ctx, left, sibling.ctx.Done()); err != nil {
			own.cancel(nil)
			return nil, 0, unanswered(boardpb.Proposed_PROPOSED_NO, err, "another lock of this loop was still in the way")
		}
	}
	// A sibling's Lock ends before its unlock reaches the board. A request that overtook the unlock would be granted the same lock, and
	// then lose it.
	for _, over := range l.unlocking.Members() {
		select {
		case <-over.(chan struct{}):
		case <-ctx.Done(): // the request reports it
		}
	}
	if wait > 0 {
		left = max(left, time.Millisecond)
	}
	return own, max(left, 0), nil
}

// takeTurn gives own its turn, or else returns the sibling that is in the way, with the locks that it was granted.
func (l *Loop) takeTurn(own *lockTurn) (sibling *lockTurn, locks []*boardpb.PathLock) {
	l.turning.Lock()
	defer l.turning.Unlock()
	l.lockTurns = slices.DeleteFunc(l.lockTurns, func(t *lockTurn) bool {
		if !t.isOver() {
			return false
		}
		// The end of a context lets its leases go, but only a moment later. A new Lock must not be given one of them meanwhile.
		t.cancelAfterLease()
		for _, lease := range t.leases {
			lease.LetGo()
		}
		return true
	})
	if i := slices.IndexFunc(l.lockTurns, func(t *lockTurn) bool { return t.overlaps(own.paths) }); i >= 0 {
		return l.lockTurns[i], l.lockTurns[i].locks
	}
	l.lockTurns = append(l.lockTurns, own)
	return nil, nil
}

// cancelAfterLease ends the turn with the cause of a lease that has ended, so that the Lock still learns of a loss.
func (t *lockTurn) cancelAfterLease() {
	for _, lease := range t.endsWith {
		if cause := context.Cause(lease.ownContext()); cause != nil {
			t.cancel(cause)
		}
	}
}

func (l *Loop) noteGrant(t *lockTurn, grant *boardpb.Result, leases, endsWith []*Lease) {
	l.turning.Lock()
	defer l.turning.Unlock()
	t.locks, t.leases, t.endsWith = grant.Locks, leases, endsWith
}

// beginUnlock holds new requests for locks back until the returned function is called.
func (l *Loop) beginUnlock() (end func()) {
	over := make(chan struct{})
	l.unlocking.Add(over)
	return func() { l.unlocking.Delete(over); close(over) }
}

func heldBySibling(locks []*boardpb.PathLock, waited time.Duration) error {
	res := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_HELD, Locks: locks, Message: "another lock of this loop is in the way",
		Hint: "wait until it is unlocked; if the caller holds it, use that lock, or take all paths in one call"}
	if waited > 0 {
		res.Outcome = boardpb.Outcome_OUTCOME_TIMEOUT
	}
	return &Error{Result: res}
}
