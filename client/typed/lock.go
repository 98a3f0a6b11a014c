package typed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"raftboard/client"
)

// WithLock runs fn while no other caller, in this process or any other, has the lock of a name such as "deploy".
// It waits in line until ctx ends, or returns client.ErrTimeout after ten minutes. So fn must not take the same lock again.
//
// If the lock is lost, as in a long outage, the context of fn ends and WithLock returns client.ErrLost.
func WithLock(ctx context.Context, b *Board, name string, fn func(context.Context) error) error {
	loop, err := b.board.OpenLoop(ctx, client.LoopOptions{Label: "lock"}) // the callers of one loop would share the lock
	if err != nil {
		return err
	}
	// ctx ends only the wait. The lock must last until fn has returned.
	holding, letGo := context.WithCancel(context.WithoutCancel(ctx))
	defer letGo()
	defer func() {
		if err := loop.Close(context.WithoutCancel(ctx)); err != nil {
			slog.Warn("raftboard: a lock was not given back, and runs out by itself", "lock", name, "error", err)
		}
	}()
	keep := context.AfterFunc(ctx, letGo)
	lock, _, err := loop.Lock(holding, []string{name}, client.LockOptions{Wait: client.MaxWait})
	if !keep() {
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("waiting for the lock %s: %w", name, err)
	}
	working, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	defer context.AfterFunc(lock.Context(), func() { stop(context.Cause(lock.Context())) })()
	err = fn(working)
	if lock.Context().Err() != nil {
		return errors.Join(err, fmt.Errorf("%w: somebody else may have had the lock %s while the function ran, so check its work", client.ErrLost, name))
	}
	return err
}
