package client_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// A process with thousands of loops sends one keepalive for 256 of them, and one that has to be heard
// of at once does not bring all the others along.
func TestAThousandLoopsAreRenewedByAFewCommands(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "n1:1")
		var mu sync.Mutex
		commands, renewed := 0, 0
		s.nodes["n1:1"].play(func(c *call) *wirepb.SessionResponse {
			if op := c.cmd.GetLoopKeepalive(); op != nil {
				mu.Lock()
				commands, renewed = commands+1, renewed+len(op.Loops)
				mu.Unlock()
			}
			return c.routine()
		})
		c := s.client(client.Config{}, "n1:1")
		const loops = 1000
		var last *client.Loop
		for i := range loops {
			last = openLoop(t, c, client.LoopOptions{TTL: 30 * time.Second, Nonce: fmt.Sprint(i)})
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		count := func(during func()) (int, int) {
			mu.Lock()
			commands, renewed = 0, 0
			mu.Unlock()
			during()
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			return commands, renewed
		}
		sent, of := count(func() { time.Sleep(100 * time.Second) }) // ten intervals
		if sent > 60 || of < 10*loops || of > 15*loops {
			t.Errorf("%d keepalives renewed %d loops within ten intervals of %d loops", sent, of, loops)
		}
		if sent, of := count(func() {
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			appendTo(ctx, last) // nobody knows: the floor must be told
			time.Sleep(time.Millisecond)
		}); sent > 2 || of > 512 {
			t.Errorf("to tell of one loop, %d keepalives renewed %d loops", sent, of)
		}
	})
}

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
