package node_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/node"
	"raftboard/node/nodetest"
)

func TestUnreadableSnapshotsDoNotPushOutTheLastReadableOne(t *testing.T) {
	t.Parallel()
	for name, restarts := range map[string]bool{"in one run": false, "with a restart after each": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var spoils atomic.Bool
				disk := nodetest.NewDisk()
				c := nodetest.Start(t, nodetest.Options{Nodes: 1,
					Configure: func(_ int, cfg *node.Config) { cfg.SnapshotThreshold, cfg.TrailingLogs = 1, 1 },
					Stores: func(int) node.Stores {
						s := disk.Stores()
						s.Snapshots = spoilingSnapshots{s.Snapshots, &spoils}
						return s
					}})
				mustPropose(t, c.WaitLeader().Node, create("kept"))
				for round := range 12 {
					spoils.Store(round >= 4)
					n := c.WaitLeader().Node
					for i := range 4 {
						mustPropose(t, n, create(fmt.Sprintf("b%d-%d", round, i)))
					}
					time.Sleep(time.Minute)
					if restarts {
						mustRestartWhole(t, c)
					}
				}
				mustRestartWhole(t, c)
			})
		})
	}
}
