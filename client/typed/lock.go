package typed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"raftboard/client"
)

// WithLock runs fn while no other caller, in this process or any other, has the lock of a name such as "deploy".
// It waits in line until ctx ends. After 10 s it logs for whom it waits.
// If fn passes its context to a WithLock for the same name, or a path above or below it, that call returns client.ErrNotReady at once.
//
// If the lock is lost, as in a long outage, the context of fn ends and WithLock returns client.ErrLost.
func WithLock(ctx context.Context, b *Board, name string, fn func(context.Context) error) error {
	enclosing, _ := ctx.Value(enclosingLocksKey{}).([]lockHolder)
	if err := b.refuseNested(ctx, name, enclosing); err != nil {
		return err
	}
	// A loop is a session on the board. Each call opens its own, because callers in the same loop would share the lock.
	loop, err := b.board.OpenLoop(ctx, client.LoopOptions{Label: "lock"})
	if err != nil {
		return err
	}
	// The lock lasts as long as the context holding. The end of ctx cancels holding only during the wait, because a granted lock must
	// last until fn has returned.
	holding, letGo := context.WithCancel(context.WithoutCancel(ctx))
	defer letGo()
	defer func() {
		if err := loop.Close(context.WithoutCancel(ctx)); err != nil {
			slog.Warn("raftboard: a lock was not given back, and runs out by itself", "lock", name, "error", err)
		}
	}()
	detachFromCtx := context.AfterFunc(ctx, letGo)
	stopExplaining := b.explainWait(ctx, func(ctx context.Context) string { return b.describeLockHolder(ctx, name, loop.ID()) })
	lock, _, err := loop.Lock(holding, []string{name}, client.LockOptions{Wait: client.MaxWait})
	for errors.Is(err, client.ErrTimeout) && holding.Err() == nil { // the board ends each wait after MaxWait
		lock, _, err = loop.Lock(holding, []string{name}, client.LockOptions{Wait: client.MaxWait})
	}
	stopExplaining()
	if detached := detachFromCtx(); !detached { // ctx has already ended
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("waiting for the lock %s: %w", name, err)
	}
	working, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	defer context.AfterFunc(lock.Context(), func() { stop(context.Cause(lock.Context())) })()
	enclosing = append(slices.Clone(enclosing), lockHolder{b.board.Incarnation(), loop.ID()})
	err = fn(context.WithValue(working, enclosingLocksKey{}, enclosing))
	if lock.Context().Err() != nil {
		return errors.Join(err, fmt.Errorf("%w: somebody else may have had the lock %s while the function ran, so check its work", client.ErrLost, name))
	}
	return err
}

// enclosingLocksKey is the context key for the locks that the enclosing calls of WithLock hold.
type enclosingLocksKey struct{}

type lockHolder struct{ board, loop string }

// refuseNested returns an error if an enclosing call holds a lock that overlaps name.
// It asks the board, which knows which paths overlap and whether an enclosing lock has ended.
func (b *Board) refuseNested(ctx context.Context, name string, enclosing []lockHolder) error {
	if len(enclosing) == 0 {
		return nil
	}
	found, err := b.locksNear(ctx, name, "")
	if err != nil {
		return fmt.Errorf("waiting for the lock %s: %w", name, err)
	}
	for _, held := range found.Locks {
		if slices.Contains(enclosing, lockHolder{b.board.Incarnation(), held.Loop}) {
			return fmt.Errorf("%w: WithLock of %q would wait for its own caller, which holds %q; take one lock that covers both, and remove the inner call",
				client.ErrNotReady, name, held.Path)
		}
	}
	return nil
}
