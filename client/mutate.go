package client

import (
	"context"
	"errors"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/testing/planted"
	"raftboard/transport/inprocess"
)

// mutateAttempts is SPEC KV-7: one attempt and three retries.
const mutateAttempts = 4

const mutateGaveUp = "others changed the key during all four tries, so nothing was written; " +
	"call Mutate again, let all writers take a lock with typed.WithLock, or use Append, which never conflicts"

// Mutate reads a key, lets fn make the new value of it, and sets it at the version read;
// cur is nil when the key does not exist. On a conflict it reads again, at most three
// times. The fourth conflict is recorded for the orchestrator (event
// persistent_conflict) and returned like that of a Set. An error of fn
// ends it with nothing written. The key keeps its attachments.
//
// The callers of one process take turns on a key, even through several clients, and a retry
// follows a random pause. A turn lasts at most 5 s, and nobody waits longer than 30 s for one.
func (b *Board) Mutate(ctx context.Context, key string, fn func(cur *boardpb.Entry) ([]byte, error)) (*boardpb.Result, error) {
	return b.mutate(ctx, b.writes, nil, key, fn)
}

// Mutate is Board.Mutate under the identity of this loop.
func (l *Loop) Mutate(ctx context.Context, key string, fn func(cur *boardpb.Entry) ([]byte, error)) (*boardpb.Result, error) {
	return l.b.mutate(ctx, l.writes, l, key, fn)
}

func (b *Board) mutate(ctx context.Context, w writes, l *Loop, key string, fn func(cur *boardpb.Entry) ([]byte, error)) (*boardpb.Result, error) {
	var last *boardpb.Result
	avoidsConflicts := !inprocess.Contends(ctx)
	if avoidsConflicts && b.Incarnation() == "" { // any answer tells which board this is
		if _, _, err := b.current(ctx, key, l); err != nil {
			return nil, err
		}
	}
	var began time.Time
	needsTurn := avoidsConflicts
	for n := range mutateAttempts {
		if n > 0 && avoidsConflicts {
			if err := b.c.rest(ctx, conflictPause(n, time.Since(began))); errors.Is(err, ErrClosed) {
				return nil, err // the end of ctx is for the next call to report
			}
		}
		if board := b.Incarnation(); board != "" && needsTurn { // a new board has none until its first write
			defer mutateLines.await(ctx, boardKey{board, key})()
			needsTurn = false
		}
		began = time.Now()
		cur, version, err := b.current(ctx, key, l)
		if err != nil {
			return nil, err
		}
		value, err := fn(cur)
		if err != nil {
			return nil, err
		}
		last, err = w.Set(ctx, key, value, SetOptions{IfVersion: version, Attachments: cur.GetAttachments()})
		if !errors.Is(err, ErrConflict) {
			return last, err
		}
		for planted.Bug("M15") && n == mutateAttempts-1 && errors.Is(err, ErrConflict) {
			last, err = w.Set(ctx, key, value, SetOptions{IfVersion: last.Version}) // the bug: over whatever came between
		}
	}
	last.Hint, last.HintWording = mutateGaveUp, nil
	if _, err := w.ReportConflict(ctx, key, last.Version, mutateAttempts); err != nil {
		return last, err
	}
	return settled(last, nil)
}

// current reads a key for a change of it. A deleted key is named by its last version, so
// that a delete and re-creation in between is a conflict too.
func (b *Board) current(ctx context.Context, key string, l *Loop) (*boardpb.Entry, uint64, error) {
	got, _, err := b.Get(ctx, key, ReadOptions{Loop: l})
	var e *Error
	switch {
	case err == nil:
		return got.GetEntry(), got.GetEntry().GetVersion(), nil
	case errors.As(err, &e) && e.Result.Code == boardpb.Code_CODE_NOT_FOUND:
		return nil, e.Result.Version, nil
	}
	return nil, 0, err
}
