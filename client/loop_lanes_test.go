package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
)

// concurrently calls do for 0 to n-1 from several goroutines, and ends the test if a call fails.
func concurrently(t *testing.T, callers, n int, do func(i int) error) {
	t.Helper()
	errs := make([]error, callers)
	var all sync.WaitGroup
	for first := range callers {
		all.Go(func() {
			for i := first; i < n && errs[first] == nil; i += callers {
				errs[first] = do(i)
			}
		})
	}
	all.Wait()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestOneShotClientsLeaveNoKeysOnACrowdedBoard(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(context.Context, *client.Client, string) (*boardpb.Result, error){
		"in an attached loop": func(ctx context.Context, c *client.Client, loop string) (*boardpb.Result, error) {
			return c.Board("default").AttachLoop(loop).Do(ctx, anAppend())
		},
		"of the cluster": func(ctx context.Context, c *client.Client, _ string) (*boardpb.Result, error) {
			return c.CloseBoard(ctx, "default")
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
			c := dial(t, cluster, "w1", cluster.Addrs()...)
			loop := openLoop(t, c, client.LoopOptions{}).ID()
			chosen := func(i int) error {
				_, err := write(client.WithIdempotencyKey(t.Context(), fmt.Sprint("k", i)), c, loop)
				return err
			}
			concurrently(t, 250, state.IdemPerPrincipal-1, chosen)
			for range 20 {
				once := dial(t, cluster, "w1", cluster.Addrs()...)
				res, err := write(t.Context(), once, loop)
				ok(t, name, res, errors.Join(err, once.Close()))
			}
			if err := chosen(-1); err != nil {
				t.Errorf("%s: the last free key: %v", name, err)
			}
			if err := chosen(-2); !errors.Is(err, client.ErrLimitKeys) {
				t.Errorf("%s: one key too many: %v", name, err)
			}
			res, err := write(t.Context(), c, loop)
			ok(t, name+": without a chosen key", res, err)
		})
	}
}

func TestADelayedCopyOfAWriteDoesNotRunAfterItsClientClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, other := t.Context(), dial(t, cluster, "w1", cluster.Addrs()...).Board("default")
		concurrently(t, 100, state.IdemPerPrincipal/10, func(i int) error {
			_, err := other.Do(client.WithIdempotencyKey(ctx, fmt.Sprint("k", i)), anAppend())
			return err
		})
		c := dial(t, cluster, "w1", cluster.Addrs()...)
		write := func() string {
			cmd := anAppend()
			res, err := c.Board("default").Do(ctx, cmd)
			ok(t, "append", res, err)
			return cmd.IdempotencyKey
		}
		write()
		cutReplies(cluster, "w1", true, 0)
		time.AfterFunc(3*time.Second, func() { cutReplies(cluster, "w1", false, 0) })
		sentTwice := write()
		write()
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		res, err := other.Do(client.WithIdempotencyKey(ctx, sentTwice), anAppend())
		if client.CodeOf(err) != boardpb.Code_CODE_EXPIRED_REQUEST {
			t.Errorf("the copy: %v, %v", res, err)
		}
	})
}
