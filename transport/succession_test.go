package transport_test

import (
	"slices"
	"testing"
	"time"

	"raftboard/node"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// newestTerm is the highest that a running node knows.
func newestTerm(c *clustertest.Cluster) (newest uint64) {
	for i := range c.Members {
		if s := c.Running(i); s != nil {
			_, term := s.Node().Leader()
			newest = max(newest, term)
		}
	}
	return newest
}

func TestALeaderWhoseProcessEndsIsFollowedLongBeforeAnyTimeout(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		nodes, killed, held int // the leader is one of the killed
	}{
		"three nodes":                       {nodes: 3, killed: 1},
		"five nodes":                        {nodes: 5, killed: 1},
		"a follower ends with it":           {nodes: 5, killed: 2},
		"a follower's process does not run": {nodes: 5, killed: 1, held: 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				c := clustertest.Start(t, clustertest.Options{Nodes: test.nodes})
				leader := c.Leader()
				c.WaitReady()
				before := newestTerm(c)
				others := append([]int{leader}, others(c, leader)...)
				for _, i := range others[test.killed:][:test.held] {
					c.Net.Hold(c.Members[i].Host)
				}
				began, killed := time.Now(), make(chan struct{})
				go func() {
					c.Kill(others[:test.killed]...)
					close(killed)
				}()
				next := c.Leader(others[:test.killed]...)
				if took := time.Since(began); took > node.DefaultTiming().Heartbeat/2 {
					t.Errorf("another node led after %v", took)
				}
				if _, term := c.Running(next).Node().Leader(); term != before+1 {
					t.Errorf("the term went from %d to %d", before, term)
				}
				<-killed
			})
		})
	}
}

func others(c *clustertest.Cluster, leader int) (list []int) {
	for i := range c.Members {
		if i != leader {
			list = append(list, i)
		}
	}
	return list
}

func TestNobodyStandsForElectionWhileAMajorityCanReachTheLeader(t *testing.T) {
	t.Parallel()
	resets := func(c *clustertest.Cluster, a, b int, reset bool) {
		from, to := c.Members[a].Host, c.Members[b].Host
		c.Net.SetShape(from, to, clustertest.Shape{Reset: reset})
		c.Net.SetShape(to, from, clustertest.Shape{Reset: reset})
		if reset {
			c.Net.Break(from, to)
		}
	}
	for name, fault := range map[string]func(c *clustertest.Cluster, leader int, others []int){
		"the leader's process does not run": func(c *clustertest.Cluster, leader int, _ []int) {
			c.Net.Hold(c.Members[leader].Host)
			time.Sleep(node.DefaultTiming().Lease / 2)
			c.Net.Release(c.Members[leader].Host, 0, 0)
		},
		"its connections break once": func(c *clustertest.Cluster, leader int, _ []int) { c.Net.Reset(c.Members[leader].Host) },
		"one follower is refused by it": func(c *clustertest.Cluster, leader int, others []int) {
			resets(c, leader, others[0], true)
			time.Sleep(10 * time.Second)
			resets(c, leader, others[0], false)
		},
		"a follower ends": func(c *clustertest.Cluster, _ int, others []int) {
			c.Kill(others[0])
			time.Sleep(10 * time.Second)
			c.Restart(others[0])
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				c := clustertest.Start(t, clustertest.Options{})
				leader := c.Leader()
				c.WaitReady()
				before := newestTerm(c)
				fault(c, leader, others(c, leader))
				time.Sleep(10 * time.Second)
				c.WaitReady()
				if after := newestTerm(c); after != before || c.Leader() != leader {
					t.Errorf("node %d led in term %d, node %d leads in term %d", leader, before, c.Leader(), after)
				}
			})
		})
	}
}

func TestLeadersAreFollowedLongBeforeAnyTimeoutAlsoAfterRestarts(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		for round := range 8 {
			leader := c.Leader()
			c.WaitReady()
			began, killed := time.Now(), make(chan struct{})
			go func() {
				c.Kill(leader)
				close(killed)
			}()
			c.Leader(leader)
			if took := time.Since(began); took > node.DefaultTiming().Heartbeat/2 {
				t.Errorf("round %d: another node led after %v", round, took)
			}
			<-killed
			c.Restart(leader)
		}
	})
}

// The others try a node that is down after pauses, which grow to a quarter of a second for Raft and to a
// second for calls.
func TestNobodyPausesBeforeANodeThatStartsAgain(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const rounds, soon = 8, 100 * time.Millisecond
		c := clustertest.Start(t, clustertest.Options{})
		late := 0
		for range rounds {
			again := c.Leader()
			c.WaitReady()
			c.Kill(again)
			next := wirepb.NewClusterClient(c.Conn("reader", c.Leader(again)))
			time.Sleep(10 * time.Second)
			began := time.Now()
			c.Restart(again)
			for ready := false; !ready; {
				time.Sleep(time.Millisecond)
				s, err := next.Status(clustertest.As(t.Context(), "ann"), &wirepb.StatusRequest{})
				ready = err == nil && !slices.ContainsFunc(s.Nodes, func(n *wirepb.NodeState) bool { return !n.Ready })
			}
			if time.Since(began) > soon {
				late++
			}
		}
		if late > rounds/2 { // a call that is being refused as the node comes up is followed by one more pause
			t.Errorf("in %d of %d rounds others saw it later than after %v", late, rounds, soon)
		}
	})
}
