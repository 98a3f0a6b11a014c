package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	"raftboard/transport/inprocess"
)

func plusOne(cur *boardpb.Entry) ([]byte, error) {
	n, _ := strconv.Atoi(string(cur.GetValue())) // a new key counts as 0
	return fmt.Append(nil, n+1), nil
}

func TestSeveralClientsOfOneProcessTakeTurnsOnAKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		var callers sync.WaitGroup
		for i := range 12 {
			b := dial(t, cluster, fmt.Sprint("w", i), cluster.Addrs()[i%3]).Board("default")
			callers.Go(func() {
				res, err := b.Mutate(t.Context(), "draft", func(cur *boardpb.Entry) ([]byte, error) {
					time.Sleep(time.Second)
					return plusOne(cur)
				})
				if res.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
					t.Errorf("caller %d got %v, %v", i, res, err)
				}
			})
		}
		callers.Wait()
	})
}

func TestMutateGoesAheadWhenTheCallersBeforeItHang(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		hanging          int
		deadline, within time.Duration
	}{{1, time.Hour, 6 * time.Second}, {20, time.Hour, 31 * time.Second}, {1, 2 * time.Second, 2 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			b := clientOfNewNode(t).Board("")
			res, err := b.Mutate(t.Context(), "draft", plusOne)
			ok(t, "the first call", res, err)
			ctx, stop := context.WithTimeout(t.Context(), c.deadline)
			defer stop()
			for range c.hanging {
				go func() {
					_, _ = b.Mutate(ctx, "draft", func(*boardpb.Entry) ([]byte, error) { <-ctx.Done(); return nil, ctx.Err() })
				}()
			}
			synctest.Wait()
			began := time.Now()
			if _, err := b.Mutate(ctx, "draft", plusOne); err != nil || time.Since(began) > c.within {
				t.Errorf("behind %d callers: %v after %v", c.hanging, err, time.Since(began))
			}
		})
	}
}

func TestTheCallersOfAFaultTestStillConflict(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := clientOfNewNode(t).Board("")
		var callers sync.WaitGroup
		outcomes := make([]boardpb.Outcome, 5)
		for i := range outcomes {
			callers.Go(func() {
				res, err := b.Mutate(inprocess.WithContention(t.Context()), "draft", func(cur *boardpb.Entry) ([]byte, error) {
					time.Sleep(time.Second)
					return plusOne(cur)
				})
				if outcomes[i] = res.GetOutcome(); errors.Is(err, client.ErrConflict) {
					outcomes[i] = boardpb.Outcome_OUTCOME_CONFLICT
				}
			})
		}
		callers.Wait()
		if !slices.Contains(outcomes, boardpb.Outcome_OUTCOME_CONFLICT) {
			t.Errorf("nobody lost all four tries: %v", outcomes)
		}
	})
}
