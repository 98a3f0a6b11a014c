package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
	"raftboard/node/wal"
	"raftboard/node/wal/waltest"
)

// machine is a lone node's disk: the real log on files in memory, and the other stores of nodetest.
type machine struct {
	log  *waltest.Disk
	rest *nodetest.Disk
	// changing is held during each change, and before is called ahead of it.
	changing sync.Mutex
	before   func()
}

func (m *machine) change(do func() error) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	if m.before != nil {
		m.before()
	}
	return do()
}

func (m *machine) holds(text string) bool { return m.log.Holds(text) || m.rest.Holds(text) }

func (m *machine) start(t *testing.T) *nodetest.Cluster {
	return nodetest.Start(t, nodetest.Options{Nodes: 1, Stores: func(int) node.Stores {
		log, err := wal.Open(watchedFiles{m.log.Start(), m}, wal.Options{Segment: 8 << 10})
		if err != nil {
			t.Fatal(err)
		}
		s := m.rest.Stores()
		s.Log, s.Close = log, log.Close
		s.Stable, s.Snapshots, s.Scrub = watchedStable{s.Stable, m}, watchedSnapshots{s.Snapshots, m}, watchedScrub{s.Scrub, log, m}
		return s
	}})
}

type watchedFiles struct {
	wal.Files
	m *machine
}

func (w watchedFiles) Sync() error { return w.m.change(w.Files.Sync) }
func (w watchedFiles) Remove(name string) error {
	return w.m.change(func() error { return w.Files.Remove(name) })
}

func (w watchedFiles) Open(name string) (wal.File, error) {
	file := watchedFile{m: w.m}
	err := w.m.change(func() (err error) {
		file.File, err = w.Files.Open(name)
		return err
	})
	return file, err
}

type watchedFile struct {
	wal.File
	m *machine
}

func (w watchedFile) Sync() error { return w.m.change(w.File.Sync) }
func (w watchedFile) WriteAt(b []byte, at int64) (int, error) {
	return len(b), w.m.change(func() error {
		_, err := w.File.WriteAt(b, at)
		return err
	})
}

type watchedStable struct {
	raft.StableStore
	m *machine
}

func (w watchedStable) Set(key, value []byte) error {
	return w.m.change(func() error { return w.StableStore.Set(key, value) })
}

type watchedSnapshots struct {
	raft.SnapshotStore
	m *machine
}

func (w watchedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration, confIndex uint64,
	tr raft.Transport) (raft.SnapshotSink, error) {
	sink, err := w.SnapshotStore.Create(version, index, term, conf, confIndex, tr)
	return watchedSink{sink, w.m}, err
}

type watchedSink struct {
	raft.SnapshotSink
	m *machine
}

func (w watchedSink) Close() error {
	time.Sleep(300 * time.Millisecond) // so that the log gets ahead of the snapshot
	return w.m.change(w.SnapshotSink.Close)
}

type watchedScrub struct {
	node.ScrubStore
	log *wal.Log
	m   *machine
}

func (w watchedScrub) RotateLog(from uint64) (uint64, error) { return w.log.Rotate(from) }
func (w watchedScrub) DropCutEntries() error                 { return w.log.AwaitRemoved() }
func (w watchedScrub) RemoveSnapshots(ids []string) error {
	for _, id := range ids {
		if err := w.m.change(func() error { return w.ScrubStore.RemoveSnapshots([]string{id}) }); err != nil {
			return err
		}
	}
	return nil
}

// powerLoss is what a machine had after it lost power, and how many writes had been acknowledged.
type powerLoss struct {
	*machine
	acknowledged int64
}

// powerLossesOfAScrub scrubs once, and returns what a power loss leaves before each change of the disk, and after the last.
func powerLossesOfAScrub(t *testing.T, busy bool) (losses []powerLoss, point uint64) {
	m := &machine{log: waltest.New(), rest: nodetest.NewDisk()}
	c := m.start(t)
	n := scrubbable(c).Node
	snapshot(t, n)
	writeSecret(t, c)
	deleteSecret(t, n)
	point = askForScrub(t, n)
	var acknowledged atomic.Int64
	dice := rand.New(rand.NewPCG(1, 2))
	losePower := func() {
		for range 2 { // the dice decide which of the unsynced sectors and names stay
			loss := powerLoss{acknowledged: acknowledged.Load()}
			rest, _ := m.rest.Copy()
			rest.PowerLoss()
			loss.machine = &machine{log: m.log.AfterPowerLoss(dice), rest: rest}
			losses = append(losses, loss)
		}
	}
	_ = m.change(func() error { m.before = losePower; return nil })
	var writer sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	writer.Go(func() {
		for busy && ctx.Err() == nil {
			if _, err := n.Propose(ctx, set("default", fmt.Sprintf("results/op/%d", acknowledged.Load()), "public")); err == nil {
				acknowledged.Add(1)
			}
			time.Sleep(250 * time.Millisecond)
		}
	})
	awaitScrub(t, c, point)
	stop()
	writer.Wait()
	_ = m.change(func() error { m.before = nil; return nil })
	return losses, point
}

func TestAPowerLossAtAnyPointOfAScrubLosesNothingAndTheScrubEnds(t *testing.T) {
	t.Parallel()
	for _, busy := range []bool{false, true} {
		var losses []powerLoss
		var point uint64
		synctest.Test(t, func(t *testing.T) { losses, point = powerLossesOfAScrub(t, busy) })
		unfinished := 0
		for i, loss := range losses {
			synctest.Test(t, func(t *testing.T) {
				rest := nodetest.NewDisk() // a disk belongs to the bubble in which it was made
				rest.PutBack(loss.rest)
				m := &machine{log: loss.log, rest: rest}
				time.Sleep(time.Hour) // the first bubble's time has run ahead
				hadSecret := m.holds(secret)
				c := m.start(t)
				n := c.Members[0].Node
				if n.ScrubState().Index < point {
					unfinished++
				} else if hadSecret {
					t.Errorf("busy: %v, loss %d: the secret is on the disk of a node that says %+v", busy, i, n.ScrubState())
				}
				awaitScrub(t, c, point)
				view, err := c.WaitLeader().Node.Read(t.Context(), node.Consistency{})
				if err != nil || m.holds(secret) {
					t.Fatalf("busy: %v, loss %d: %v; the secret stays: %v", busy, i, err, m.holds(secret))
				}
				for key := range loss.acknowledged {
					if view.Board("default").EntryAt(fmt.Sprintf("results/op/%d", key), 1) == nil {
						t.Errorf("busy: %v, loss %d: write %d is lost", busy, i, key)
					}
				}
			})
		}
		t.Logf("busy: %v: %d power losses, of which %d left the scrub unfinished", busy, len(losses), unfinished)
		if unfinished < 20 || unfinished == len(losses) {
			t.Errorf("busy: %v: %d of %d power losses left the scrub unfinished", busy, unfinished, len(losses))
		}
	}
}
