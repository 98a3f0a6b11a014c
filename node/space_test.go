package node_test

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/node"
	"raftboard/node/nodetest"
)

func TestANodeThatIsShortOfSpaceDeletesAndKeepsOnlyASnapshotThatItCanRead(t *testing.T) {
	t.Parallel()
	for damaged, wantSnapshots := range map[bool]int{false: 1, true: 3} {
		disks := openDirs(t, 1)
		synctest.Test(t, func(t *testing.T) {
			disks.t = t
			var free atomic.Uint64
			free.Store(1 << 40)
			var pattern string
			shortLog := func(_ int, cfg *node.Config) { cfg.TrailingLogs = 1 }
			c := nodetest.Start(t, nodetest.Options{Nodes: 1, Configure: shortLog, Stores: func(i int) node.Stores {
				s := disks.stores(i)
				s.Free = func() (uint64, error) { return free.Load(), nil }
				pattern = filepath.Join(s.Where, "raft", "snapshots", "*", "state.bin")
				return s
			}})
			n := c.WaitLeader().Node
			for _, name := range []string{"a", "b", "c"} {
				for _, suffix := range []string{"", "2", "3"} {
					mustPropose(t, n, create(name+suffix))
				}
				if err := n.Library().Snapshot().Error(); err != nil {
					t.Fatal(err)
				}
			}
			if damaged {
				newest, _ := filepath.Glob(strings.Replace(pattern, "*", fmt.Sprintf("*-%d-*", n.Status().SnapshotIndex), 1))
				if err := os.Truncate(newest[0], 10); err != nil {
					t.Fatal(err)
				}
			}
			firstBefore := n.Status().FirstLog
			free.Store(0)
			time.Sleep(3 * time.Second)
			files, _ := filepath.Glob(pattern)
			if first := n.Status().FirstLog; len(files) != wantSnapshots || (first == firstBefore) != damaged {
				t.Errorf("damaged: %v; the log begins at %d, and these snapshots stay: %v", damaged, first, files)
			}
			if s := n.Status(); s.FirstLog >= s.SnapshotIndex {
				t.Errorf("the log begins at %d, so a restarted follower would need the snapshot", s.FirstLog)
			}

			c.Crash(0)
			c.Restart(0)
			n = c.WaitLeader().Node
			_, err := propose(n, create("d"), time.Second)
			if _, refused := errors.AsType[*node.NotDone](err); !refused {
				t.Errorf("a write on a full volume ends with %v", err)
			}
			remove := create("remove")
			remove.Op = &boardpb.Command_BoardDelete{BoardDelete: &boardpb.BoardDelete{Name: "a"}}
			mustPropose(t, n, remove)
			if view := n.View(); view.Board("a") != nil || view.Board("c") == nil {
				t.Errorf("the boards are %v", view.BoardNames())
			}
		})
	}
}

