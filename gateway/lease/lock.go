package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"raftboard/client"
	"raftboard/client/worker/workpath"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/inprocess"
)

// heartbeatsAtOnce lets the heartbeats of a large grant share commits.
const heartbeatsAtOnce = 32

// LockRequest asks for paths, all or none.
type LockRequest struct {
	Paths  []string
	TTLMs  *int64 // nil: the board's default
	WaitMs int64
	For    *Handle // the lock is for this claim, and belongs to its loop
}

// Lock is Claim for paths. The handle is nil unless the caller holds them now.
func (ls *Loops) Lock(ctx context.Context, who Caller, req LockRequest) (*LockHandle, *boardpb.Result, error) {
	if err := checkWait(req.WaitMs); err != nil {
		return nil, nil, err
	}
	who.Bound = who.board() // keep one handle of the board, which learns the board's incarnation from the answers
	op := &boardpb.LockPaths{Paths: workpath.Composed(req.Paths), DurationMs: req.TTLMs, WaitMs: req.WaitMs}
	if req.For != nil {
		who.Loop, op.ForClaim = req.For.Loop, req.For.Ref()
	}
	_, res, err := ls.acquire(ctx, who, Request{WaitMs: req.WaitMs}, op)
	// The caller knows its claim, but not the loop (the session on the board) that held it. So if that loop has
	// ended, we answer with the refusal of a heartbeat, which says what became of the claim.
	if req.For != nil && loopGone(err) {
		_, lost := ls.Heartbeat(ctx, who, *req.For, nil)
		err = cmp.Or(lost, err)
	}
	if err != nil {
		return nil, nil, err
	}
	if res.Outcome != boardpb.Outcome_OUTCOME_OK {
		// If the locks that were in the way have ended since, the answer lists none. The field then shows that
		// the answer is about a lock, so that the caller still gets the advice for locks.
		if len(res.Locks) == 0 {
			res.Field = cmp.Or(res.Field, "lock")
		}
		return nil, res, nil
	}
	h := &LockHandle{Incarnation: who.board().Incarnation(), Loop: res.Locks[0].Loop, Generation: res.Generation, Count: len(res.Locks)}
	// A loop that outlasts this request may hold other locks too, so the handle must say exactly which ones it stands for.
	if who.Loop != "" || who.Agent != "" {
		for _, lock := range res.Locks {
			h.pathHashes = append(h.pathHashes, pathHash(boardpb.LockKey(lock.Path), lock.Generation)...)
		}
	}
	return h, res, nil
}

// acceptLocks checks a grant of locks that was replayed or waited for, and so may be old. It makes sure that
// the locks are still held, and renews them for their full duration.
func (c *claim) acceptLocks(ctx context.Context, res *boardpb.Result) error {
	if !res.Replayed && c.WaitMs == 0 {
		return ctx.Err()
	}
	if slices.ContainsFunc(res.Locks, (*boardpb.PathLock).GetEnded) {
		return lockLost(&boardpb.Result{Rev: res.Rev}, "the lock was granted, but it has ended since")
	}
	ended, err := c.loops.heartbeatLocks(inprocess.Patient(ctx), c.who, c.board.Incarnation(), res.Locks)
	if err != nil {
		return err
	}
	res.Ended = append(res.Ended, ended...)
	// The grant expires with its earliest lock.
	res.ExpiresInMs = res.Locks[0].ExpiresInMs
	for _, lock := range res.Locks {
		res.ExpiresInMs = min(res.ExpiresInMs, lock.ExpiresInMs)
	}
	return ctx.Err()
}

// giveBackLocks takes back a grant that nobody was told of. If another call in the same loop has taken one of the locks
// too, that lock stays.
func (c *claim) giveBackLocks(ctx context.Context, granted *boardpb.Result) {
	if granted.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
		return
	}
	for _, lock := range granted.Locks {
		op := &boardpb.Release{Key: boardpb.LockKey(lock.Path), Generation: lock.Generation, Refund: true}
		if _, err := c.send(inprocess.Patient(ctx), c.loop, "", &boardpb.Command{Op: &boardpb.Command_Release{Release: op}}); errors.Is(err, client.ErrUnavailable) {
			return // the remaining locks will expire by themselves
		}
	}
}

