package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/node"
	"raftboard/node/nodetest"
)

const secret = "nobodymayknow"

func set(board, key, text string) *boardpb.Command {
	return &boardpb.Command{Board: board, Actor: operator,
		Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: key, Value: fmt.Appendf(nil, "%q", text), Overwrite: true}}}
}

// scrubbable waits for a leader of a cluster that knows the command scrub.
func scrubbable(c *nodetest.Cluster) *nodetest.Member {
	c.Eventually("the newest level", func() bool { return c.WaitLeader().Node.View().Cluster().GetLevel() == fsm.MaxLevel })
	return c.WaitLeader()
}

// writeSecret leaves the secret in the log and in a snapshot of each running node.
func writeSecret(t *testing.T, c *nodetest.Cluster) {
	t.Helper()
	leader := c.WaitLeader().Node
	board := create("private")
	board.IdempotencyKey = "" // a test may create it again
	mustPropose(t, leader, board)
	mustPropose(t, leader, set("private", "results/op/a", secret))
	c.WaitSame()
	for _, m := range c.Members {
		if m.Node != nil {
			snapshot(t, m.Node)
		}
	}
}

// deleteSecret ends with a refused write, which leaves the secret in the newest entry of the log.
func deleteSecret(t *testing.T, leader *node.Node) {
	t.Helper()
	mustPropose(t, leader, &boardpb.Command{Actor: operator, Op: &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "private"}}})
	if r, err := propose(leader, set("private", "results/op/late", secret), time.Second); err != nil || r.Code == boardpb.Code_CODE_UNSPECIFIED {
		t.Fatalf("a write to a deleted board: %v, %v", r, err)
	}
}

func askForScrub(t *testing.T, leader *node.Node) (point uint64) {
	t.Helper()
	return mustPropose(t, leader, &boardpb.Command{Actor: operator, Op: &boardpb.Command_Scrub{Scrub: &boardpb.Scrub{}}}).Version
}

func awaitScrub(t *testing.T, c *nodetest.Cluster, point uint64) {
	t.Helper()
	for _, m := range c.Members {
		for began := time.Now(); m.Node != nil && m.Node.ScrubState().Index < point; time.Sleep(20 * time.Millisecond) {
			if time.Since(began) > 2*time.Minute || m.Died() != nil {
				t.Fatalf("%s does not scrub to %d: %+v; it stopped with %v", m.Name, point, m.Node.ScrubState(), m.Died())
			}
		}
	}
}

func filesWithSecret(t *testing.T, dir string) (files []string) {
	t.Helper()
	synctest.Wait()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(secret)) {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func plantSecret(t *testing.T, dir string, paths ...string) {
	t.Helper()
	for _, path := range paths {
		path = filepath.Join(dir, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(secret), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func dirsWithLog(t *testing.T, nodes int, kind string) *onDisk {
	disks := &onDisk{t: t}
	for i := range nodes {
		dir, err := node.OpenDir(t.TempDir(), node.Want{NodeName: fmt.Sprintf("n%d", i), LogStore: kind})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = dir.Close() })
		disks.dirs = append(disks.dirs, dir)
	}
	return disks
}

func TestAScrubLeavesNoByteInAnyDataDirectory(t *testing.T) {
	t.Parallel()
	for kind, otherLog := range map[string]string{node.WALLog: "raft/log.db", node.BoltLog: "raft/wal/0000000000000001.wal"} {
		disks := dirsWithLog(t, 3, kind)
		synctest.Test(t, func(t *testing.T) {
			disks.t = t
			c := nodetest.Start(t, nodetest.Options{Stores: disks.stores})
			leader := scrubbable(c)
			_, term := leader.Node.Leader()
			absent := (leader.Index + 1) % 3
			mustPropose(t, leader.Node, set("default", "results/op/stays", "public"))
			writeSecret(t, c)
			c.Crash(absent)
			deleteSecret(t, leader.Node)
			for _, dir := range disks.dirs {
				if files := filesWithSecret(t, dir.Path()); len(files) < 2 {
					t.Fatalf("%s: before the scrub, the search finds only %v", kind, files)
				}
				plantSecret(t, dir.Path(), otherLog, "raft/log.db.tmp", "raft/snapshots/1-2-3.tmp/state.bin", "raft/snapshots/9-999-3/state.bin",
					"recovery.tmp/raft/log.db", "before-recovery-20000101T000000.000Z/raft/log.db")
			}
			point := askForScrub(t, leader.Node)
			awaitScrub(t, c, point)
			c.Restart(absent)
			awaitScrub(t, c, point)
			for _, dir := range disks.dirs {
				if files := filesWithSecret(t, dir.Path()); len(files) > 0 {
					t.Errorf("%s: the secret is still in %v", kind, files)
				}
			}
			if _, now := leader.Node.Leader(); now != term {
				t.Errorf("%s: the term rose from %d to %d", kind, term, now)
			}
			for i, dir := range disks.dirs {
				c.Crash(i)
				spoilNewest(t, filepath.Join(dir.Path(), "raft", "snapshots")) // P21: there is a second one
			}
			for i, m := range c.Members {
				c.Restart(i)
				if m.Node.ScrubState().Index < point || m.Node.ScrubState().At.IsZero() {
					t.Errorf("%s: after a restart %s says %+v", kind, m.Name, m.Node.ScrubState())
				}
			}
			mustPropose(t, c.WaitLeader().Node, create("after"))
			c.WaitSame()
			if c.WaitLeader().Node.View().Board("default").EntryAt("results/op/stays", 1) == nil {
				t.Errorf("%s: another record is gone", kind)
			}
		})
	}
}

func TestScrubsBeginSoonAndCoalesce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := scrubbable(c).Node
		var point uint64
		for i := range 100 {
			point = askForScrub(t, leader)
			time.Sleep(600 * time.Millisecond)
			if i == 5 && leader.ScrubState().Count != 1 {
				t.Errorf("after 3.6 s: %+v", leader.ScrubState())
			}
		}
		awaitScrub(t, c, point)
		time.Sleep(time.Minute)
		for _, m := range c.Members {
			if s := m.Node.Status(); s.Scrub.Count > 3 || s.SnapshotsSent > 0 {
				t.Errorf("%s has scrubbed %d times, and sent %d snapshots", m.Name, s.Scrub.Count, s.SnapshotsSent)
			}
		}
	})
}