func TestANodeThatIsShortOfSpaceReadsItsSnapshotAgainAfterATemporaryError(t *testing.T) {
	t.Parallel()
	disks := openDirs(t, 1)
	synctest.Test(t, func(t *testing.T) {
		disks.t = t
		var free atomic.Uint64
		free.Store(1 << 40)
		var snapshots string
		n := nodetest.Start(t, nodetest.Options{Nodes: 1, Stores: func(i int) node.Stores {
			s := disks.stores(i)
			s.Free = func() (uint64, error) { return free.Load(), nil }
			snapshots = filepath.Join(s.Where, "raft", "snapshots")
			return s
		}}).WaitLeader().Node
		for _, name := range []string{"a", "b"} {
			mustPropose(t, n, create(name))
			if err := n.Library().Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		newest, _ := filepath.Glob(filepath.Join(snapshots, fmt.Sprintf("*-%d-*", n.Status().SnapshotIndex), "state.bin"))
		hidden := os.Rename(newest[0], newest[0]+".away")
		free.Store(0)
		time.Sleep(3 * time.Second)
		if err := errors.Join(hidden, os.Rename(newest[0]+".away", newest[0])); err != nil {
			t.Fatal(err)
		}
		before, _ := os.ReadDir(snapshots)
		time.Sleep(5 * time.Minute)
		if after, _ := os.ReadDir(snapshots); len(before) != 2 || len(after) != 1 {
			t.Errorf("the snapshots were %v, and are %v", before, after)
		}
	})
}

// halveSnapshot leaves a snapshot that matches its CRC and cannot be loaded.
func halveSnapshot(t *testing.T, dir string) {
	t.Helper()
	statePath, metaPath := filepath.Join(dir, "state.bin"), filepath.Join(dir, "meta.json")
	content, stateErr := os.ReadFile(statePath)
	text, metaErr := os.ReadFile(metaPath)
	var meta map[string]any
	if err := errors.Join(stateErr, metaErr, json.Unmarshal(text, &meta)); err != nil {
		t.Fatal(err)
	}
	content = content[:len(content)/2]
	meta["CRC"] = binary.BigEndian.AppendUint64(nil, crc64.Checksum(content, crc64.MakeTable(crc64.ECMA)))
	text, err := json.Marshal(meta)
	if err := errors.Join(err, os.WriteFile(statePath, content, 0o600), os.WriteFile(metaPath, text, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestANodeThatIsShortOfSpaceKeepsTheOlderSnapshotThatItStartedFrom(t *testing.T) {
	t.Parallel()
	disks := openDirs(t, 1)
	synctest.Test(t, func(t *testing.T) {
		disks.t = t
		var free atomic.Uint64
		free.Store(1 << 40)
		var snapshots string
		c := nodetest.Start(t, nodetest.Options{Nodes: 1, Stores: func(i int) node.Stores {
			s := disks.stores(i)
			s.Free = func() (uint64, error) { return free.Load(), nil }
			snapshots = filepath.Join(s.Where, "raft", "snapshots")
			return s
		}})
		n := c.WaitLeader().Node
		for _, name := range []string{"a", "b"} {
			mustPropose(t, n, create(name))
			if err := n.Library().Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		newest, _ := filepath.Glob(filepath.Join(snapshots, fmt.Sprintf("*-%d-*", n.Status().SnapshotIndex)))
		halveSnapshot(t, newest[0])
		free.Store(0)
		for range 2 {
			c.Crash(0)
			c.Restart(0)
			if view := c.WaitLeader().Node.View(); view.Board("a") == nil || view.Board("b") == nil {
				t.Fatalf("the boards are %v", view.BoardNames())
			}
			time.Sleep(3 * time.Second) // the node frees what it can
		}
	})
}

func TestASnapshotIsGivenUpWhenAnotherWriterTakesItsRoom(t *testing.T) {
	t.Parallel()
	disks := openDirs(t, 1)
	synctest.Test(t, func(t *testing.T) {
		disks.t = t
		var rivalHasGone atomic.Bool
		c := nodetest.Start(t, nodetest.Options{Nodes: 1,
			Configure: func(_ int, cfg *node.Config) { cfg.SnapshotThreshold = 1 },
			Stores: func(i int) node.Stores {
				s := disks.stores(i)
				s.Free = func() (uint64, error) {
					begun, err := filepath.Glob(filepath.Join(s.Where, "raft", "snapshots", "*.tmp"))
					if len(begun) > 0 && !rivalHasGone.Load() {
						return 0, err
					}
					return 1 << 40, err
				}
				return s
			}})
		m := c.WaitLeader()
		for i := range 4 {
			post := create(fmt.Sprint("post", i))
			item := &boardpb.Item{Key: fmt.Sprint("claims/", i), Value: []byte(`"` + strings.Repeat("x", 400_000) + `"`)}
			post.Board, post.Op = "default", &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{item}}}
			mustPropose(t, m.Node, post)
		}
		time.Sleep(30 * time.Second)
		if index := m.Node.Status().SnapshotIndex; index != 0 || m.Died() != nil {
			t.Fatalf("the node has a snapshot of entry %d, and ended with %v", index, m.Died())
		}
		rivalHasGone.Store(true)
		c.Eventually("a later snapshot succeeds", func() bool { return m.Node.Status().SnapshotIndex > 0 })
	})
}

func TestAnUnfinishedSnapshotTakesNoSpaceFromOthers(t *testing.T) {
	t.Parallel()
	disks := openDirs(t, 1)
	synctest.Test(t, func(t *testing.T) {
		disks.t = t
		const snapshotBytes = 300_000
		var taken atomic.Uint64
		var unfinished string
		c := nodetest.Start(t, nodetest.Options{Nodes: 1, Stores: func(i int) node.Stores {
			s := disks.stores(i)
			unfinished = filepath.Join(s.Where, "raft", "snapshots", "next.tmp")
			s.Free = func() (uint64, error) { return 70<<20 - taken.Load(), nil }
			return s
		}})
		n, post := c.WaitLeader().Node, create("post")
		item := &boardpb.Item{Key: "claims/a", Value: []byte(`"` + strings.Repeat("x", 400_000) + `"`)}
		post.Board, post.Op = "default", &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{item}}}
		mustPropose(t, n, post)
		before, _ := n.SpareSpace()
		if err := os.WriteFile(unfinished, []byte(strings.Repeat("x", snapshotBytes)), 0o600); err != nil {
			t.Fatal(err)
		}
		taken.Store(snapshotBytes)
		if after, _ := n.SpareSpace(); after < before {
			t.Errorf("the spare space fell from %d to %d", before, after)
		}
	})
}
