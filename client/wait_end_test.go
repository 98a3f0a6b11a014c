package client_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

func TestTwoWaitingClaimsOfOneLoopShareTheLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, c := background(t), dial(t, cluster, "w1", cluster.Addrs()...)
		holder, waiter := openLoop(t, c, client.LoopOptions{}), openLoop(t, c, client.LoopOptions{})
		held := claim(t, ctx, holder, "claims/x", time.Minute)
		first := waitFor(ctx, keyed(waiter, "claims/x"), 8*time.Second)
		time.Sleep(time.Second)
		second := waitFor(ctx, keyed(waiter, "claims/x"), 8*time.Second)
		time.Sleep(time.Second)
		res, err := held.GiveBack(ctx)
		ok(t, "give back", res, err)
		if a, b := <-first, <-second; a.lease == nil || a.lease != b.lease || b.after > 2*time.Second {
			t.Errorf("the first got %v, %v, and the second %v, %v after %v", a.res, a.err, b.res, b.err, b.after)
		}
	})
}

func TestAClaimThatWaitsForAnItemIsRefusedWhenTheItemIsDeleted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, ctx := clustertest.Start(t, clustertest.Options{Nodes: 1}), background(t)
		c := dial(t, cluster, "w1", cluster.Addrs()...)
		l, other := openLoop(t, c, client.LoopOptions{}), openLoop(t, c, client.LoopOptions{})
		items := []*boardpb.Item{{Key: "claims/test", Value: []byte("1")}, {Key: "claims/deploy", Value: []byte("1"), Needs: []string{"claims/test"}}}
		res, err := l.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: items}}})
		ok(t, "post", res, err)
		waiting := waitFor(ctx, keyed(other, "claims/deploy"), time.Minute)
		time.Sleep(5 * time.Second)
		res, err = l.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Delete{Delete: &boardpb.Delete{Key: "claims/deploy"}}})
		ok(t, "delete", res, err)
		if got := <-waiting; !errors.Is(got.err, client.ErrNotFound) || got.lease != nil {
			t.Errorf("%v, %v; want not_found", got.res, got.err)
		}
		claim(t, ctx, l, "claims/deploy", time.Minute)   // nobody holds it
		claim(t, ctx, other, "claims/test", time.Minute) // the refusal is not taken for the end of the loop
	})
}

// slowContext yields whenever the client derives a lease's context from it, so that concurrent calls overlap there.
type slowContext struct{ context.Context }

func (c slowContext) Done() <-chan struct{} {
	for range 100 {
		runtime.Gosched()
	}
	return c.Context.Done()
}

// A second Lease of one grant would outlive the completion of the first, and would never hear of a loss.
func TestConcurrentClaimsOfOneLoopForOneKeyGetOneLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, ctx := clustertest.Start(t, clustertest.Options{Nodes: 1}), slowContext{background(t)}
		l := openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
		const keys = 20
		for i := range keys {
			var claims sync.WaitGroup
			for range 8 {
				claims.Go(func() {
					if _, res, err := l.Claim(ctx, fmt.Sprint("claims/", i), client.ClaimOptions{}); err != nil {
						t.Errorf("claim: %v, %v", res, err)
					}
				})
			}
			claims.Wait()
		}
		if held := len(l.Leases()); held != keys {
			t.Errorf("the loop has %d leases for %d keys", held, keys)
		}
	})
}