func TestAScrubbedClusterRestartsWithoutSendingSnapshots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var wraps linkFaults
		c := nodetest.Start(t, nodetest.Options{Wrap: wraps.wrap})
		leader := scrubbable(c)
		time.Sleep(10 * time.Second) // a single tick then follows the next command at once, and is in the scrub's snapshot
		awaitScrub(t, c, askForScrub(t, leader.Node))
		for _, i := range []int{(leader.Index + 1) % 3, (leader.Index + 2) % 3, leader.Index} {
			c.Crash(i)
			time.Sleep(3 * time.Second)
			c.Restart(i)
			c.Eventually("it is ready", func() bool { return c.Members[i].Node.Ready() == nil })
			time.Sleep(time.Second)
		}
		if sent := wraps.snapshots.Load(); sent > 0 {
			t.Errorf("%d snapshots were sent", sent)
		}
	})
}

func TestAScrubThatFailsSaysWhyAndIsTriedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isFull, stepFails atomic.Bool
		var stepIndex atomic.Uint64
		disk := nodetest.NewDisk()
		step := func(_ context.Context, index uint64) error {
			stepIndex.Store(index)
			if stepFails.Load() {
				return errors.New("the step fails")
			}
			return nil
		}
		c := nodetest.Start(t, nodetest.Options{Nodes: 1,
			Configure: func(_ int, cfg *node.Config) { cfg.ScrubSteps = []node.ScrubStep{step} },
			Stores: func(int) node.Stores {
				s := disk.Stores()
				s.Free = func() (uint64, error) { return map[bool]uint64{true: 1 << 20, false: 1 << 40}[isFull.Load()], nil }
				return s
			}})
		m := scrubbable(c)
		writeSecret(t, c)
		deleteSecret(t, m.Node)
		isFull.Store(true)
		stepFails.Store(true)
		time.Sleep(2 * time.Second)
		point := askForScrub(t, m.Node)
		wantFailure := func(text string) {
			t.Helper()
			time.Sleep(40 * time.Second)
			if s := m.Node.ScrubState(); s.Index != 0 || !strings.Contains(s.Failure, text) || m.Died() != nil {
				t.Fatalf("want %q, got %+v; it stopped with %v", text, s, m.Died())
			}
		}
		wantFailure("free space on that volume")
		isFull.Store(false)
		wantFailure("the step fails")
		snapshotted := m.Node.Status().SnapshotIndex
		mustPropose(t, m.Node, create("meanwhile"))
		wantFailure("the step fails")
		if now := m.Node.Status().SnapshotIndex; now != snapshotted || disk.Holds(secret) {
			t.Errorf("the snapshot went from %d to %d; the secret stays: %v", snapshotted, now, disk.Holds(secret))
		}
		c.Crash(0)
		c.Restart(0)
		wantFailure("the step fails")
		stepFails.Store(false)
		awaitScrub(t, c, point)
		if s := m.Node.ScrubState(); s.Failure != "" || s.Count != 1 || s.Index != stepIndex.Load() {
			t.Errorf("%+v, and the step ran for %d", s, stepIndex.Load())
		}
	})
}

func TestANodeWhoseDiskFailsInTheSnapshotOfAScrubCanBeClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := scrubbable(c)
		follower := c.Members[(leader.Index+1)%3]
		askForScrub(t, leader.Node)
		c.WaitSame()
		c.Isolate(follower.Index) // so that its next write is the snapshot
		follower.Disk.Fail(errors.New("broken"))
		c.Eventually("it stops", func() bool { return follower.Died() != nil })
		if !strings.Contains(follower.Died().Error(), "snapshot") {
			t.Errorf("it stopped with %v", follower.Died())
		}
	})
}

