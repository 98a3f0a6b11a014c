//go:build medium || long

package client_test

import (
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

// deadEndpoints returns addresses that accept connections and never answer, and one that refuses them.
func deadEndpoints(t *testing.T, cluster *clustertest.Cluster) []string {
	addrs := []string{"mute1:1", "mute2:1", "mute3:1", "mute4:1"}
	for _, addr := range addrs {
		l, err := cluster.Net.Listen(addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
	}
	return append(addrs, "refuses:1")
}

func dialWith(t *testing.T, cluster *clustertest.Cluster, cfg client.Config) *client.Client {
	cfg.As, cfg.Dialer = "w1", cluster.Dialer("w1")
	c, err := client.Dial(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func everyKindOfCall(t *testing.T) map[string]func(*client.Client) error {
	ctx := t.Context()
	return map[string]func(*client.Client) error{
		"write":    func(c *client.Client) error { _, err := c.Board("").Do(ctx, anAppend()); return err },
		"status":   func(c *client.Client) error { _, err := c.Cluster().Status(ctx, true); return err },
		"export":   func(c *client.Client) error { _, err := c.Board("").Export(ctx, io.Discard); return err },
		"snapshot": func(c *client.Client) error { _, _, err := c.Cluster().Snapshot(ctx, io.Discard); return err },
		"watch": func(c *client.Client) error {
			_, err := c.Board("").Watch(ctx, client.WatchOptions{Patterns: []string{"**"}})
			return err
		},
	}
}

func TestDeadEndpointsArePassedQuicklyAndEachIsReportedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		writeOnce(t, dial(t, cluster, "w1", cluster.Addrs()...))
		dead := deadEndpoints(t, cluster)
		for name, call := range everyKindOfCall(t) {
			var mu sync.Mutex
			reports := map[string]int{}
			c := dialWith(t, cluster, client.Config{Endpoints: append(dead, cluster.Addr(0)), OnState: func(s client.State) {
				mu.Lock()
				defer mu.Unlock()
				if s.Err != nil {
					reports[s.Endpoint]++
				}
			}})
			began := time.Now()
			if err := call(c); err != nil || time.Since(began) > time.Second {
				t.Errorf("%s: %v after %v", name, err, time.Since(began))
			}
			mu.Lock()
			for _, addr := range dead {
				if reports[addr] != 1 {
					t.Errorf("%s: %s was reported %d times", name, addr, reports[addr])
				}
			}
			mu.Unlock()
		}
	})
}

func TestEveryKindOfCallGivesUpAlikeWhenAllEndpointsAreDead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		dead := deadEndpoints(t, cluster)
		for name, call := range everyKindOfCall(t) {
			c, began := dialWith(t, cluster, client.Config{Endpoints: dead}), time.Now()
			hung := time.AfterFunc(time.Minute, func() { _ = c.Close() })
			err := call(c)
			hung.Stop()
			if took := time.Since(began); !errors.Is(err, client.ErrUnavailable) || took < client.DefaultConfig().NoLeader || took > 5*time.Second {
				t.Errorf("%s: %v after %v", name, err, took)
			}
		}
	})
}

func TestASlowOnStateDelaysNoCallAndHearsOfEverySessionInOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		writeOnce(t, dial(t, cluster, "w1", cluster.Addrs()...))
		delay := map[client.StateKind]time.Duration{client.StateConnected: 5 * time.Second, client.StateReconnecting: 10 * time.Second}
		var mu sync.Mutex
		var heard []client.StateKind
		c := dialWith(t, cluster, client.Config{Endpoints: cluster.Addrs(), OnState: func(s client.State) {
			time.Sleep(delay[s.Kind])
			mu.Lock()
			defer mu.Unlock()
			heard = append(heard, s.Kind)
		}})
		began := time.Now()
		writeOnce(t, c)
		cluster.Net.Reset("w1")
		synctest.Wait()
		writeOnce(t, c)
		if took := time.Since(began); took > time.Second {
			t.Errorf("two writes took %v", took)
		}
		_ = c.Close() // at once, as a short command does
		if want := []client.StateKind{client.StateConnected, client.StateReconnecting, client.StateConnected}; !slices.Equal(heard, want) {
			t.Errorf("OnState heard %v, want %v", heard, want)
		}
	})
}
