package typed_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
	"raftboard/transport/clustertest"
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
					_, err = typed.MutateOrCreate(ctx, board, "draft", 0, func(int) (int, error) { return read.Value + 1, nil })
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

func TestWithLockWaitsLongerThanOneRequestMay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		board, err := typed.Dial(client.Config{Endpoints: c.Addrs(), Dialer: c.Dial, As: "ann"}, "default")
		wantError(t, err, nil)
		defer func() { _ = board.Close() }()
		var callers errgroup.Group
		for range 2 {
			callers.Go(func() error {
				return typed.WithLock(t.Context(), board, "leader", func(context.Context) error {
					time.Sleep(client.MaxWait + time.Minute)
					return nil
				})
			})
		}
		wantError(t, callers.Wait(), nil)
	})
}
