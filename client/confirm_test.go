package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// forAnItem waits for jobs/a, with a lease of a minute.
func forAnItem(l *client.Loop) func(context.Context, client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
	return func(ctx context.Context, opts client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
		opts.Duration = time.Minute
		return l.ClaimNext(ctx, "jobs/*", opts)
	}
}

func TestAProgramThatDiesInAWaitHoldsNoLease(t *testing.T) {
	for _, key := range []string{"", "its-own-key"} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, 2, jobSettings(0, 0))
			dead := dial(t, b.cluster, "w2", b.cluster.Addrs()...)
			l, err := dead.Board("jobs").OpenLoop(t.Context(), client.LoopOptions{})
			b.wantError(err, nil)
			waitFor(client.WithIdempotencyKey(t.Context(), key), forAnItem(l), time.Minute)
			time.Sleep(30 * time.Second) // past the grace of the first election
			_ = dead.Close()
			b.enqueue(&boardpb.Item{Key: "jobs/a"})
			time.Sleep(6 * time.Second)
			b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
		})
	}
}

func TestKeepalivesRenewALeaseThatWasWaitedFor(t *testing.T) {
	for level := uint32(1); level <= 3; level++ {
		for _, key := range []string{"", "its-own-key"} {
			synctest.Test(t, func(t *testing.T) {
				b := newJobBoard(t, 1, level, jobSettings(0, 0))
				l, err := b.OpenLoop(t.Context(), client.LoopOptions{Manual: true})
				b.wantError(err, nil)
				waiter := waitFor(client.WithIdempotencyKey(t.Context(), key), forAnItem(l), time.Minute)
				time.Sleep(5 * time.Second)
				res, err := b.Set(t.Context(), "jobs/a", []byte("1"), client.SetOptions{})
				ok(t, "post", res, err)
				got := <-waiter
				if ok(t, "claim", got.res, got.err).Renewed {
					t.Errorf("level %d: the grant looks like a renewal", level)
				}
				for range 10 {
					time.Sleep(20 * time.Second)
					_, err := l.Keepalive(t.Context())
					b.wantError(err, nil)
				}
				if b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1); isLost(got.lease) {
					t.Errorf("level %d: the lease was lost", level)
				}
			})
		}
	}
}

func TestAClaimThatNeedNotWaitTakesOneCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, 3, jobSettings(0, 0), "jobs/a")
		l, err := b.OpenLoop(t.Context(), client.LoopOptions{Manual: true})
		b.wantError(err, nil)
		node := b.cluster.Members[0].Server.Node()
		before := node.View().Applied()
		got := <-waitFor(t.Context(), forAnItem(l), time.Minute)
		if ok(t, "claim", got.res, got.err); node.View().Applied() != before+1 {
			t.Errorf("it took %d commits", node.View().Applied()-before)
		}
	})
}

func TestAClaimWhoseGrantLapsedUnseenGoesOn(t *testing.T) {
	for _, taken := range []bool{false, true} {
		t.Run(fmt.Sprint("taken by another: ", taken), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newJobBoard(t, 1, 3, jobSettings(0, 0))
				l, err := dial(t, b.cluster, "w2", b.cluster.Addrs()...).Board("jobs").OpenLoop(t.Context(), client.LoopOptions{TTL: time.Hour})
				b.wantError(err, nil)
				waiter := waitFor(t.Context(), forAnItem(l), 5*time.Minute)
				time.Sleep(31 * time.Second)
				b.cluster.Net.Hold("w2")
				b.enqueue(&boardpb.Item{Key: "jobs/a"})
				time.Sleep(7 * time.Second)
				b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
				want := "jobs/a"
				if taken {
					other, err := b.OpenLoop(t.Context(), client.LoopOptions{})
					b.wantError(err, nil)
					claim(t, t.Context(), other, "jobs/a", time.Hour)
					want = "jobs/b"
					time.AfterFunc(time.Minute, func() { _, _ = b.Set(t.Context(), want, []byte("1"), client.SetOptions{}) })
				}
				b.cluster.Net.Release("w2", 0, 0)
				got := <-waiter
				ok(t, "claim", got.res, got.err)
				if time.Sleep(3 * time.Minute); got.lease.Key() != want || got.lease.Attempt() != 1 || isLost(got.lease) {
					t.Errorf("got %v, lost %v; want the first attempt at %s", got.res, isLost(got.lease), want)
				}
			})
		})
	}
}

func TestTheRetryOfAWaitingClaimDoesNotTakeTheKeyAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, 3, jobSettings(0, 0), "jobs/a")
		l, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		b.wantError(err, nil)
		ask := func() waited {
			return <-waitFor(client.WithIdempotencyKey(t.Context(), "k"), forAnItem(l), time.Minute)
		}
		first, second := ask(), ask()
		if first.lease == nil || second.lease != first.lease || !second.res.Replayed {
			t.Fatalf("first %v, %v; second %v, %v", first.res, first.err, second.res, second.err)
		}
		res, err := first.lease.Release(t.Context())
		ok(t, "release", res, err)
		if third := ask(); third.lease != nil || !errors.Is(third.err, client.ErrNoLease) {
			t.Errorf("after the release: %v, %v", third.res, third.err)
		}
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 1)
	})
}
