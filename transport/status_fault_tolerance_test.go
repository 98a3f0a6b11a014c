//go:build medium || long

package transport_test

import (
	"strings"
	"testing"
	"time"

	"raftboard/transport"
	"raftboard/transport/clustertest"
)

// wantCanLose asks the given nodes. An empty warning means that there is none.
func wantCanLose(t *testing.T, c *clustertest.Cluster, want uint32, warning string, at ...int) {
	t.Helper()
	for _, i := range at {
		s := clusterStatus(t, c, i)
		if all := strings.Join(s.Warnings, "\n"); s.CanLose != want || !strings.Contains(all, warning) || warning == "" && all != "" {
			t.Errorf("node %d can lose %d and warns %q; want %d and %q", i, s.CanLose, all, want, warning)
		}
	}
}

func TestCanLoseFallsWhenTheFollowersDoNotReachEachOther(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		leader := c.Leader()
		followers := others(c, leader)
		linkNodes(c, followers[0], followers[1], clustertest.Shape{Cut: true})
		time.Sleep(12 * time.Second)
		wantCanLose(t, c, 0, "cannot reach the Raft port", leader)
		linkNodes(c, followers[0], followers[1], clustertest.Shape{})
		time.Sleep(3 * time.Second)
		wantCanLose(t, c, 1, "", leader)
	})
}

func TestCanLoseFallsWhileOneNodeHasATimeoutThatIsTooShort(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		lease := 250 * time.Millisecond
		c := clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) {
			if i == 2 {
				cfg.Timing.Lease = lease
			}
		}})
		for i := range 2 {
			linkNodes(c, i, 2, clustertest.Shape{Delay: 138 * time.Millisecond})
		}
		time.Sleep(15 * time.Second)
		wantCanLose(t, c, 0, "node n3 runs with --leader-lease-timeout 250ms, which is too short for its round trip of 280ms", 0, 1, 2)
		lease = 0
		c.Kill(2)
		c.Restart(2)
		time.Sleep(5 * time.Second)
		wantCanLose(t, c, 1, "", 0, 1, 2)
	})
}

func TestARestartOfTheLeaderCountsAsAnElectionAndRaisesNoWarning(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		wantCanLose(t, c, 1, "", 0, 1, 2)
		old := c.Leader()
		c.Kill(old)
		time.Sleep(12 * time.Second)
		c.Restart(old)
		for range 10 {
			wantCanLose(t, c, 1, "", 0, 1, 2)
			time.Sleep(100 * time.Millisecond)
		}
		s, metrics := clusterStatus(t, c, 0), samples(c, 0)
		if s.RecentElections != 1 || metrics["raft_recent_elections"] != 1 || metrics[`raft_peer_round_trip_seconds{peer="n2"}`] != 0.004 {
			t.Errorf("the status has %d elections, and the metrics are %v", s.RecentElections, metrics)
		}
	})
}

func TestAVoterThatLacksAFewLargeEntriesDoesNotCount(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		leader, far := c.Leader(), c.Follower()
		linkNodes(c, leader, far, clustertest.Shape{Rate: 500_000})
		medianCall(t, 1, 40, 0, writeTo(boardAt(t, c, c.Addr(leader)), `"`+strings.Repeat("x", 400_000)+`"`))
		time.Sleep(12 * time.Second)
		wantCanLose(t, c, 0, "so it cannot stand in for another voter", leader)
		time.Sleep(time.Minute)
		wantCanLose(t, c, 1, "", 0, 1, 2)
	})
}

func TestTheStatusSaysPlainlyThatAFrozenNodeDoesNotAnswer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		leader, frozen := c.Leader(), c.Members[c.Follower()]
		c.Net.Hold(frozen.Host)
		defer c.Net.Release(frozen.Host, 0, 0)
		if note := clusterStatus(t, c, leader).Nodes[frozen.Index].Note; !strings.HasPrefix(note, "it did not answer in time") {
			t.Errorf("the note is %q", note)
		}
	})
}
