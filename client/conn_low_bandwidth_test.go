//go:build medium || long

package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

const megabit = 125_000 // bytes a second

func valueOf(size int) []byte { return []byte(`"` + strings.Repeat("x", size-2) + `"`) }

type countedConn struct {
	net.Conn
	moved *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.moved.Add(int64(n))
	return n, err
}

func (c countedConn) Write(b []byte) (int, error) {
	c.moved.Add(int64(len(b)))
	return c.Conn.Write(b)
}

// countedBoard dials with the default timeouts, and counts the bytes of all connections.
func countedBoard(t *testing.T, cluster *clustertest.Cluster, endpoints ...string) (*client.Board, *atomic.Int64) {
	moved := new(atomic.Int64)
	c, err := client.Dial(client.Config{Endpoints: endpoints, As: "far",
		OnEnded: func(e client.Ended) { t.Errorf("a lease was lost: %+v", e) },
		Dialer: func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := cluster.Dialer("far")(ctx, addr)
			return countedConn{conn, moved}, err
		}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c.Board("default"), moved
}

func thinLink(cluster *clustertest.Cluster, host string, rate int) {
	for _, m := range cluster.Members {
		shape := clustertest.Shape{Delay: 15 * time.Millisecond, Rate: rate}
		cluster.Net.SetShape(host, m.Host, shape)
		cluster.Net.SetShape(m.Host, host, shape)
	}
}

func overwrite(ctx context.Context, b *client.Board, n int, value []byte) error {
	_, err := b.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: fmt.Sprint("results/far/", n), Value: value, Overwrite: true}}})
	return err
}

func TestAWorkerOnAThinLinkMovesEachByteOnceAndLosesNoLease(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		rate, items, size, slots int
		echo, kill               bool
	}{
		"large inputs, and the leader dies": {rate: 10 * megabit, items: 48, size: 400_000, slots: 32, kill: true},
		"large results":                     {rate: megabit, items: 16, size: 400_000, slots: 16, echo: true},
		"many slots":                        {rate: megabit, items: 128, size: 50_000, slots: 128},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := clustertest.Start(t, clustertest.Options{})
				near, input := dial(t, cluster, "near", cluster.Addrs()...).Board("default"), valueOf(test.size)
				for i := range test.items {
					res, err := near.Set(t.Context(), fmt.Sprint("claims/", i), input, client.SetOptions{})
					ok(t, "post", res, err)
				}
				thinLink(cluster, clustertest.Others, test.rate)
				b, moved := countedBoard(t, cluster, cluster.Addrs()...)
				if leader := cluster.Leader(); test.kill {
					time.AfterFunc(6*time.Second, func() { cluster.Kill(leader) })
				}
				var runs atomic.Int64
				began, payload, result := time.Now(), test.items*test.size, []byte("1")
				if test.echo {
					payload, result = 2*payload, input
				}
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
				defer cancel()
				options := client.WorkOptions{Pattern: "claims/*", Concurrency: test.slots, UntilEmpty: true, Duration: 30 * time.Second,
					OnError: func(err error) { t.Error(err) }}
				err := b.Work(ctx, options, func(ctx context.Context, lease *client.Lease) (client.Done, error) {
					runs.Add(1)
					if got, err := lease.Input(ctx); !bytes.Equal(got, input) || lease.Attempts() != 1 {
						t.Errorf("%s: attempt %d got %d bytes and %v", lease.Key(), lease.Attempts(), len(got), err)
					}
					return client.Done{Result: result}, nil
				})
				traffic, slowdown := float64(moved.Load())/float64(payload), time.Since(began).Seconds()*float64(test.rate)/float64(payload)
				t.Logf("%.3f times the payload, in %.2f times the time that it needs", traffic, slowdown)
				if err != nil || runs.Load() != int64(test.items) || traffic > 1.2 || slowdown > 1.4 {
					t.Errorf("%d runs for %d items: %v", runs.Load(), test.items, err)
				}
			})
		})
	}
}

func TestAValueThatAClaimWaitedForCrossesTheLinkOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		thinLink(cluster, clustertest.Others, megabit/2)
		b, moved := countedBoard(t, cluster, cluster.Addrs()...)
		loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		poster, input := dial(t, cluster, "poster", cluster.Addrs()...).Board("default"), valueOf(400_000)
		go func() { _, _ = poster.Set(t.Context(), "claims/late", input, client.SetOptions{}) }()
		lease, _, err := loop.ClaimNext(t.Context(), "claims/*", client.ClaimOptions{Wait: time.Minute, Duration: 30 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(lease.Value(), input) || lease.Generation() != 1 || moved.Load() > 420_000 {
			t.Errorf("generation %d brought %d bytes, and the link carried %d", lease.Generation(), len(lease.Value()), moved.Load())
		}
	})
}

