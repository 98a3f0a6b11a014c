package client_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// twoWaitsOfOneLoop releases a key for which two claims of one loop wait.
func twoWaitsOfOneLoop(t *testing.T, level uint32) (cluster *clustertest.Cluster, c *client.Client, first, second <-chan waited) {
	cluster = clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, c *transport.Config) { c.MaxFeatureLevel = level }})
	ctx := background(t)
	c = dial(t, cluster, "w1", cluster.Addrs()...)
	time.Sleep(5 * time.Second) // the level rises
	holder, waiter := openLoop(t, c, client.LoopOptions{}), openLoop(t, c, client.LoopOptions{})
	held := claim(t, ctx, holder, "claims/x", time.Minute)
	first = waitFor(ctx, keyed(waiter, "claims/x"), 8*time.Second)
	time.Sleep(time.Second)
	second = waitFor(ctx, keyed(waiter, "claims/x"), 8*time.Second)
	time.Sleep(time.Second)
	res, err := held.Release(ctx)
	ok(t, "release", res, err)
	return cluster, c, first, second
}

func TestTwoWaitingClaimsOfOneLoopShareTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, first, second := twoWaitsOfOneLoop(t, 3)
		if a, b := <-first, <-second; a.lease == nil || a.lease != b.lease || b.after > 2*time.Second {
			t.Errorf("the first got %v, %v, and the second %v, %v after %v", a.res, a.err, b.res, b.err, b.after)
		}
	})
}

func TestAWaitThatStaysOverdueAtLevel2DoesNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, _, _, second := twoWaitsOfOneLoop(t, 2)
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
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx := background(t)
		l := openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
		other := openLoop(t, dial(t, cluster, "w2", cluster.Addrs()...), client.LoopOptions{})
		res, err := l.Post(ctx, "claims/deploy", []byte("1"))
		ok(t, "post", res, err)
		held := claim(t, ctx, l, "claims/deploy", time.Minute)
		waiting := waitFor(ctx, keyed(other, "claims/deploy"), time.Minute)
		time.Sleep(5 * time.Second)
		res, err = l.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Delete{Delete: &boardpb.Delete{Key: "claims/deploy", Generation: held.Generation()}}})
		ok(t, "delete", res, err)
		if got := <-waiting; !errors.Is(got.err, client.ErrNotFound) || got.lease != nil {
			t.Errorf("got %v, %v; want not_found", got.res, got.err)
		}
		claim(t, ctx, other, "claims/next", time.Minute) // the refusal is not taken for the end of the loop
	})
}
