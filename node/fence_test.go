package node_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// passes asks a node for a fence, again and again while there is time, as a read does. What is on
// its way to a stalled leader has arrived by then.
func passes(n *node.Node) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if _, err := n.FenceIndex(ctx); err == nil {
			return true
		}
	}
	return false
}

func verifies(n *node.Node) bool { return n.Library().VerifyLeader().Error() == nil }

// countStaleOverPipeline is countStale with answers of a replication pipeline, on the transport
// as it is: the answers to n0 are held, it sends an entry and is cut off, a newer leader
// acknowledges a write, and n0 is asked while what was held arrives.
func countStaleOverPipeline(t *testing.T, ask func(*node.Node) bool) (stale int) {
	for range verifyRuns {
		synctest.Test(t, func(t *testing.T) {
			c := nodetest.Start(t, nodetest.Options{Configure: func(i int, c *node.Config) {
				d := 300 * time.Millisecond
				if i == 0 { // it goes on believing that it leads, as a paused process does
					d = 2 * time.Second
				}
				c.Timing = node.Timing{Heartbeat: d, Election: d, Lease: d}
			}})
			old := c.Members[0]
			c.Eventually("n0 leads", func() bool {
				leader := c.Leader()
				if leader != nil && leader != old {
					ctx, cancel := context.WithTimeout(context.Background(), time.Second)
					defer cancel()
					leader.Node.StepDown(ctx, old.Name) // it may fail: the next look tries again
				}
				return leader == old
			})
			for i := range 10 { // enough for both pipelines to be in use
				mustPropose(t, old.Node, create("v"+string(rune('a'+i))))
			}
			answers := func(cut bool) {
				c.Cut(1, 0, cut)
				c.Cut(2, 0, cut)
			}
			answers(true)
			go propose(old.Node, create("held"), time.Second) // sent, and answered into the cut
			time.Sleep(5 * time.Millisecond)
			c.Isolate(0)
			mustPropose(t, c.WaitLeader(0).Node, create("newer"))
			time.AfterFunc(time.Millisecond, func() { answers(false) })
			if ask(old.Node) {
				stale++
			}
		})
	}
	return stale
}

func TestP2VerifyLeaderIsSatisfiedByLateAnswersOfAPipeline(t *testing.T) {
	t.Parallel()
	if n := countStaleOverPipeline(t, verifies); n < verifyRuns/3 {
		t.Errorf("stale in %d of %d runs, expected many", n, verifyRuns)
	}
}

func TestP2LateAnswersOfAPipelineDoNotPassTheFence(t *testing.T) {
	t.Parallel()
	if n := countStaleOverPipeline(t, passes); n != 0 {
		t.Errorf("stale in %d of %d runs", n, verifyRuns)
	}
}

// readAll reads once on every node and answers how long each took.
func readAll(t *testing.T, c *nodetest.Cluster) (took []time.Duration) {
	t.Helper()
	for _, m := range c.Members {
		began := time.Now()
		if _, err := m.Node.Read(context.Background(), node.Consistency{}); err != nil {
			t.Errorf("%s: %v", m.Name, err)
		}
		took = append(took, time.Since(began))
	}
	return took
}

func TestReadsWriteNothingAndDoNotWaitForAnythingWhereNothingIsWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Hop: time.Millisecond})
		leader := c.WaitLeader()
		c.WaitSame()
		time.Sleep(5 * time.Second) // the leader has done what it does once
		before := leader.Node.Library().LastIndex()
		for range 5 {
			for i, took := range readAll(t, c) {
				if took > 5*time.Millisecond { // to the leader and back, and its own round
					t.Errorf("a read at node %d took %v", i, took)
				}
			}
		}
		if after := leader.Node.Library().LastIndex(); after != before {
			t.Errorf("reads added %d entries to the log", after-before)
		}
	})
}

func TestWhileTheVotersChangeAReadWritesAnEmptyEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := c.WaitLeader()
		c.WaitSame()
		time.Sleep(5 * time.Second)
		before := leader.Node.Library().LastIndex()
		ends := leader.Node.ChangeBegins()
		readAll(t, c)
		if after := leader.Node.Library().LastIndex(); after != before+3 {
			t.Errorf("three reads added %d entries", after-before)
		}
		ends()
		before = leader.Node.Library().LastIndex()
		readAll(t, c)
		if after := leader.Node.Library().LastIndex(); after != before {
			t.Errorf("after the change reads added %d entries", after-before)
		}
		c.WaitSame()
	})
}

func TestReadsPassWhileNodesJoinAndLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := c.WaitLeader()
		ctx, stop := context.WithCancel(context.Background())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for ctx.Err() == nil {
				if _, err := leader.Node.Read(context.Background(), node.Consistency{}); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Millisecond)
			}
		}()
		joined := c.Join(false)
		c.Eventually("it votes", func() bool {
			for _, s := range leader.Node.Library().GetConfiguration().Configuration().Servers {
				if string(s.ID) == joined.ID {
					return s.Suffrage == raft.Voter
				}
			}
			return false
		})
		if err := leader.Node.Remove(context.Background(), joined.Name); err != nil {
			t.Error(err)
		}
		stop()
		<-ended
	})
}

func TestReadsThatArriveTogetherShareARound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := c.WaitLeader()
		c.WaitSame()
		before := leader.Node.Rounds()
		var wg sync.WaitGroup
		for i := range 300 {
			wg.Go(func() {
				if _, err := c.Members[i%3].Node.Read(context.Background(), node.Consistency{}); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if rounds := leader.Node.Rounds() - before; rounds == 0 || rounds > 10 {
			t.Errorf("300 reads took %d rounds", rounds)
		}
	})
}

func TestANodeAloneReadsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Nodes: 1})
		c.WaitLeader()
		if took := readAll(t, c); took[0] != 0 {
			t.Errorf("it took %v", took[0])
		}
	})
}

func TestWithoutAMajorityAReadEndsWithinItsBound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := c.WaitLeader()
		c.WaitSame()
		for _, m := range c.Members {
			c.Isolate(m.Index)
		}
		for _, m := range []*nodetest.Member{leader, c.Members[(leader.Index+1)%3]} {
			began := time.Now()
			if _, err := m.Node.Read(context.Background(), node.Consistency{Within: 4 * time.Second}); err == nil {
				t.Errorf("%s answers a read without a majority", m.Name)
			}
			if took := time.Since(began); took > 4100*time.Millisecond {
				t.Errorf("%s took %v to say so", m.Name, took)
			}
		}
	})
}
