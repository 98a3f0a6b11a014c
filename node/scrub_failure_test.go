package node_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// startAlone starts a lone node on a disk in memory, whose stores a test may wrap.
func startAlone(t *testing.T, wrap func(*node.Stores)) (*nodetest.Cluster, *nodetest.Disk) {
	disk := nodetest.NewDisk()
	c := nodetest.Start(t, nodetest.Options{Nodes: 1, Stores: func(int) node.Stores {
		s := disk.Stores()
		wrap(&s)
		return s
	}})
	mustPropose(t, scrubbable(c).Node, create("kept"))
	return c, disk
}

func mustRestartWhole(t *testing.T, c *nodetest.Cluster) {
	t.Helper()
	c.Crash(0)
	c.Restart(0)
	if c.WaitLeader().Node.View().Board("kept") == nil {
		t.Error("the board is gone")
	}
}

// unremoving cannot remove snapshots for a time.
type unremoving struct {
	node.ScrubStore
	fails *atomic.Bool
}

func (u unremoving) RemoveSnapshots(ids []string) error {
	if u.fails.Load() {
		return fs.ErrPermission
	}
	return u.ScrubStore.RemoveSnapshots(ids)
}

// Each segment takes 16 MiB, and none goes before the log is cut.
func TestAScrubThatKeepsFailingBeginsOnlyOneSegment(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var fails atomic.Bool
		var segments atomic.Int32
		count := func() bool { segments.Add(1); return false }
		c, disk := startAlone(t, func(s *node.Stores) { s.Scrub = unrotating{unremoving{s.Scrub, &fails}, count} })
		n := c.WaitLeader().Node
		fails.Store(true)
		askForScrub(t, n)
		time.Sleep(2 * time.Minute)
		if state := n.ScrubState(); segments.Load() != 1 || !strings.Contains(state.Failure, "cannot be removed") {
			t.Errorf("it has begun %d segments, and says %+v", segments.Load(), state)
		}
		// The scrub that goes on from that segment must not answer for a later erasure.
		writeSecret(t, c)
		deleteSecret(t, n)
		point := askForScrub(t, n)
		fails.Store(false)
		time.Sleep(time.Minute)
		awaitScrub(t, c, point)
		if disk.Holds(secret) {
			t.Error("the secret stays")
		}
	})
}

// keepingCopies fails each scrub after it has cut the log.
type keepingCopies struct{ node.ScrubStore }

func (keepingCopies) RemoveCopies(bool) error { return fs.ErrPermission }

// Such a failure may last for days, in which one damaged snapshot must not cost the node its data.
func TestAScrubThatFailsAfterItsCutStillLeavesTwoSnapshots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, disk := startAlone(t, func(s *node.Stores) { s.Scrub = keepingCopies{s.Scrub} })
		askForScrub(t, c.WaitLeader().Node)
		time.Sleep(time.Minute)
		if _, err := disk.EmptySnapshot(); err != nil {
			t.Fatal(err)
		}
		mustRestartWhole(t, c)
	})
}

// spoilingSnapshots stores a wrong byte in front of each snapshot, for a time.
type spoilingSnapshots struct {
	raft.SnapshotStore
	spoils *atomic.Bool
}

func (s spoilingSnapshots) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration, confIndex uint64,
	tr raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, conf, confIndex, tr)
	if err == nil && s.spoils.Load() {
		_, err = sink.Write([]byte{0})
	}
	return sink, err
}

// P21: the store keeps three snapshots, whether or not they can be read.
func TestTheTriesOfAScrubDoNotPushOutTheLastReadableSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var spoils atomic.Bool
		c, _ := startAlone(t, func(s *node.Stores) { s.Snapshots = spoilingSnapshots{s.Snapshots, &spoils} })
		n := c.WaitLeader().Node
		awaitScrub(t, c, askForScrub(t, n))
		spoils.Store(true)
		point := askForScrub(t, n)
		time.Sleep(5 * time.Minute)
		if state := n.ScrubState(); !strings.Contains(state.Failure, "cannot be read back") {
			t.Errorf("it says %+v", state)
		}
		spoils.Store(false)
		mustRestartWhole(t, c)
		awaitScrub(t, c, point)
	})
}

// faultyCopies lets a test replace the sink of a snapshot whose index the store has already.
type faultyCopies struct {
	raft.SnapshotStore
	sinkOf     func(sink raft.SnapshotSink, original string) raft.SnapshotSink
	cannotOpen *atomic.Bool // once
}

func (f faultyCopies) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration, confIndex uint64,
	tr raft.Transport) (raft.SnapshotSink, error) {
	kept, listErr := f.List()
	sink, err := f.SnapshotStore.Create(version, index, term, conf, confIndex, tr)
	if len(kept) > 0 && kept[0].Index == index {
		sink = f.sinkOf(sink, kept[0].ID)
	}
	return sink, errors.Join(listErr, err)
}

func (f faultyCopies) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if f.cannotOpen.Swap(false) {
		return nil, nil, syscall.EMFILE
	}
	return f.SnapshotStore.Open(id)
}

type changedSink struct {
	raft.SnapshotSink
	id    string
	close func() error
}

func (s changedSink) ID() string   { return s.id }
func (s changedSink) Close() error { return s.close() }

func TestACopyThatFailsDoesNotTakeTheOnlySnapshotAlong(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"a coarse clock gives it the original's name", "a tight node has kept only the copy"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var cannotOpen, hasCopied atomic.Bool
				c, _ := startAlone(t, func(s *node.Stores) {
					sinkOf := func(sink raft.SnapshotSink, original string) raft.SnapshotSink {
						hasCopied.Store(true)
						if strings.Contains(name, "clock") {
							return changedSink{sink, original, func() error { return fs.ErrExist }}
						}
						return changedSink{sink, sink.ID(), func() error {
							cannotOpen.Store(true)
							return errors.Join(sink.Close(), s.Scrub.RemoveSnapshots([]string{original}))
						}}
					}
					s.Snapshots = faultyCopies{s.Snapshots, sinkOf, &cannotOpen}
				})
				awaitScrub(t, c, askForScrub(t, c.WaitLeader().Node))
				if !hasCopied.Load() {
					t.Fatal("no copy was begun")
				}
				mustRestartWhole(t, c)
			})
		})
	}
}

func TestAScrubLeavesFilesThatNoRecoveryHasNamed(t *testing.T) {
	t.Parallel()
	disks := dirsWithLog(t, 1, node.BoltLog)
	stores, path := disks.stores(0), disks.dirs[0].Path()
	defer func() { _ = stores.Close() }()
	stays := map[string]bool{
		"before-recovery-20000101T000000.000Z/raft/log.db": false,
		"before-recovery-20000101T000000.000Z.tar":         true,
		"before-recovery-notes/plan.txt":                   true,
	}
	for name := range stays {
		plantSecret(t, path, name)
	}
	if err := stores.Scrub.RemoveCopies(true); err != nil {
		t.Fatal(err)
	}
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(path, name)); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
