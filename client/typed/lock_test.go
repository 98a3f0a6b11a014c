package typed_test

import (
	"context"
	"testing"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func TestWithLockKeepsGoroutinesApart(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t)
	wantError(t, increment(t.Context(), board), nil)
	var callers errgroup.Group
	for range 8 {
		callers.Go(func() error {
			return typed.WithLock(t.Context(), board, "deploy", func(ctx context.Context) error {
				read, err := typed.Get[int](ctx, board, "draft")
				if err == nil {
					_, err = typed.Mutate(ctx, board, "draft", func(int) (int, error) { return read.Value + 1, nil })
				}
				return err
			})
		})
	}
	wantError(t, callers.Wait(), nil)
	wantCounter(t, board, 9)
}

func TestWithLockReportsALockThatWasLost(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t)
	wantError(t, typed.WithLock(t.Context(), board, "deploy", func(ctx context.Context) error {
		_, err := board.Client().Unlock(t.Context(), []string{"deploy"}, client.UnlockOptions{Force: true})
		wantError(t, err, nil)
		<-ctx.Done()
		return nil
	}), client.ErrLost)
}
