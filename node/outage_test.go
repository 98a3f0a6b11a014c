package node_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/node/nodetest"
	"raftboard/node/notready"
)

// startSlowly starts a cluster that takes 100 ms to apply an entry while slow is set, and creates ten boards in it.
func startSlowly(t *testing.T, slow *atomic.Bool) *nodetest.Cluster {
	c := nodetest.Start(t, nodetest.Options{Configure: func(_ int, cfg *node.Config) {
		cfg.SnapshotInterval = time.Hour
		cfg.Trace = func(fsm.TraceRecord) {
			if slow.Load() {
				time.Sleep(100 * time.Millisecond)
			}
		}
	}})
	leader := c.WaitLeader()
	for i := range 10 {
		mustPropose(t, leader.Node, create(fmt.Sprint("b", i)))
	}
	c.WaitSame()
	return c
}

func TestFewEntriesThatWereMuchWorkGetASnapshotInTheNextLull(t *testing.T) {
	t.Parallel()
	for _, heavy := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var slow atomic.Bool
			slow.Store(heavy)
			c := startSlowly(t, &slow)
			slow.Store(false)
			time.Sleep(3 * time.Second)
			for _, m := range c.Members {
				if index := m.Node.Status().SnapshotIndex; index >= 10 != heavy {
					t.Errorf("with heavy entries %v, the snapshot is of entry %d", heavy, index)
				}
			}
		})
	}
}

func TestARestartedNodeSaysThatItLacksAMajorityAndThenThatItReplays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		c := startSlowly(t, &slow)
		for i := range c.Members {
			c.Crash(i)
		}
		slow.Store(true)
		c.Restart(0)
		n := c.Members[0].Node
		says := func(field string) bool {
			outage := n.Outage()
			return outage != nil && outage.Result().Field == field
		}
		time.Sleep(4 * time.Second)
		if !says(boardpb.FieldMajority) || n.Unapplied() < 10 {
			t.Errorf("alone it says %v, with %d unapplied entries", n.Outage(), n.Unapplied())
		}
		c.Restart(1)
		c.Eventually("it replays", func() bool { return says(boardpb.FieldReplay) && notready.KindOf(n.Ready()) == notready.Replaying })
		slow.Store(false)
		c.Eventually("it is ready", func() bool { return n.Ready() == nil && n.Outage() == nil && n.Unapplied() == 0 })
	})
}
