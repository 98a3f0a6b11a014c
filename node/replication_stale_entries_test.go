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
	t.Parallel()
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

// After a power loss the commit mark is old, so the leader goes back and sends entries that the node has already.
func TestP39AFollowerCommitsOnlyWhatItsLeaderHasShownIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		old := c.WaitLeader()
		time.Sleep(3 * time.Second) // the founders' records
		synced, err := old.Disk.Stores().Mark.Load()
		if err != nil {
			t.Fatal(err)
		}
		for i := range 30 {
			mustPropose(t, old.Node, create(fmt.Sprintf("before%d", i)))
		}
		c.Isolate(old.Index)
		for range 3 {
			old.Node.Library().Apply([]byte("never commits"), time.Second)
		}
		synctest.Wait()
		c.Crash(old.Index)
		if err := old.Disk.Stores().Mark.Save(synced); err != nil {
			t.Fatal(err)
		}
		next := c.WaitLeader(old.Index)
		for i := range 10 {
			mustPropose(t, next.Node, create(fmt.Sprintf("after%d", i)))
		}
		c.Heal()
		c.Restart(old.Index)
		time.Sleep(time.Minute)
		if err := old.Died(); err != nil {
			t.Fatalf("the old leader stopped: %v", err)
		}
		c.WaitSame()
	})
}
