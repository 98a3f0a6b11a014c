package client_test

import (
	"context"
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
	t.Parallel()
	for _, key := range []string{"", "its-own-key"} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0))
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
	t.Parallel()
	for _, key := range []string{"", "its-own-key"} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0))
			l, err := b.OpenLoop(t.Context(), client.LoopOptions{Manual: true})
			b.wantError(err, nil)
			waiter := waitFor(client.WithIdempotencyKey(t.Context(), key), forAnItem(l), time.Minute)
			time.Sleep(5 * time.Second)
			res, err := b.Set(t.Context(), "jobs/a", []byte("1"), client.SetOptions{})
			ok(t, "post", res, err)
			got := <-waiter
			if ok(t, "claim", got.res, got.err).Renewed {
				t.Errorf("the grant looks like a renewal")
			}
			for range 10 {
				time.Sleep(20 * time.Second)
				_, err := l.Keepalive(t.Context())
				b.wantError(err, nil)
			}
			if b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1); isLost(got.lease) {
				t.Errorf("the lease was lost")
			}
		})
	}
}

func TestAClaimThatNeedNotWaitTakesOneCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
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
	t.Parallel()
	for _, taken := range []bool{false, true} {
		t.Run(fmt.Sprint("taken by another: ", taken), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newJobBoard(t, 1, jobSettings(0, 0))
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
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		l, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		b.wantError(err, nil)
		ask := func() waited {
			return <-waitFor(client.WithIdempotencyKey(t.Context(), "k"), forAnItem(l), time.Minute)
		}
		first, second := ask(), ask()
		if first.lease == nil || second.lease != first.lease || !second.res.Replayed {
			t.Fatalf("first %v, %v; second %v, %v", first.res, first.err, second.res, second.err)
		}
		res, err := first.lease.GiveBack(t.Context())
		ok(t, "release", res, err)
		third := ask()
		if !ok(t, "after the release", third.res, third.err).Replayed || !isLost(third.lease) || third.lease.Context().Err() == nil {
			t.Errorf("after the release: %v; want the first answer with a lease that is lost", third.res)
		}
		b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_READY, 1, 0)
		b.wantError(l.Close(t.Context()), nil)
		if last := ask(); !ok(t, "after the loop's end", last.res, last.err).Replayed || !isLost(last.lease) {
			t.Errorf("after the loop's end: %v; want the first answer with a lease that is lost", last.res)
		}
	})
}

func TestTheRetryOfAWaitingClaimOfSeveralKeysLosesOnlyThoseThatEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
		l := b.loopOf("w2")
		ask := func() []*client.Lease {
			leases, res, err := l.ClaimAll(client.WithIdempotencyKey(t.Context(), "k"), []string{"jobs/a", "jobs/b"}, client.ClaimOptions{Wait: time.Minute})
			ok(t, "claim", res, err)
			return leases
		}
		first := ask()
		res, err := first[1].Complete(t.Context(), nil, "")
		ok(t, "complete", res, err)
		if second := ask(); second[0] != first[0] || isLost(second[0]) || !isLost(second[1]) {
			t.Errorf("jobs/a is lost: %v; jobs/b is lost: %v", isLost(second[0]), isLost(second[1]))
		}
	})
}

// loopOf opens a loop that outlives every outage of a test, on a client whose links the test can cut.
func (b *jobBoard) loopOf(host string) *client.Loop {
	b.t.Helper()
	l, err := dial(b.t, b.cluster, host, b.cluster.Addrs()...).Board("jobs").OpenLoop(b.t.Context(), client.LoopOptions{TTL: time.Hour})
	b.wantError(err, nil)
	return l
}

// forBoth waits for jobs/a and jobs/b on a handle that does not know what its loop holds.
func forBoth(l *client.Loop) func(context.Context, client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
	return func(ctx context.Context, opts client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
		opts.Duration = time.Hour
		_, res, err := l.Board().AttachLoop(l.ID()).ClaimAll(ctx, []string{"jobs/a", "jobs/b"}, opts)
		return nil, res, err
	}
}

func TestALapsedGrantLeavesAloneWhatTheLoopHeldBefore(t *testing.T) {
	t.Parallel()
	for _, cancelled := range []bool{false, true} {
		t.Run(fmt.Sprint("cancelled: ", cancelled), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b")
				l := b.loopOf("w2")
				claim(t, t.Context(), l, "jobs/a", time.Hour)
				theirs := claim(t, t.Context(), b.loopOf("w3"), "jobs/b", time.Hour)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				waiter := waitFor(ctx, forBoth(l), 5*time.Minute)
				time.Sleep(38 * time.Second)
				b.cluster.Net.Hold("w2")
				res, err := theirs.GiveBack(t.Context())
				ok(t, "give back", res, err)
				if time.Sleep(13 * time.Second); cancelled { // the try has timed out, so the next answer is a replay
					cancel()
					synctest.Wait()
				}
				b.cluster.Net.Release("w2", 0, 0)
				got := <-waiter
				time.Sleep(time.Minute)
				b.wantItem("jobs/a", boardpb.ItemStatus_ITEM_STATUS_HELD, 1, 1)
				if !cancelled {
					ok(t, "claim", got.res, got.err)
					b.wantItem("jobs/b", boardpb.ItemStatus_ITEM_STATUS_HELD, 3, 1) // the second generation lapsed
				}
			})
		})
	}
}

func TestAWaiterGetsItsOwnDurationAfterAKilledWaiterOfItsLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		theirs, l := claim(t, t.Context(), b.loopOf("w3"), "jobs/a", time.Hour), b.loopOf("w2")
		killed := dial(t, b.cluster, "w2", b.cluster.Addrs()...)
		waitFor(t.Context(), keyed(killed.Board("jobs").AttachLoop(l.ID()), "jobs/a"), time.Minute)
		time.Sleep(time.Second)
		_ = killed.Close()
		time.AfterFunc(time.Second, func() { _, _ = theirs.GiveBack(t.Context()) })
		_, res, err := l.Claim(t.Context(), "jobs/a", client.ClaimOptions{Duration: time.Hour, MaxAttempts: 4, Wait: time.Minute})
		ok(t, "claim", res, err)
		got, _, err := b.Get(t.Context(), "jobs/a", client.ReadOptions{})
		if res.ExpiresInMs != time.Hour.Milliseconds() || got.GetLease().GetMaxAttempts() != 4 {
			t.Errorf("the answer is %v, and the record %v, %v", res, got.GetLease(), err)
		}
	})
}

func TestAWaitingTakeoverLeavesTheKeyToANewerOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		theirs := claim(t, t.Context(), b.loopOf("w3"), "jobs/a", time.Hour)
		takeOver := func(l *client.Loop) <-chan waited {
			defer time.Sleep(time.Second)
			return waitFor(t.Context(), func(ctx context.Context, opts client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
				opts.Takeover = true
				return l.Claim(ctx, "jobs/a", opts)
			}, time.Minute)
		}
		older, newer := takeOver(b.loopOf("w2")), takeOver(b.loopOf("w2"))
		res, err := theirs.GiveBack(t.Context())
		ok(t, "give back", res, err)
		if first, second := <-older, <-newer; first.res.GetOutcome() != boardpb.Outcome_OUTCOME_TIMEOUT || second.lease == nil || isLost(second.lease) {
			t.Errorf("the older got %v, %v, and the newer %v, %v", first.res, first.err, second.res, second.err)
		}
	})
}
