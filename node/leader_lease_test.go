package node_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// twoOfThree starts a cluster with the default timeouts, and stops a follower. The lease then depends on the other one.
func twoOfThree(t *testing.T, o nodetest.Options) (c *nodetest.Cluster, leader, follower *nodetest.Member) {
	o.Configure = func(_ int, c *node.Config) { c.Timing = node.Timing{} }
	c = nodetest.Start(t, o)
	leader = c.WaitLeader()
	time.Sleep(5 * time.Second) // it has measured its links
	c.Crash((leader.Index + 1) % 3)
	return c, leader, c.Members[(leader.Index+2)%3]
}

func TestAFollowerThatWaitsForItsDiskKeepsItsLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, leader, follower := twoOfThree(t, nodetest.Options{})
		_, term := leader.Node.Leader()
		follower.Disk.Hold(true)
		written := make(chan error, 1)
		go func() {
			_, err := leader.Node.Propose(t.Context(), create("late"))
			written <- err
		}()
		time.Sleep(5 * time.Second)
		if _, err := leader.Node.FenceIndex(t.Context()); err != nil {
			t.Errorf("a read failed meanwhile: %v", err)
		}
		if len(written) > 0 {
			t.Error("the write ended before a majority had stored it")
		}
		follower.Disk.Hold(false)
		err := <-written
		if _, now := leader.Node.Leader(); err != nil || now != term {
			t.Errorf("the term went from %d to %d, and the write returned %v", term, now, err)
		}
	})
}

func TestAVoterIsNotDemotedWhileTheOtherWaitsForItsDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := c.WaitLeader()
		c.WaitSame()
		busy, well := c.Members[(leader.Index+1)%3], c.Members[(leader.Index+2)%3]
		busy.Disk.Hold(true)
		defer busy.Disk.Hold(false)
		mustPropose(t, leader.Node, create("before"))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := leader.Node.Demote(ctx, well.ID); err == nil || !strings.Contains(err.Error(), "no majority") {
			t.Errorf("the demotion should have been refused, and returned %v", err)
		}
		mustPropose(t, leader.Node, create("after"))
	})
}

// lossyTransport delays each single append as retransmissions would. Pipelines have other connections, and go on.
type lossyTransport struct {
	node.Transport
	losing *atomic.Bool
}

func (l lossyTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if l.losing.Load() {
		time.Sleep(3 * time.Second)
	}
	return l.Transport.AppendEntries(id, to, req, resp)
}

func TestALeaderOutlastsAStuckHeartbeatWhileItsProbesAreAnswered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var losing atomic.Bool
		c, leader, follower := twoOfThree(t, nodetest.Options{Hop: 10 * time.Millisecond,
			Wrap: func(_ int, tr node.Transport) node.Transport { return lossyTransport{tr, &losing} }})
		_, term := leader.Node.Leader()
		follower.Disk.Hold(true) // so that the entries are stuck too, as behind a large value
		go func() { _, _ = leader.Node.Propose(t.Context(), create("late")) }()
		losing.Store(true)
		time.Sleep(6 * time.Second)
		if _, now := leader.Node.Leader(); now != term || !leader.Node.IsLeader() {
			t.Errorf("the leader of term %d has stepped down, and the term is %d", term, now)
		}
		c.Isolate(follower.Index)
		if time.Sleep(3 * time.Second); leader.Node.IsLeader() {
			t.Error("the leader stays although nobody answers")
		}
		follower.Disk.Hold(false)
		losing.Store(false)
		time.Sleep(3 * time.Second)
	})
}
