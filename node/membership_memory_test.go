package node_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/node/nodetest"
)

// startWithVolumes starts nodes that all tell the same volume.
func startWithVolumes(t *testing.T, gibibytes *atomic.Uint64) *nodetest.Cluster {
	return nodetest.Start(t, nodetest.Options{Configure: func(_ int, cfg *node.Config) {
		cfg.CapacityOf = func(context.Context, string) (*boardpb.Node, error) {
			return &boardpb.Node{MemoryBytes: 1 << 30, VolumeBytes: gibibytes.Load() << 30, VolumeCopies: 10}, nil
		}
	}})
}

func wantVolumes(t *testing.T, n *node.Node, gibibytes uint64) {
	t.Helper()
	records := n.View().Cluster().Nodes
	for _, rec := range records {
		if rec.VolumeBytes != gibibytes<<30 || rec.MemoryBytes == 0 {
			t.Fatalf("the record is %v, want its memory and a volume of %d GiB", rec, gibibytes)
		}
	}
	if len(records) != 3 {
		t.Fatalf("the records are %v", records)
	}
}

func TestTheRecordOfAVolumeFollowsOnlyLastingChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var volume atomic.Uint64
		volume.Store(100)
		c := startWithVolumes(t, &volume)
		leader := c.WaitLeader()
		time.Sleep(200 * time.Millisecond)
		wantVolumes(t, leader.Node, 100)
		for _, step := range []struct{ told, seconds, recorded uint64 }{
			{97, 45, 100}, {60, 15, 100}, {140, 15, 100}, {60, 15, 100}, {60, 30, 60}, {200, 45, 200}, {0, 12, 0}, {50, 12, 50},
		} {
			volume.Store(step.told)
			time.Sleep(time.Duration(step.seconds) * time.Second)
			wantVolumes(t, leader.Node, step.recorded)
		}
		other := c.Members[(leader.Index+1)%3].Node.Self()
		other.Version = "another"
		for _, write := range []func() error{
			func() error { return leader.Node.UpdateNode(t.Context(), other) },
			func() error { return leader.Node.AddNode(t.Context(), other, false) },
			func() error { return leader.Node.Demote(t.Context(), other.Id) },
			func() error { return leader.Node.Promote(t.Context(), other.Id) },
		} {
			if err := write(); err != nil {
				t.Fatal(err)
			}
			wantVolumes(t, leader.Node, 50)
		}
	})
}

func TestANodeThatIsToldOnlyTheMemoryRecordsNoVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Configure: func(_ int, cfg *node.Config) {
			cfg.MemoryOf = func(context.Context, string) (uint64, error) { return 1 << 30, nil }
		}})
		leader := c.WaitLeader().Node
		time.Sleep(time.Second)
		wantVolumes(t, leader, 0)
		if bytes, _ := leader.Volume(); bytes != 0 {
			t.Errorf("stores in memory tell a volume of %d bytes", bytes)
		}
	})
}
