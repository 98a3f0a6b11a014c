//go:build long

package client_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
)

// T-75: a thousand loops hold five leases each while the leader changes.
func TestT75ThousandsOfLeasesLiveThroughALeaderChangeAndRenewalsCostFewEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		ctx := background(t)
		c := dial(t, cluster, "w1", cluster.Addrs()...)
		const loops, each = 1000, 5
		var leases []*client.Lease
		for i := range loops {
			l := openLoop(t, c, client.LoopOptions{TTL: 20 * time.Second, Nonce: fmt.Sprint(i)})
			var keys []string
			for n := range each {
				keys = append(keys, fmt.Sprintf("claims/%d-%d", i, n))
			}
			got, res, err := l.ClaimAll(ctx, keys, client.ClaimOptions{Duration: 20 * time.Second})
			if err != nil || len(got) != each {
				t.Fatalf("loop %d: %v, %v", i, res, err)
			}
			leases = append(leases, got...)
		}
		applied := func() (most uint64) {
			st, err := c.Cluster().Status(ctx, false)
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range st.Nodes {
				most = max(most, n.Applied)
			}
			return most
		}
		before := applied()
		time.Sleep(time.Minute)
		// Nine rounds, of four commands each; a tick a second; and the deadlines of the leases, which are
		// corrected 256 an entry and once in two or three rounds.
		if entries := applied() - before; entries > 60+9*4*2+5*loops*each/state.ExpiriesPerEntry {
			t.Errorf("%d log entries within a minute, for %d loops with %d leases", entries, loops, loops*each)
		}
		old := cluster.Leader()
		cluster.Kill(old)
		cluster.Leader(old)
		time.Sleep(30 * time.Second)
		cluster.Restart(old)
		time.Sleep(90 * time.Second)
		lost := 0
		for _, l := range leases {
			if isLost(l) {
				lost++
			}
		}
		stats, _, err := c.Board("default").Stats(ctx, client.ReadOptions{})
		if err != nil || lost > 0 || stats.Counters.Expiries > 0 {
			t.Errorf("%d leases were lost, the board counts %d expiries, %v", lost, stats.GetCounters().GetExpiries(), err)
		}
	})
}

func TestThirtyThousandWritesWithoutALoopEachHappenOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const writes = 30_000
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		b := dial(t, cluster, "w1", cluster.Addrs()...).Board("default")
		concurrently(t, 1500, writes, func(i int) error {
			if i%7000 == 6999 {
				cluster.Net.Reset("w1") // loses the answers that are on their way
			}
			_, err := b.Do(t.Context(), anAppend())
			return err
		})
		if res, err := b.Do(t.Context(), anAppend()); res.GetVersion() != writes+1 {
			t.Errorf("after %d appends: %v, %v", writes, res, err)
		}
	})
}
