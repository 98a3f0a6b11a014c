//go:build deploy

package fulldisk

import (
	"strings"
	"testing"
	"time"

	wirepb "raftboard/transport/pb"
)

func isShort(n *wirepb.NodeState) bool { return strings.Contains(n.Note, "no writes are taken") }

func hasReserve(v volume) bool { return v.bytes("reserve") >= reserveBytes }

func TestThreeNodesWithFullVolumesRestartPurgeAndTakeWritesAgain(t *testing.T) {
	c := start(t)
	for range 2 {
		c.post("old", 14)
		c.post("kept", 1)
		c.snapshotAll()
	}
	c.awaitVolumes("space is set aside", hasReserve)
	for _, v := range c.volumes {
		v.fill()
	}
	c.awaitVolumes("the older snapshots go", func(v volume) bool { return v.snapshots() == 1 })

	c.restartAll(volume.fill)
	for i, n := range c.Nodes {
		c.awaitNodes("all nodes run", func(n *wirepb.NodeState) bool { return n.StateBytes > 0 })
		c.wantEveryValue(n)
		c.volumes[i].fill() // the other program takes what the start has freed, too
	}
	c.awaitNodes("all nodes refuse writes, and still tell a volume", func(n *wirepb.NodeState) bool { return isShort(n) && n.VolumeBytes > 0 })
	if out, err := c.run("post", "claims/new", "1", "--timeout", "3s"); err == nil || !strings.Contains(out, "purges and deletes still work") {
		t.Fatalf("a post on full volumes: %v\n%s", err, out)
	}

	c.awaitNodes("no node has had to send a snapshot", func(n *wirepb.NodeState) bool { return n.SnapshotsSent == 0 })
	c.purge("old")
	c.awaitNodes("all nodes take writes", (*wirepb.NodeState).GetReady)
	c.awaitVolumes("the purged items leave all files", func(v volume) bool { return v.bytes("snapshots")+v.bytes("values") < 12<<20 })
	c.post("new", 2)
	c.restartAll(func(volume) {})
	c.awaitNodes("all nodes are back", (*wirepb.NodeState).GetReady)
	for _, n := range c.Nodes {
		c.wantEveryValue(n)
	}
}

func TestANodeWithoutRoomForAValueStopsAndLosesNothing(t *testing.T) {
	c := start(t)
	c.post("before", 1)
	full, v := c.follower()
	wantStop := func() {
		t.Helper()
		defer time.AfterFunc(patience, full.Kill).Stop()
		err, said := full.Wait(), full.LastWords()
		if err == nil || !strings.Contains(said, "the volume is full: the file of large values") {
			t.Fatalf("the node ended with %v", err)
		}
	}
	v.fill()
	c.post("after", 4) // the log has its blocks already
	wantStop()
	check(t, c.Restart(full))
	wantStop() // it does not keep them in memory instead

	v.removeJunk()
	check(t, c.Restart(full))
	check(t, c.AwaitBack(t.Context(), full))
	for _, n := range c.Nodes {
		c.wantEveryValue(n)
	}
}

func TestAValueThatFindsTheVolumeFullUsesTheSpaceThatWasSetAside(t *testing.T) {
	c := start(t)
	c.post("before", 22)
	c.snapshotAll()
	c.awaitVolumes("space is set aside", hasReserve)
	full, v := c.follower()
	v.fill()
	c.await("the node has freed all that it can", func() bool { return v.snapshots() == 1 && v.bytes("wal") < 33<<20 })
	v.fill()
	c.post("after", 4)
	c.wantEveryValue(full)
	if !full.Alive() || hasReserve(v) {
		t.Fatalf("the node runs: %v; its reserve has %d bytes", full.Alive(), v.bytes("reserve"))
	}
}

func TestOwnDataLeavesTheVolumeAsItIsAndAPurgeFreesItOnAnIdleCluster(t *testing.T) {
	c := start(t, "--backup-every", "2s", "--backup-keep", "2")
	empty := c.Status(t.Context()).GetNodes()[0].GetVolumeBytes()
	c.post("old", 24)
	c.snapshotAll()
	c.awaitNodes("data and backups count as the node's own", func(n *wirepb.NodeState) bool {
		isSame := max(n.VolumeBytes, empty)-min(n.VolumeBytes, empty) < 4<<20
		return isSame && n.VolumeCopies == 14 && n.Backups.NewestBytes > 20<<20
	})
	if disk := c.Status(t.Context()).GetDisk(); disk.GetSmallestNodeBytes() < volumeBytes*3/4 || disk.GetCopies() != 14 {
		t.Errorf("the disk budget is %v", disk)
	}
	c.purge("old")
	c.awaitVolumes("only two segments of the log stay", func(v volume) bool {
		return v.bytes("snapshots")+v.bytes("values")+v.bytes("wal") < 36<<20
	})
}
