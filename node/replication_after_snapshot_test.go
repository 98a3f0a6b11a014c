//go:build medium || long

package node_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/fsm"
	"raftboard/node"
	"raftboard/node/nodetest"
)

// losesAnAnswer reports a failure for the first append that a follower stores behind a given entry.
type losesAnAnswer struct {
	node.Transport
	behind *atomic.Uint64 // 0 once it has done so
}

func (l losesAnAnswer) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := l.Transport.AppendEntries(id, to, req, resp)
	if err == nil && resp.Success && len(req.Entries) > 0 && req.PrevLogEntry > 0 && l.behind.CompareAndSwap(req.PrevLogEntry, 0) {
		return errors.New("the answer was lost")
	}
	return err
}

type repetition struct{ restarts, snapshots, monotonicLog bool }

func TestAFollowerTakesTheFirstEntryAfterAnInstalledSnapshotAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]repetition{
		"its answer was lost":                  {},
		"its answer was lost, monotonic store": {monotonicLog: true},
		"it restarts":                          {restarts: true},
		"it restarts, monotonic store":         {restarts: true, monotonicLog: true},
		"it takes a snapshot and restarts":     {restarts: true, snapshots: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { repeatTheFirstEntry(t, c) })
		})
	}
}

func repeatTheFirstEntry(t *testing.T, r repetition) {
	var installs [3]atomic.Int32
	var loseBehind atomic.Uint64
	disks := []*nodetest.Disk{nodetest.NewDisk(), nodetest.NewDisk(), nodetest.NewDisk()}
	c := nodetest.Start(t, nodetest.Options{
		Wrap: func(_ int, tr node.Transport) node.Transport { return losesAnAnswer{tr, &loseBehind} },
		Stores: func(i int) node.Stores {
			s := disks[i].Stores()
			if r.monotonicLog {
				s.Log = monotonic{s.Log}
			}
			return s
		},
		Configure: func(i int, cfg *node.Config) {
			installs[i].Store(0)
			cfg.TrailingLogs, cfg.SnapshotThreshold = 3, 1<<30 // only when asked
			cfg.Trace = func(r fsm.TraceRecord) {
				if r.Installed {
					installs[i].Add(1)
				}
			}
		}})
	leader := c.WaitLeader()
	late := c.Members[(leader.Index+1)%3]
	time.Sleep(3 * time.Second) // the founders' records
	c.WaitSame()
	c.Crash(late.Index)
	for i := range 12 {
		mustPropose(t, leader.Node, create(fmt.Sprintf("b%d", i)))
		snapshot(t, leader.Node)
	}
	time.Sleep(time.Minute) // the leader writes one entry of its own, and gives up the append that it was holding
	end := leader.Node.Status().SnapshotIndex
	if !r.restarts {
		loseBehind.Store(end)
	}
	c.Restart(late.Index)
	c.WaitSame()
	if r.restarts { // it then has the leader send its newest committed entry again
		if got := late.Node.Status(); got.FirstLog != end+1 || got.LastLog != end+1 {
			t.Fatalf("its log holds %d to %d, and the snapshot ends at %d", got.FirstLog, got.LastLog, end)
		}
		time.Sleep(time.Second) // its answer reaches the leader
		if r.snapshots {
			if err := late.Node.Library().Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		c.Crash(late.Index)
		c.Restart(late.Index)
	}
	time.Sleep(time.Minute)
	mustPropose(t, leader.Node, create("after"))
	if n := installs[late.Index].Load(); late.Died() != nil || n != 1 || loseBehind.Load() != 0 {
		t.Fatalf("it loaded %d snapshots and stopped with %v; an answer behind %d is still to be lost", n, late.Died(), loseBehind.Load())
	}
	c.WaitSame()
}
