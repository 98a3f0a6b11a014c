package transport_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"raftboard/client"
	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// diskCluster has three nodes. The first one keeps its Raft state in real files.
type diskCluster struct {
	*clustertest.Cluster
	t *testing.T
}

func startDiskCluster(t *testing.T, store string) diskCluster {
	return diskCluster{clustertest.Start(t, clustertest.Options{Nodes: 3, Configure: func(i int, cfg *transport.Config) {
		if i == 0 {
			cfg.OpenStores, cfg.LogStore = node.OpenStores, store
		}
	}}), t}
}

func (c diskCluster) check(errs ...error) {
	c.t.Helper()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatal(err)
	}
}

// write appends to one key, expects a version, and waits until the first node has it.
func (c diskCluster) write(version uint64) {
	c.t.Helper()
	answer, err := wirepb.NewBoardClient(c.Conn("client", c.Leader())).Apply(clustertest.As(c.t.Context(), "w"), &wirepb.ApplyRequest{
		Command: &boardpb.Command{Board: "default", Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: "facts/a", Value: []byte("1")}}}})
	if err != nil || answer.Result.Version != version {
		c.t.Fatalf("want version %d, got %v, %v", version, answer, err)
	}
	c.Eventually("the first node has the write", func() bool { return c.Running(0).Node().View().Board("default").Rev() >= answer.Result.Rev })
}

func (c diskCluster) save() error {
	file, _, _, err := c.Running(0).Node().Snapshot(c.t.Context())
	if err != nil {
		return err
	}
	_, err = fsm.VerifySnapshot(file)
	return errors.Join(err, file.Close())
}

func (c diskCluster) wantError(err error, text string) {
	c.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		c.t.Fatalf("want an error with %q, got %v", text, err)
	}
}

func TestARecoveredClusterStopsTheOldNodesAndGrowsAgain(t *testing.T) {
	t.Parallel()
	for _, store := range []string{node.WALLog, node.BoltLog} {
		synctest.Test(t, func(t *testing.T) {
			c := startDiskCluster(t, store)
			c.write(1)
			c.check(c.save())
			c.write(2)
			c.Kill(0)
			survivor, err := node.OpenSurvivor(c.Member(0).Dir)
			c.check(err)
			_, _, err = survivor.Recover()
			c.check(err, survivor.Close())

			c.Leader() // the nodes that were taken for lost still have a majority
			c.Restart(0)
			for i := 1; i <= 2; i++ {
				c.wantError(c.Died(i), "replaced by a recovery")
				c.wantError(c.TryRestart(i), "replaced by a recovery")
				c.Wipe(i)
			}
			c.Restart(1)
			c.Restart(2)
			for i := range 3 { // the leader counts a voter before that voter has the entry which promotes it
				c.Eventually("the node knows three voters", func() bool {
					n := c.Running(i).Node()
					return n != nil && len(n.Status().Voters) == 3
				})
			}
			c.Kill(0)
			c.Leader()
			c.Restart(0)
			c.write(3)
		})
	}
}

func TestARestartedNodeSavesItsStoredSnapshotUnlessThatIsOutdated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := diskCluster{clustertest.Start(t, clustertest.Options{Nodes: 3}), t}
		c.write(1)
		c.Kill(1, 2) // so that no entry follows the snapshot
		c.check(c.save())
		c.Kill(0)
		c.Restart(0)
		c.check(c.save())

		c.Restart(1)
		c.write(2)
		c.Kill(0, 1)
		c.Restart(0)
		c.wantError(c.save(), "has not applied its log")
	})
}

func TestANodeRefusesASnapshotThatWouldFillItsDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := diskCluster{clustertest.Start(t, clustertest.Options{Nodes: 1, Later: true, Configure: func(_ int, cfg *transport.Config) {
			open := cfg.OpenStores
			cfg.OpenStores = func(d *node.Dir, logger hclog.Logger) (node.Stores, error) {
				stores, err := open(d, logger)
				stores.Free = func() (uint64, error) { return 4096, nil }
				return stores, err
			}
		}}), t}
		c.Restart(0)
		c.Eventually("the node notices", func() bool {
			err := c.Running(0).Ready()
			return err != nil && strings.Contains(err.Error(), "MiB are free")
		})
		c.wantError(c.save(), "may not fit")
	})
}

func TestStatusWarnsOfAStartFromAnOlderSnapshot(t *testing.T) {
	t.Parallel()
	for _, damaged := range []string{"state.bin", "meta.json"} {
		synctest.Test(t, func(t *testing.T) {
			c := startDiskCluster(t, node.BoltLog)
			snapshots := func() []string {
				files, err := filepath.Glob(filepath.Join(c.Member(0).Dir, "raft/snapshots/*", damaged))
				c.check(err)
				return files
			}
			warnings := func() string {
				answer, err := wirepb.NewClusterClient(c.Conn("client", 1)).Status(clustertest.As(t.Context(), "op"), &wirepb.StatusRequest{})
				c.check(err)
				return strings.Join(answer.Warnings, "\n")
			}
			c.write(1)
			c.check(c.save())
			older := snapshots()[0]
			c.write(2)
			c.check(c.save(), c.Stop(0))
			for _, file := range snapshots() {
				if file != older {
					c.check(os.Truncate(file, 30))
				}
			}
			c.Restart(0)
			c.Eventually("status warns", func() bool { return strings.Contains(warnings(), node.SkippedSnapshotNote) })
			c.write(3)
			c.check(c.save())
			if left := warnings(); strings.Contains(left, node.SkippedSnapshotNote) {
				t.Errorf("after a new snapshot: %s", left)
			}
		})
	}
}

func TestAReadErrorDoesNotMakeABoardFileLookDamaged(t *testing.T) {
	_, err := client.ReadExport(io.MultiReader(strings.NewReader(`{"export":`), iotest.ErrReader(syscall.EIO)), nil)
	if !errors.Is(err, syscall.EIO) || errors.Is(err, client.ErrExportDamaged) {
		t.Fatal(err)
	}
}