func TestAScrubWaitsForAReaderOfAnOldSnapshotUntilItStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Nodes: 1})
		n := scrubbable(c).Node
		download, _, _, err := n.Snapshot(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		point := askForScrub(t, n)
		for range 20 {
			time.Sleep(time.Second)
			if _, err := download.Read(make([]byte, 1)); err != nil || n.ScrubState().Index >= point {
				t.Fatalf("while it is read: %v, %+v", err, n.ScrubState())
			}
		}
		awaitScrub(t, c, point)
		if _, err := io.ReadAll(download); err == nil || download.Close() != nil {
			t.Errorf("the snapshot can still be read, or not be closed")
		}
	})
}

// The wall clock runs an hour in two seconds here.
func TestNodesScrubByThemselvesInTurnAndOnlyAfterAChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var hours atomic.Int64
		wall := func() time.Time { return time.Now().Add(time.Duration(hours.Load()) * time.Hour) }
		c := nodetest.Start(t, nodetest.Options{Configure: func(_ int, cfg *node.Config) { cfg.Clock.Wall = wall }})
		scrubbable(c)
		pass := func(length int) {
			for range length {
				hours.Add(1)
				time.Sleep(2 * time.Second)
			}
		}
		states := func() (all []node.ScrubState) {
			for _, m := range c.Members {
				all = append(all, m.Node.ScrubState())
			}
			return all
		}
		writeSecret(t, c)
		deleteSecret(t, c.WaitLeader().Node)
		time.Sleep(time.Minute)
		pass(24)
		for i, s := range states() {
			next := states()[(i+1)%3]
			if c.Members[i].Disk.Holds(secret) || s.At.Sub(next.At).Abs() < 5*time.Hour {
				t.Errorf("node %d says %+v, and the next %+v; the secret stays: %v", i, s, next, c.Members[i].Disk.Holds(secret))
			}
		}
		pass(40) // the leader's ticks are a change for the others
		before := states()
		pass(48)
		if !slices.Equal(before, states()) {
			t.Errorf("unchanged nodes went from %+v to %+v", before, states())
		}
	})
}

func TestNoNodeScrubsWhileAnOlderReleaseMayBeAMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var hours atomic.Int64
		wall := func() time.Time { return time.Now().Add(time.Duration(hours.Load()) * time.Hour) }
		c := nodetest.Start(t, nodetest.Options{Configure: func(_ int, cfg *node.Config) { cfg.Clock.Wall, cfg.MaxLevel = wall, state.Level6 }})
		writeSecret(t, c)
		time.Sleep(2 * time.Minute)
		hours.Add(48)
		time.Sleep(time.Minute)
		for _, m := range c.Members {
			if s := m.Node.ScrubState(); s.Count > 0 {
				t.Errorf("a node has scrubbed: %+v", s)
			}
		}
	})
}

func TestRestartsDoNotPostponeTheDailyScrub(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{Nodes: 1})
		for day := range 2 {
			writeSecret(t, c)
			deleteSecret(t, c.WaitLeader().Node)
			for range 11 {
				c.Crash(0)
				time.Sleep(2*time.Hour + 6*time.Minute)
				c.Restart(0)
				time.Sleep(70 * time.Second)
			}
			if c.Members[0].Disk.Holds(secret) {
				t.Fatalf("day %d: %+v", day, c.Members[0].Node.ScrubState())
			}
		}
	})
}

func TestOnlyALaterErasureRemovesTheDataFromBeforeARecovery(t *testing.T) {
	t.Parallel()
	disks := dirsWithLog(t, 1, node.BoltLog)
	path := disks.dirs[0].Path()
	synctest.Test(t, func(t *testing.T) {
		disks.t = t
		c := nodetest.Start(t, nodetest.Options{Nodes: 1, Stores: disks.stores})
		awaitScrub(t, c, askForScrub(t, scrubbable(c).Node))
		c.Crash(0)
		err := disks.dirs[0].Close()
		survivor, openErr := node.OpenSurvivor(path)
		if err = errors.Join(err, openErr); err != nil {
			t.Fatal(err)
		}
		_, oldData, err := survivor.Recover()
		err = errors.Join(err, survivor.Close())
		if disks.dirs[0], openErr = node.OpenDir(path, node.Want{}); errors.Join(err, openErr) != nil {
			t.Fatal(err, openErr)
		}
		defer func() { _ = disks.dirs[0].Close() }()
		c.Members[0].ID = disks.dirs[0].Identity().NodeID
		c.Restart(0)
		time.Sleep(2 * time.Minute)
		c.Crash(0)
		time.Sleep(24 * time.Hour)
		c.Restart(0)
		c.Eventually("the daily scrub", func() bool { return c.Members[0].Node.ScrubState().Count == 1 })
		if _, err := os.Stat(oldData); err != nil {
			t.Errorf("nobody has asked for a scrub since the recovery: %v", err)
		}
		awaitScrub(t, c, askForScrub(t, c.WaitLeader().Node))
		if _, err := os.Stat(oldData); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the old data stays: %v", err)
		}
		c.Crash(0)
	})
}