func TestTransfersOutlastTheTimeoutAndRenewalsPassThem(t *testing.T) {
	t.Parallel()
	for _, thin := range []string{"to the client", "from its node to the leader"} {
		t.Run(thin, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const calls, size = 16, 400_000
				cluster := clustertest.Start(t, clustertest.Options{})
				at := cluster.Leader()
				if thin == "to the client" {
					thinLink(cluster, clustertest.Others, 2*megabit)
				} else {
					at = cluster.Follower()
					thinLink(cluster, cluster.Members[at].Host, 2*megabit)
					for _, m := range cluster.Members {
						cluster.Net.SetCut("far", m.Host, m.Index != at)
					}
				}
				b, moved := countedBoard(t, cluster, cluster.Addr(at))
				loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
				if err != nil {
					t.Fatal(err)
				}
				if _, _, err := loop.Claim(t.Context(), "claims/held", client.ClaimOptions{Duration: 12 * time.Second}); err != nil {
					t.Fatal(err)
				}
				each := func(call func(n int) error) {
					var all sync.WaitGroup
					for n := range calls {
						all.Go(func() {
							if err := call(n); err != nil {
								t.Error(err)
							}
						})
					}
					all.Wait()
				}
				each(func(n int) error { return overwrite(t.Context(), b, n, valueOf(size)) })
				each(func(n int) error {
					_, _, err := b.Get(t.Context(), fmt.Sprint("results/far/", n), client.ReadOptions{})
					return err
				})
				if traffic := float64(moved.Load()) / (2 * calls * size); traffic > 1.02 {
					t.Errorf("the client moved %.2f times the payload", traffic)
				}
			})
		})
	}
}

func TestALargeWriteEntersTheLogOnceWhileItsMajorityIsBehindAThinLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{})
		leader := cluster.Leader()
		b, moved := countedBoard(t, cluster, cluster.Addr(leader))
		for _, m := range cluster.Members { // each connection's window limits it, and heartbeats pass on their own
			cluster.Net.SetShape(cluster.Members[leader].Host, m.Host, clustertest.Shape{Delay: 350 * time.Millisecond})
		}
		time.Sleep(10 * time.Second)
		began := time.Now()
		var all sync.WaitGroup
		for n := range 12 {
			all.Go(func() {
				if err := overwrite(t.Context(), b, n, valueOf(400_000)); err != nil {
					t.Error(err)
				}
			})
		}
		if all.Wait(); moved.Load() > 13*400_000 || time.Since(began) < 5*time.Second {
			t.Errorf("the client sent %d bytes in %v", moved.Load(), time.Since(began))
		}
	})
}

func TestANodeThatFreezesInATransferIsLeftSoon(t *testing.T) {
	t.Parallel()
	for _, frozen := range []string{"leader", "follower"} {
		t.Run(frozen, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := clustertest.Start(t, clustertest.Options{})
				at := cluster.Follower()
				if frozen == "leader" {
					at = cluster.Leader()
				}
				thinLink(cluster, clustertest.Others, 4*megabit)
				b, _ := countedBoard(t, cluster, append([]string{cluster.Addr(at)}, cluster.Addrs()...)...)
				time.AfterFunc(600*time.Millisecond, func() { cluster.Net.Hold(cluster.Members[at].Host) })
				began := time.Now()
				if err := overwrite(t.Context(), b, 0, valueOf(400_000)); err != nil || time.Since(began) > 6*time.Second {
					t.Errorf("after %v: %v", time.Since(began), err)
				}
			})
		})
	}
}

// lossyConn swallows what is written once lost is set.
type lossyConn struct {
	net.Conn
	lost *atomic.Bool
}

func (c lossyConn) Write(b []byte) (int, error) {
	if c.lost.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestRenewalsLeaveASecondConnectionThatAFirewallDropped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		thinLink(cluster, clustertest.Others, 4*megabit)
		var dials atomic.Int32
		var lost atomic.Bool
		c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: "far", Dialer: func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := cluster.Dial(ctx, addr)
			if dials.Add(1) == 2 {
				conn = lossyConn{conn, &lost}
			}
			return conn, err
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		loop := openLoop(t, c, client.LoopOptions{})
		lease, _, err := loop.Claim(t.Context(), "claims/held", client.ClaimOptions{Duration: 9 * time.Second})
		if err = errors.Join(err, overwrite(t.Context(), loop.Board(), 0, valueOf(400_000))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		lost.Store(true)
		if time.Sleep(20 * time.Second); dials.Load() != 2 || lease.Context().Err() != nil {
			t.Errorf("%d connections, and the lease ended with %v", dials.Load(), context.Cause(lease.Context()))
		}
	})
}

func TestTheCallersOwnDeadlineEndsATransfer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		thinLink(cluster, clustertest.Others, megabit)
		b, _ := countedBoard(t, cluster, cluster.Addrs()...)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		began := time.Now()
		if err := overwrite(ctx, b, 0, valueOf(400_000)); err == nil || time.Since(began) != 2*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
