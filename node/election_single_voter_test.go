package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/node"
	"raftboard/node/nodetest"
)

func TestTheOnlyVoterOfANewClusterLeadsWithoutATimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c := nodetest.Start(t, nodetest.Options{Nodes: 1})
		mustPropose(t, c.WaitLeader().Node, create("a"))
		if took := time.Since(began); took >= node.DefaultTiming().Heartbeat {
			t.Errorf("the first write was done after %v", took)
		}
	})
}

func TestAFounderOnACopyFromWhenItWasAloneFollowsTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Nodes: 1})
		founder := c.WaitLeader()
		mustPropose(t, founder.Node, create("a"))
		alone, err := founder.Disk.Copy()
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			m := c.Join(false)
			c.Eventually("it votes", func() bool { return strings.Contains(voters(founder.Node), m.ID) })
		}
		c.WaitSame()
		c.Crash(founder.Index)
		mustPropose(t, c.WaitLeader().Node, create("b"))
		time.Sleep(time.Minute)
		founder.Disk = alone
		c.Restart(founder.Index)
		n := founder.Node
		c.Eventually("it has caught up", func() bool {
			if n.IsLeader() {
				t.Fatal("it leads beside the cluster's leader")
			}
			return n.View().Board("b") != nil
		})
		c.WaitSame()
	})
}
