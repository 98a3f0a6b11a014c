//go:build long

package transport_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"raftboard/node/nodetest"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestALeaderThatIsOnlySlowOrPausedKeepsItsTerm(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	type scene struct {
		*clustertest.Cluster
		leader    int
		followers []int
		between   func(least, most time.Duration) time.Duration
	}
	pause := func(s scene, length time.Duration, nodes ...int) {
		for _, i := range nodes {
			s.Net.Hold(s.Members[i].Host)
		}
		time.Sleep(length)
		for _, i := range nodes {
			s.Net.Release(s.Members[i].Host, 30*ms, 0) // it speaks before it has read what arrived
		}
	}
	slowDisks := func(s scene, slow time.Duration, nodes ...int) {
		for _, i := range nodes {
			s.Members[i].Disk.Break(nodetest.Fault{Slow: slow})
		}
		time.Sleep(time.Second)
	}
	for name, test := range map[string]struct {
		options clustertest.Options
		fault   func(scene)
	}{
		"the leader's disk is slow": {fault: func(s scene) { slowDisks(s, s.between(400*ms, 2000*ms), s.leader) }},
		"a follower's disk is slow": {fault: func(s scene) { slowDisks(s, s.between(400*ms, 2000*ms), s.followers[0]) }},
		"every disk is slow":        {fault: func(s scene) { slowDisks(s, s.between(50*ms, 100*ms), 0, 1, 2) }},
		"the leader pauses":         {fault: func(s scene) { pause(s, s.between(50*ms, 110*ms), s.leader) }},
		"a follower pauses":         {fault: func(s scene) { pause(s, s.between(300*ms, 1200*ms), s.followers[0]) }},
		"two of five pause": {options: clustertest.Options{Nodes: 5},
			fault: func(s scene) { pause(s, s.between(300*ms, 1200*ms), s.followers[:2]...) }},
		"a follower does not hear the leader": {fault: func(s scene) {
			from, to := s.Members[s.leader].Host, s.Members[s.followers[0]].Host
			s.Net.SetCut(from, to, true)
			time.Sleep(s.between(300*ms, 1200*ms))
			s.Net.SetCut(from, to, false)
		}},
		"the nodes are far apart": {options: clustertest.Options{Hop: 50 * ms},
			fault: func(s scene) { pause(s, s.between(300*ms, 1200*ms), s.followers[0]) }},
		"longer timeouts allow a longer pause": {
			options: clustertest.Options{Configure: func(_ int, c *transport.Config) {
				c.Timing.Heartbeat, c.Timing.Election, c.Timing.Lease = 2000*ms, 2000*ms, 2000*ms
			}},
			fault: func(s scene) { pause(s, s.between(1550*ms, 1700*ms), s.leader) }},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				c := clustertest.Start(t, test.options)
				dice := rand.New(rand.NewPCG(1, 2))
				s := scene{Cluster: c, leader: c.Leader(), between: func(least, most time.Duration) time.Duration {
					return least + time.Duration(dice.Int64N(int64(most-least)))
				}}
				s.followers = others(c, s.leader)
				before, board := newestTerm(c), wirepb.NewBoardClient(c.Conn("writer", s.leader))
				ctx, stop := context.WithCancel(clustertest.As(t.Context(), "ann"))
				var writer sync.WaitGroup
				writer.Go(func() {
					for i := 0; ctx.Err() == nil; i++ {
						_, _ = board.Apply(ctx, &wirepb.ApplyRequest{Command: set("results/ann/k", fmt.Sprint(i))}) // it keeps the disks busy
						time.Sleep(100 * ms)
					}
				})
				for range 8 {
					test.fault(s)
					time.Sleep(s.between(300*ms, 600*ms))
				}
				stop()
				writer.Wait()
				if after := newestTerm(c); after != before || c.Leader() != s.leader {
					t.Errorf("node %d led in term %d, node %d leads in term %d", s.leader, before, c.Leader(), after)
				}
			})
		})
	}
}
