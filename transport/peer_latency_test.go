//go:build medium || long

package transport_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// linkNodes shapes both directions between two nodes.
func linkNodes(c *clustertest.Cluster, a, b int, shape clustertest.Shape) {
	c.Net.SetShape(c.Members[a].Host, c.Members[b].Host, shape)
	c.Net.SetShape(c.Members[b].Host, c.Members[a].Host, shape)
}

// farCluster starts three nodes with the same link between each two. Clients are near all of them.
func farCluster(t *testing.T, shape clustertest.Shape) *clustertest.Cluster {
	c := clustertest.Start(t, clustertest.Options{Hop: 100 * time.Microsecond, Later: true})
	for i := range 3 {
		linkNodes(c, i, (i+1)%3, shape)
	}
	if err := c.Found(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(5 * time.Second)
	return c
}

func boardAt(t *testing.T, c *clustertest.Cluster, endpoints ...string) *client.Board {
	cl, err := client.Dial(client.Config{Endpoints: endpoints, As: "ann", Dialer: c.Dialer("ann")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Close() })
	return cl.Board("default")
}

// medianCall has callers, which begin spread over a time, each make some calls.
func medianCall(t *testing.T, callers, calls int, spread time.Duration, call func(ctx context.Context, key string) error) time.Duration {
	took := make([]time.Duration, callers*calls)
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() {
			time.Sleep(spread * time.Duration(i) / time.Duration(callers))
			for n := range calls {
				began := time.Now()
				if err := call(t.Context(), fmt.Sprint("results/ann/k", i)); err != nil {
					t.Error(err)
					return
				}
				took[i*calls+n] = time.Since(began)
			}
		})
	}
	all.Wait()
	slices.Sort(took)
	return took[len(took)/2]
}

func writeTo(b *client.Board, value string) func(context.Context, string) error {
	return func(ctx context.Context, key string) error {
		_, err := b.Do(ctx, set(key, value))
		return err
	}
}

func TestAWriteAndAReadTakeOneRoundTripHoweverManyCall(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const trip = 80 * time.Millisecond
		c := farCluster(t, clustertest.Shape{Delay: trip / 2})
		b := boardAt(t, c, c.Addr(c.Leader()))
		for _, callers := range []int{1, 16, 256} {
			write := medianCall(t, callers, 5, trip, writeTo(b, "1"))
			read := medianCall(t, callers, 5, trip, func(ctx context.Context, key string) error {
				_, _, err := b.Get(ctx, key, client.ReadOptions{})
				return err
			})
			if max(write, read) > trip*11/10 {
				t.Errorf("%d callers, %v between the nodes: a write took %v, and a read %v", callers, trip, write, read)
			}
		}
	})
}

func TestFarNodesKeepTheirLeaderAndSurviveItsLoss(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := farCluster(t, clustertest.Shape{Delay: 200 * time.Millisecond, Loss: 0.02})
		write := writeTo(boardAt(t, c, c.Addrs()...), "1")
		for _, nodes := range []string{"three", "two"} {
			leader := c.Leader()
			term := newestTerm(c)
			medianCall(t, 1, 20, 0, write)
			time.Sleep(30 * time.Second)
			if now := newestTerm(c); now != term {
				t.Errorf("with %s nodes, the term rose from %d to %d", nodes, term, now)
			}
			c.Kill(leader)
		}
	})
}

func TestAFarFollowerCatchesUpInAFewRoundTrips(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		far := c.Follower()
		c.Kill(far)
		medianCall(t, 1, 1000, 0, writeTo(boardAt(t, c, c.Addrs()...), "1"))
		linkNodes(c, c.Leader(), far, clustertest.Shape{Delay: 140 * time.Millisecond})
		began := time.Now()
		c.Restart(far)
		if c.WaitReady(far); time.Since(began) > 5*time.Second {
			t.Errorf("1,000 entries took %v", time.Since(began))
		}
	})
}

func TestAJoinerOnAThinLinkCatchesUpBeforeItVotes(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		medianCall(t, 1, 1000, 0, writeTo(boardAt(t, c, c.Addrs()...), `"`+strings.Repeat("x", 1500)+`"`))
		joiner, err := c.NewMember("far")
		if err != nil {
			t.Fatal(err)
		}
		linkNodes(c, 0, joiner.Index, clustertest.Shape{Delay: 50 * time.Millisecond, Rate: 40_000})
		leader := c.Members[0].Server.Node()
		before := leader.Status()
		c.Restart(joiner.Index)
		c.Eventually("it votes", func() bool { return len(leader.Status().Voters) == 2 })
		has := joiner.Server.Node().Status().LastLog
		if time.Sleep(10 * time.Second); has < 900 || newestTerm(c) != before.Term || !leader.IsLeader() {
			t.Errorf("it became a voter with %d of %d entries, and the term went from %d to %d", has, before.LastLog, before.Term, newestTerm(c))
		}
	})
}

func TestFollowersLearnToWaitForALeaderThatPauses(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		c.Leader()
		before := newestTerm(c)
		for range 10 {
			host := c.Members[c.Leader()].Host
			c.Net.Hold(host)
			time.Sleep(time.Second)
			c.Net.Release(host, 0, 0)
			time.Sleep(time.Second)
		}
		if elections := newestTerm(c) - before; elections != 1 {
			t.Errorf("ten pauses of a second caused %d elections; only the first should", elections)
		}
	})
}

// During a rolling upgrade, some nodes still have the short timeouts.
func TestFollowersWithShortTimeoutsKeepALeaderWithLongOnes(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) {
			if i > 0 {
				cfg.Timing = node.DefaultTiming()
			}
			cfg.Timing.Commit = time.Second // so that only heartbeats are heard
		}})
		if err := c.Members[c.Leader()].Server.Node().StepDown(t.Context(), c.Members[0].Name); err != nil {
			t.Fatal(err)
		}
		term := newestTerm(c)
		if time.Sleep(30 * time.Second); newestTerm(c) != term {
			t.Errorf("the term rose from %d to %d", term, newestTerm(c))
		}
	})
}

func TestAClusterThatRestartsElectsBeforeRaftsOwnTimeout(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		ahead, behind := c.Leader(), c.Follower()
		c.Kill(behind)
		as(t, c, "ann", ahead).ok(set("results/ann/k", "1"))
		c.Kill(others(c, behind)...)
		c.Restart(ahead)
		time.Sleep(time.Second) // its first campaign finds nobody, and the other node cannot win
		began := time.Now()
		c.Restart(behind)
		if c.Leader(); time.Since(began) > 1400*time.Millisecond {
			t.Errorf("the election took %v", time.Since(began))
		}
	})
}
