//go:build medium || long

package transport_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/tls"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func backupsEvery(every time.Duration, dir string) func(int, *transport.Config) {
	return func(_ int, cfg *transport.Config) { cfg.Backups = transport.Backups{Every: every, Keep: 2, Dir: dir} }
}

func localStatus(t *testing.T, c *clustertest.Cluster, i int) *wirepb.StatusResponse {
	t.Helper()
	status, err := wirepb.NewClusterClient(c.Conn("client", i)).Status(clustertest.As(t.Context(), "op"), &wirepb.StatusRequest{Local: true})
	noError(t, err)
	return status
}

// newestRev is the rev of the default board in a node's newest scheduled backup.
func newestRev(t *testing.T, c *clustertest.Cluster, i int) (rev uint64) {
	t.Helper()
	state := localStatus(t, c, i).Nodes[0].Backups
	file, err := os.Open(filepath.Join(state.Directory, state.NewestFile))
	noError(t, err)
	_, err = fsm.ReadSnapshot(file, func(r *boardpb.SnapshotRecord) error {
		rev = max(rev, r.GetHead().GetRev())
		return nil
	})
	noError(t, err)
	noError(t, file.Close())
	return rev
}

func warnsOfBackups(status *wirepb.StatusResponse) bool {
	return slices.ContainsFunc(status.Warnings, func(w string) bool { return strings.Contains(w, "scheduled backup") })
}

func TestAScheduledBackupHoldsEveryAcknowledgedWriteOrFails(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const every = 30 * time.Second
		shared := t.TempDir()
		c := clustertest.Start(t, clustertest.Options{Configure: backupsEvery(every, shared)})
		cutOff := c.Leader()
		before := as(t, c, "w", cutOff).ok(add("facts/a", "1")).Rev
		time.Sleep(every + time.Second)
		c.Isolate(cutOff)
		leader := c.Leader(cutOff)
		after := as(t, c, "w", leader).ok(add("facts/a", "2")).Rev
		time.Sleep(every + 10*time.Second)

		if lone, others := newestRev(t, c, cutOff), newestRev(t, c, leader); lone != before || others != after {
			t.Errorf("the lone node's backup is at rev %d and the leader's at %d, want %d and %d", lone, others, before, after)
		}
		local, metrics := localStatus(t, c, cutOff), samples(c, cutOff)
		if state := local.Nodes[0].Backups; !strings.Contains(state.Failure, "majority") || metrics["backup_failures_total"] == 0 ||
			metrics["backup_newest_timestamp_seconds"] != float64(state.NewestWallMs/1000) || metrics["backup_interval_seconds"] != every.Seconds() ||
			time.Since(time.UnixMilli(state.NewestWallMs)) < every {
			t.Errorf("the lone node reports %v and %v", state, metrics)
		}
		if !warnsOfBackups(clusterStatus(t, c, cutOff)) || warnsOfBackups(local) {
			t.Errorf("the cluster's status must warn, and not the node's: %q, %q", clusterStatus(t, c, cutOff).Warnings, local.Warnings)
		}

		c.Rejoin(cutOff)
		c.WaitReady()
		time.Sleep(10 * time.Second)
		if rev, status := newestRev(t, c, cutOff), clusterStatus(t, c, leader); rev != after || warnsOfBackups(status) {
			t.Errorf("after the outage the backup is at rev %d, want %d; the warnings are %q", rev, after, status.Warnings)
		}
		if files, err := filepath.Glob(filepath.Join(shared, "raftboard-*")); len(files) != 6 {
			t.Errorf("three nodes keep %v (%v), want two files each", files, err)
		}

		// A node that starts before the others does not warn, although its backup is overdue.
		c.Kill(0, 1, 2)
		time.Sleep(24 * time.Hour)
		c.Restart(0)
		time.Sleep(every)
		if status := clusterStatus(t, c, 0); warnsOfBackups(status) || newestRev(t, c, 0) != after {
			t.Errorf("a node that has just started reports %v", status)
		}
	})
}

func TestAFreshNodeAcceptsAFolderOfBackupsAndLeavesThemAlone(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1, Later: true, Configure: backupsEvery(time.Second, "")})
		dir := filepath.Join(c.Members[0].Dir, "backups")
		noError(t, os.Mkdir(dir, 0o700))
		noError(t, os.WriteFile(filepath.Join(dir, "raftboard-19991231T000000Z-n1-00000000.snap"), nil, 0o600))
		c.Restart(0)
		c.WaitReady()
		time.Sleep(5 * time.Second)
		c.Kill(0)
		if files, err := os.ReadDir(dir); len(files) != 3 || !strings.HasSuffix(files[0].Name(), "-00000000.snap") {
			t.Errorf("the folder holds %v (%v), want the lost cluster's file and two new ones", files, err)
		}
	})
}

func TestANodeWithoutAScheduleReportsNoBackups(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Nodes: 1})
		_, measured := samples(c, 0)["backup_interval_seconds"]
		_, err := os.Stat(filepath.Join(c.Members[0].Dir, "backups"))
		if state := localStatus(t, c, 0).Nodes[0].Backups; state != nil || measured || err == nil {
			t.Errorf("it reports %v; has a metric: %v; has a folder: %v", state, measured, err == nil)
		}
	})
}

func TestNoScheduledBackupHoldsAPrivateKey(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		shared := t.TempDir()
		e := foundEnrolled(t, 2, func(cfg *transport.Config) { backupsEvery(time.Second, shared)(0, cfg) })
		time.Sleep(3 * time.Second)
		e.Kill(0, 1)
		files, err := filepath.Glob(filepath.Join(shared, "raftboard-*"))
		if len(files) != 4 {
			t.Fatalf("two nodes keep %v (%v), want two files each", files, err)
		}
		for _, name := range []string{"ca", "node"} {
			pair, err := tls.LoadX509KeyPair(e.file(1, name+".crt"), e.file(1, name+".key"))
			noError(t, err)
			raw, err := pair.PrivateKey.(*ecdsa.PrivateKey).Bytes() // every binary encoding holds these
			noError(t, err)
			for _, file := range files {
				content, err := os.ReadFile(file)
				noError(t, err)
				if bytes.Contains(content, raw) || bytes.Contains(content, bytes.Split(e.read(1, name+".key"), []byte("\n"))[2]) {
					t.Errorf("%s holds %s.key", file, name)
				}
			}
		}
	})
}
