package node_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/node"
	"raftboard/node/nodetest"
)

func TestALeaderNeverSendsTheEntriesThatAnInstalledSnapshotReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Configure: func(i int, cfg *node.Config) {
			if i > 0 {
				cfg.TrailingLogs = 1
			}
		}})
		old := c.Members[0]
		lead := func() {
			c.Eventually("the first node leads", func() bool {
				leader := c.WaitLeader()
				return leader == old || leader.Node.StepDown(context.Background(), old.ID) == nil && c.WaitLeader() == old
			})
		}
		lead()
		c.WaitSame()
		c.Isolate(old.Index)
		for range 20 {
			old.Node.Library().Apply([]byte("never commits"), time.Second)
		}
		next := c.WaitLeader(old.Index)
		for i := range 40 {
			mustPropose(t, next.Node, create(fmt.Sprintf("b%d", i)))
		}
		snapshot(t, next.Node)
		time.Sleep(time.Minute) // an append that waits for the old leader would cut its tail off
		c.Heal()
		c.WaitSame()
		if old.Node.Status().SnapshotIndex == 0 {
			t.Fatal("the old leader has installed no snapshot")
		}
		lead()
		joined := c.Join(true)
		c.WaitSame()
		if err := joined.Died(); err != nil {
			t.Fatalf("the new node stopped: %v", err)
		}
	})
}
