package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/node"
	"raftboard/node/nodetest"
)

// linkFaults changes what the leaders of a cluster send to one follower.
type linkFaults struct {
	follower     atomic.Value // its id
	forgetsAll   atomic.Bool  // raft hears once that the follower has only the first entry
	snapshotTime atomic.Int64 // how long a snapshot travels
	snapshots    atomic.Int32 // that were sent to anybody
}

func (f *linkFaults) wrap(_ int, tr node.Transport) node.Transport { return faultyLink{tr, f} }

type faultyLink struct {
	node.Transport
	*linkFaults
}

func (l faultyLink) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (l faultyLink) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := l.Transport.AppendEntries(id, to, req, resp)
	if l.follower.Load() == string(id) && req.PrevLogEntry > 0 && l.forgetsAll.CompareAndSwap(true, false) {
		resp.Success, resp.LastLog, resp.NoRetryBackoff = false, 1, true
	}
	return err
}

func (l faultyLink) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, req *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) error {
	l.snapshots.Add(1)
	time.Sleep(time.Duration(l.snapshotTime.Load()))
	return l.Transport.InstallSnapshot(id, to, req, resp, data)
}

// P42: the leader cannot scrub, so it still has the entries and the snapshot with the secret, and sends them again.
func TestAScrubbedFollowerTakesNothingOldFromItsLeader(t *testing.T) {
	t.Parallel()
	for name, trailing := range map[string]uint64{"entries": 1000, "a snapshot": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var link linkFaults
				var stuck atomic.Int32
				stuck.Store(-1)
				disks := []*nodetest.Disk{nodetest.NewDisk(), nodetest.NewDisk(), nodetest.NewDisk()}
				c := nodetest.Start(t, nodetest.Options{Wrap: link.wrap,
					Configure: func(_ int, cfg *node.Config) { cfg.TrailingLogs = trailing },
					Stores: func(i int) node.Stores {
						s := disks[i].Stores()
						s.Scrub = unrotating{s.Scrub, func() bool { return int(stuck.Load()) == i }}
						return s
					}})
				leader := scrubbable(c)
				stuck.Store(int32(leader.Index))
				follower := c.Members[(leader.Index+1)%3]
				writeSecret(t, c)
				deleteSecret(t, leader.Node)
				point := askForScrub(t, leader.Node)
				c.Eventually("the follower scrubs", func() bool { return follower.Node.ScrubState().Index >= point })
				link.follower.Store(follower.ID)
				link.forgetsAll.Store(true)
				time.Sleep(time.Second)
				mustPropose(t, leader.Node, create("after"))
				c.WaitSame()
				if sent := link.snapshots.Load(); follower.Died() != nil || disks[follower.Index].Holds(secret) || (sent > 0) != (trailing == 1) {
					t.Errorf("it got %d snapshots and stopped with %v; the secret is back: %v", sent, follower.Died(), disks[follower.Index].Holds(secret))
				}
			})
		})
	}
}

// unrotating fails each scrub of a node at its beginning.
type unrotating struct {
	node.ScrubStore
	fails func() bool
}

func (u unrotating) RotateLog(from uint64) (uint64, error) {
	if u.fails() {
		return 0, errors.New("no segment")
	}
	return u.ScrubStore.RotateLog(from)
}

// P15: the snapshot travels for longer than the rest between two scrubs.
func TestScrubsDoNotMakeAFollowerStartOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var link linkFaults
		c := nodetest.Start(t, nodetest.Options{Wrap: link.wrap})
		leader := scrubbable(c)
		late := c.Members[(leader.Index+1)%3]
		c.Crash(late.Index)
		time.Sleep(5 * time.Second)
		first := askForScrub(t, leader.Node)
		awaitScrub(t, c, first)
		sentBefore := link.snapshots.Load()
		c.Restart(late.Index)
		link.snapshotTime.Store(int64(70 * time.Second))
		var point uint64
		for range 24 {
			point = askForScrub(t, leader.Node)
			time.Sleep(5 * time.Second)
		}
		if applied, sent := late.Node.View().Applied(), link.snapshots.Load()-sentBefore; applied < point || sent != 1 {
			t.Fatalf("it is at entry %d of %d after %d snapshots", applied, point, sent)
		}
		awaitScrub(t, c, point)
	})
}

