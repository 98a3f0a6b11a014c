//go:build medium || long

package node_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// beforeOffer calls a function just before a node is told to stand for election.
type beforeOffer struct {
	node.Transport
	do func(raft.ServerID)
}

func (b beforeOffer) TimeoutNow(id raft.ServerID, to raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	b.do(id)
	return b.Transport.TimeoutNow(id, to, req, resp)
}

func TestTheNextVoterIsAskedWhenTheSuccessorHangsDuringTheOffer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c *nodetest.Cluster
		var offers atomic.Int32
		c = nodetest.Start(t, nodetest.Options{Wrap: func(_ int, tr node.Transport) node.Transport {
			return beforeOffer{tr, func(id raft.ServerID) {
				for _, m := range c.Members {
					if m.ID == string(id) && offers.Add(1) == 1 {
						c.Isolate(m.Index)
					}
				}
			}}
		}})
		old, began := withRecords(c), time.Now()
		if err := old.Node.StepDown(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		mustPropose(t, c.WaitLeader(old.Index).Node, create("after"))
		if took := time.Since(began); offers.Load() != 2 || took > 2*node.DefaultTiming().Election {
			t.Errorf("the handover took %d offers and %v", offers.Load(), took)
		}
	})
}

func TestWritesGoOnWhileAStepDownWaitsForAHungNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := withRecords(c)
		hung := c.Members[(leader.Index+1)%3]
		c.Isolate(hung.Index)
		answer := make(chan error, 1)
		go func() { answer <- leader.Node.StepDown(t.Context(), hung.Name) }()
		for i := range 30 {
			time.Sleep(100 * time.Millisecond)
			mustPropose(t, leader.Node, create(fmt.Sprint("b", i)))
		}
		wantRefusal(t, <-answer, "cannot lead", "raftboard status")
	})
}

func TestALeaderShortOfSpaceHandsOverWheneverAVoterWithSpaceIsUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var free [3]atomic.Uint64
		c := nodetest.Start(t, roomy(&free))
		old := withRecords(c)
		full, spacious := c.Members[(old.Index+1)%3], c.Members[(old.Index+2)%3]
		c.Crash(spacious.Index)
		free[full.Index].Store(1)
		c.Eventually("the follower is not ready", func() bool { return full.Node.Ready() != nil })
		free[old.Index].Store(1)
		time.Sleep(10 * time.Second)
		if !old.Node.IsLeader() {
			t.Fatal("the leadership went to a node without space")
		}
		c.Restart(spacious.Index)
		c.Eventually("the node with space leads", spacious.Node.IsLeader)
		if err := spacious.Node.StepDown(t.Context(), old.Name); err != nil {
			t.Fatal(err)
		}
		c.Eventually("the node with space leads again", spacious.Node.IsLeader)
		mustPropose(t, spacious.Node, create("after"))
	})
}

func TestAVoterThatHasJustDiedDoesNotCountTowardsTheRemainingMajority(t *testing.T) {
	t.Parallel()
	for _, change := range []func(*node.Node, context.Context, string) error{(*node.Node).Remove, (*node.Node).Demote} {
		synctest.Test(t, func(t *testing.T) {
			c := nodetest.Start(t, nodetest.Options{})
			leader := withRecords(c)
			c.Isolate((leader.Index + 1) % 3)
			wantRefusal(t, change(leader.Node, t.Context(), c.Members[(leader.Index+2)%3].Name), "no majority", "raftboard status")
			mustPropose(t, leader.Node, create("after"))
		})
	}
}
