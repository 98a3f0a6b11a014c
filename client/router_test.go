package client_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestAClientSoonReturnsToSilentNodesIfNoOtherCanHelp(t *testing.T) {
	t.Parallel()
	for name, disable := range map[string]func(*clustertest.Cluster, int){
		"the third node is dead":       func(c *clustertest.Cluster, i int) { c.Kill(i) },
		"the third node has no leader": (*clustertest.Cluster).Isolate,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
				board := dial(t, cluster, "w1", cluster.Addrs()...).Board("default")
				write := func(limit time.Duration) error {
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					defer cancel()
					_, err := board.Append(ctx, "facts/a", []byte("1"), client.AppendOptions{})
					return err
				}
				third := cluster.Follower()
				majority := []string{cluster.Members[(third+1)%3].Host, cluster.Members[(third+2)%3].Host}
				disable(cluster, third)
				if err := write(time.Minute); err != nil {
					t.Fatal(err)
				}

				for _, host := range majority {
					cluster.Net.Hold(host)
				}
				// Each call that times out doubles the time for which its node is left alone.
				var calls sync.WaitGroup
				for range 32 {
					calls.Go(func() {
						if write(6*time.Second) == nil {
							t.Error("a write succeeded without a majority")
						}
					})
				}
				calls.Wait()
				for _, host := range majority {
					cluster.Net.Release(host, 0, 0)
				}
				cluster.Leader(third)

				if err := write(7 * time.Second); err != nil {
					t.Errorf("after the majority came back: %v", err)
				}
			})
		})
	}
}