// RenewLock renews every path of a grant, or none if one of them is lost. Like Heartbeat, it
// ignores the caller's idempotency key.
func (ls *Loops) RenewLock(ctx context.Context, who Caller, h LockHandle) (*boardpb.Result, error) {
	b := who.boardOf(h.inLoop())
	locks, err := heldLocks(ctx, b, h)
	if err != nil {
		return nil, err
	}
	if len(locks) < h.Count {
		return nil, whyLost(ctx, b, h, len(locks))
	}
	ended, err := ls.heartbeatLocks(ctx, who, h.Incarnation, locks)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Generation: h.Generation, Rev: b.Rev(), Locks: locks, Ended: ended}, err
}

// ReleaseLock ends what is left of a grant, or only some of its paths. Without paths it ignores the
// caller's idempotency key, because a retry would find other paths left, and so be another command.
func (ls *Loops) ReleaseLock(ctx context.Context, who Caller, h LockHandle, paths []string) (*boardpb.Result, error) {
	if len(paths) == 0 {
		b := who.boardOf(h.inLoop())
		locks, err := heldLocks(ctx, b, h)
		if err != nil || len(locks) == 0 {
			return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Rev: b.Rev()}, err
		}
		for _, lock := range locks {
			paths = append(paths, lock.Path)
		}
		who.Key = "" // the idempotency key
	}
	return ls.Do(ctx, who, h.inLoop(), unlock(&boardpb.UnlockPaths{Paths: workpath.Spellings(paths, workpath.PerCommand), Generation: h.Generation}))
}

// heldLocks reads which locks of a grant its loop still has.
func heldLocks(ctx context.Context, b *client.Board, h LockHandle) (locks []*boardpb.PathLock, err error) {
	status, read, err := b.LoopStatus(ctx, h.Loop, client.ReadOptions{})
	if loopGone(err) {
		return nil, nil
	}
	// A lock for an item expires with that item's lease, so first note the time that each lease has left.
	msLeft := map[string]int64{}
	for _, l := range status.GetLeases() {
		msLeft[l.Key] = max(0, l.ExpiresTMs-read.TMs)
	}
	for _, l := range status.GetLeases() {
		if path, _ := boardpb.LockPath(l.Key); h.Names(l.Key, l.Generation) {
			locks = append(locks, &boardpb.PathLock{Path: path, Holder: l.Owner, Loop: l.Loop, Generation: l.Generation, Item: l.LockFor,
				SinceWallMs: l.AcquiredWallMs, ExpiresInMs: msLeft[cmp.Or(l.LockFor, l.Key)], DurationMs: l.DurationMs})
		}
	}
	return locks, err
}

// heartbeatLocks renews locks, writes their new expiries into them, and returns the other leases that their loop has lost.
func (ls *Loops) heartbeatLocks(ctx context.Context, who Caller, incarnation string, locks []*boardpb.PathLock) (ended []*boardpb.Ended, err error) {
	for part := range slices.Chunk(locks, heartbeatsAtOnce) {
		answers, failures := make([]*boardpb.Result, len(part)), make([]error, len(part))
		var all sync.WaitGroup
		for i, lock := range part {
			h := Handle{Incarnation: incarnation, Loop: lock.Loop, Key: boardpb.LockKey(lock.Path), Generation: lock.Generation}
			all.Go(func() { answers[i], failures[i] = ls.Heartbeat(ctx, who, h, nil) })
		}
		all.Wait()
		if err := cmp.Or(failures...); err != nil {
			return nil, err
		}
		for i, answer := range answers {
			ended = append(ended, answer.Ended...)
			if part[i].Item == "" { // a lock for an item keeps the item's expiry
				part[i].ExpiresInMs = answer.ExpiresInMs
			}
		}
	}
	return ended, nil
}

// whyLost returns the refusal for a grant that has lost some of its paths. left is the number of paths that
// remain. The refusal names the cause if the board still knows it.
func whyLost(ctx context.Context, b *client.Board, h LockHandle, left int) error {
	endings, _, err := b.Endings(ctx, []string{h.Loop}, client.ReadOptions{})
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return err
	}
	res := &boardpb.Result{Rev: b.Rev(), YourGeneration: h.Generation}
	for _, e := range endings {
		if h.Names(e.Key, e.Generation) {
			res.Key, res.YourLease = e.Key, e
		}
	}
	return lockLost(res, fmt.Sprintf("you have lost %d of the %d paths of this lock", h.Count-left, h.Count))
}

func lockLost(res *boardpb.Result, message string) error {
	res.Code, res.Field, res.Message = boardpb.Code_CODE_NO_LEASE, "lock", message
	res.Hint = "stop changing these paths; release what is left of the lock, and lock them again"
	return &client.Error{Result: res}
}

func unlock(op *boardpb.UnlockPaths) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_UnlockPaths{UnlockPaths: op}}
}