// P4b: a deposed leader has entries that never committed, up to the snapshot of its successor's scrub or beyond it.
func TestAScrubStartsNoLoopOfSnapshotsOnADeposedLeader(t *testing.T) {
	t.Parallel()
	for uncommitted := 1; uncommitted <= 9; uncommitted++ {
		synctest.Test(t, func(t *testing.T) {
			var link linkFaults
			c := nodetest.Start(t, nodetest.Options{Wrap: link.wrap})
			old := scrubbable(c)
			time.Sleep(3 * time.Second) // the founders' records
			c.Isolate(old.Index)
			for range uncommitted {
				old.Node.Library().Apply([]byte(secret), time.Second)
			}
			next := c.WaitLeader(old.Index).Node
			point := askForScrub(t, next)
			time.Sleep(time.Minute) // an append that waits for the old leader would cut its tail off
			c.Heal()
			awaitScrub(t, c, point)
			c.WaitSame()
			if old.Died() != nil || old.Disk.Holds(secret) {
				t.Fatalf("with %d entries it stopped with %v; they stay: %v", uncommitted, old.Died(), old.Disk.Holds(secret))
			}
			c.Crash(old.Index)
			c.Restart(old.Index)
			mustPropose(t, next, create("after"))
			c.WaitSame()
		})
	}
}

func TestAScrubbedNodeStillStopsRatherThanGiveUpCommittedEntries(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		absentLed     bool
		lost, written int
	}{
		"the leader's log is shorter":             {lost: 20},
		"the leader's log is longer":              {written: 20},
		"a term is used again, for a shorter log": {absentLed: true, lost: 20},
		"a term is used again, for a longer log":  {absentLed: true, written: 20},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rollBackAfter(t, c.absentLed, c.lost, func(r rollback) {
					awaitScrub(t, r.Cluster, askForScrub(t, scrubbable(r.Cluster).Node))
					r.WaitSame()
				})
				r.Restart(r.copied)
				r.Restart(r.absent)
				r.write("other", 1+c.written)
				if c.absentLed {
					r.reachKeptTerm()
				}
				keeper := r.Members[r.keeper]
				r.Restart(r.keeper)
				r.Eventually("the keeper stops", func() bool { return keeper.Died() != nil })
				if !errors.Is(keeper.Died(), node.ErrLostWrites) || keeper.Node.View().Board("kept") == nil {
					t.Errorf("it stopped with %v", keeper.Died())
				}
			})
		})
	}
}

func TestWritesKeepHalfTheirRateDuringAScrub(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		leader := scrubbable(c).Node
		for _, m := range c.Members {
			m.Disk.Break(nodetest.Fault{Slow: 20 * time.Millisecond})
		}
		var written atomic.Int64
		var writer sync.WaitGroup
		ctx, stop := context.WithCancel(t.Context())
		writer.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if _, err := leader.Propose(ctx, set("default", "results/op/a", fmt.Sprint(i))); err == nil {
					written.Add(1)
				}
			}
		})
		rateWhile := func(do func()) float64 {
			began, before := time.Now(), written.Load()
			do()
			return float64(written.Load()-before) / time.Since(began).Seconds()
		}
		usual := rateWhile(func() { time.Sleep(5 * time.Second) })
		scrubbing := rateWhile(func() { awaitScrub(t, c, askForScrub(t, leader)) })
		stop()
		writer.Wait()
		if scrubbing < usual/2 {
			t.Errorf("%.0f writes a second fell to %.0f", usual, scrubbing)
		}
	})
}
