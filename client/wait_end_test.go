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
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

func oneNodeAtLevel(t *testing.T, level uint32) *clustertest.Cluster {
	cluster := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { c.MaxFeatureLevel = level }})
	cluster.Eventually("the level has risen", func() bool { return cluster.Members[0].Server.Node().View().Cluster().Level == level })
	return cluster
}

// twoWaitsOfOneLoop releases a key for which two claims of one loop wait.
func twoWaitsOfOneLoop(t *testing.T, level uint32) (cluster *clustertest.Cluster, first, second <-chan waited) {
	cluster = oneNodeAtLevel(t, level)
	ctx, c := background(t), dial(t, cluster, "w1", cluster.Addrs()...)
	holder, waiter := openLoop(t, c, client.LoopOptions{}), openLoop(t, c, client.LoopOptions{})
	held := claim(t, ctx, holder, "claims/x", time.Minute)
	first = waitFor(ctx, keyed(waiter, "claims/x"), 8*time.Second)
	time.Sleep(time.Second)
	second = waitFor(ctx, keyed(waiter, "claims/x"), 8*time.Second)
	time.Sleep(time.Second)
	res, err := held.Release(ctx)
	ok(t, "release", res, err)
	return cluster, first, second
}

func TestTwoWaitingClaimsOfOneLoopShareTheLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, first, second := twoWaitsOfOneLoop(t, 3)
		if a, b := <-first, <-second; a.lease == nil || a.lease != b.lease || b.after > 2*time.Second {
			t.Errorf("the first got %v, %v, and the second %v, %v after %v", a.res, a.err, b.res, b.err, b.after)
		}
	})
}

func TestAWaitThatStaysOverdueAtLevel2DoesNotFloodTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, _, second := twoWaitsOfOneLoop(t, 2)
		time.Sleep(10 * time.Second)
		node := cluster.Members[0].Server.Node()
		before := node.View().Applied()
		time.Sleep(10 * time.Second)
		if entries := node.View().Applied() - before; !node.View().Overdue() || len(second) > 0 || entries > 30 {
			t.Errorf("%d entries in 10 s, overdue: %v; want a few, and the wait still there", entries, node.View().Overdue())
		}
	})
}

func TestAClaimThatWaitsForAnItemIsRefusedWhenTheItemIsDeleted(t *testing.T) {
	t.Parallel()
	for level := uint32(2); level <= 3; level++ {
		synctest.Test(t, func(t *testing.T) {
			cluster, ctx := oneNodeAtLevel(t, level), background(t)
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
				t.Errorf("at level %d: %v, %v; want not_found", level, got.res, got.err)
			}
			claim(t, ctx, l, "claims/deploy", time.Minute)   // nobody holds it
			claim(t, ctx, other, "claims/test", time.Minute) // the refusal is not taken for the end of the loop
		})
	}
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
		cluster, ctx := oneNodeAtLevel(t, 3), slowContext{background(t)}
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
