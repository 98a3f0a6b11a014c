//go:build medium || long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftboard/fsm"
	"raftboard/node"
	"raftboard/node/nodetest"
)

// saysAndHelps checks what a node said when it stopped itself.
func saysAndHelps(t *testing.T, m *nodetest.Member, what, hint string) {
	t.Helper()
	var dir *node.DirError
	if err := m.Died(); !errors.As(err, &dir) || !strings.Contains(dir.Error(), what) || !strings.Contains(dir.Hint, hint) {
		t.Fatalf("%s stopped with %v (%+v), expected %q and the way back %q", m.Name, err, dir, what, hint)
	}
}

// ---- P4b ----------------------------------------------------------------------

// monotonic is a log store that says it tolerates no gap, as raft-wal does: raft empties it
// after an install.
type monotonic struct{ raft.LogStore }

func (monotonic) IsMonotonic() bool { return true }

// N14b: an ex-leader holds entries that never committed, and its successor has compacted past
// them. Only a log that raft empties by itself needs the restart.
func TestP4AnInstallThatRepeatsItselfEndsTheProcessAndARestartHeals(t *testing.T) {
	t.Parallel()
	disks := openDirs(t, 3)
	inMemory := func() func(int) node.Stores {
		d := []*nodetest.Disk{nodetest.NewDisk(), nodetest.NewDisk(), nodetest.NewDisk()}
		return func(i int) node.Stores { return d[i].Stores() }
	}
	for name, open := range map[string]func() func(int) node.Stores{
		"in memory": inMemory,
		"bbolt":     func() func(int) node.Stores { return disks.stores },
		"monotonic": func() func(int) node.Stores {
			stores := inMemory()
			return func(i int) node.Stores {
				s := stores(i)
				s.Log = monotonic{s.Log}
				return s
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disks.t = t
				installAgain(t, open(), name == "monotonic")
			})
		})
	}
}

func installAgain(t *testing.T, stores func(int) node.Stores, repeats bool) {
	var installs [3]atomic.Int32
	c := nodetest.Start(t, nodetest.Options{Stores: stores, Configure: func(i int, cfg *node.Config) {
		installs[i].Store(0)
		cfg.TrailingLogs, cfg.SnapshotThreshold = 1, 1<<30 // only when asked
		cfg.Trace = func(r fsm.TraceRecord) {
			if r.Installed {
				installs[i].Add(1)
			}
		}
	}})
	old := c.WaitLeader()
	mustPropose(t, old.Node, create("before"))
	c.WaitSame()
	c.Isolate(old.Index)
	for range 60 {
		old.Node.Library().Apply([]byte("never commits"), time.Second)
	}
	tail := old.Node.Status().LastLog
	next := c.WaitLeader(old.Index)
	for i := range 9 {
		mustPropose(t, next.Node, create(fmt.Sprintf("b%d", i)))
		if i%3 == 2 {
			for _, m := range c.Members {
				if m != old {
					time.Sleep(time.Second) // snapshots on disk are named by their time
					snapshot(t, m.Node)
				}
			}
		}
	}
	if first := next.Node.Status().FirstLog; first <= old.Node.Status().Applied || first > tail {
		t.Fatalf("the log of the leader begins at %d; the old one applied %d and has %d", first, old.Node.Status().Applied, tail)
	}
	time.Sleep(time.Minute) // an append that waits for the old leader would cut its tail off
	c.Heal()
	wantInstalls := int32(1)
	if repeats {
		wantInstalls = 3
		c.Eventually("the old leader stops itself", func() bool { return old.Died() != nil })
		saysAndHelps(t, old, "hashicorp/raft#697", "start the node again")
	} else {
		mustPropose(t, next.Node, create("healed"))
		c.WaitSame()
	}
	if n := installs[old.Index].Load(); n != wantInstalls {
		t.Errorf("%d installs, expected %d", n, wantInstalls)
	}
	c.Crash(old.Index)
	c.Restart(old.Index)
	mustPropose(t, c.WaitLeader().Node, create("after"))
	c.WaitSame()
	time.Sleep(2 * time.Minute)
	if n := installs[old.Index].Load(); old.Died() != nil || n > 2 {
		t.Errorf("after the restart: stopped with %v, %d installs", old.Died(), n)
	}
}

// A leader whose answer to an install is lost sends it again, and that is no loop.
func TestP4AnInstallThatIsRepeatedForLackOfAnAnswerEndsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var installs atomic.Int32
		c := nodetest.Start(t, nodetest.Options{Configure: func(i int, cfg *node.Config) {
			cfg.TrailingLogs, cfg.SnapshotThreshold = 1, 1<<30
			cfg.Trace = func(r fsm.TraceRecord) {
				if i == 2 && r.Installed {
					installs.Add(1)
				}
			}
		}})
		late := c.Members[2]
		c.WaitSame()
		c.Crash(late.Index)
		leader := c.WaitLeader()
		for i := range 9 {
			mustPropose(t, leader.Node, create(fmt.Sprintf("b%d", i)))
			snapshot(t, leader.Node)
		}
		for _, m := range c.Members[:2] {
			c.Cut(late.Index, m.Index, true)
		}
		c.Restart(late.Index)
		c.Eventually("the snapshot was installed again and again", func() bool { return installs.Load() > 5 || late.Died() != nil })
		c.Heal()
		c.WaitSame()
		if late.Died() != nil {
			t.Error(late.Died())
		}
	})
}

// ---- P5 -----------------------------------------------------------------------

// hungTransfers never lets the request arrive that tells a node to lead, while hold is set. The goroutine that hashicorp/raft#696 leaves behind for ever waits elsewhere, but does the
// same; a bubble could not end with it.
type hungTransfers struct {
	node.Transport
	hold *atomic.Bool
	to   raft.ServerID
}

func (h hungTransfers) TimeoutNow(id raft.ServerID, to raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	for id == h.to && h.hold.Load() {
		time.Sleep(50 * time.Millisecond)
	}
	return h.Transport.TimeoutNow(id, to, req, resp)
}

func TestP5StockATransferThatHangsRefusesEveryWriteAlsoInALaterTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hold atomic.Bool
		c := startBare(t, bareOptions{wrap: func(tr node.Transport) node.Transport { return hungTransfers{tr, &hold, "n1"} }})
		old := c.nodes[0]
		c.makeLeader(old)
		term := old.raft.CurrentTerm()
		hold.Store(true)
		if err := old.raft.LeadershipTransferToServer("n1", "n1").Error(); err == nil {
			t.Fatal("the transfer worked")
		}
		c.isolate(old, true)
		c.leaderAmong(c.nodes[1:]...)
		c.isolate(old, false)
		for old.raft.State() != raft.Leader || old.raft.CurrentTerm() == term {
			for _, n := range c.nodes[1:] {
				n.raft.LeadershipTransferToServer("n0", "n0").Error() // until it works
			}
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		if err := old.raft.Apply([]byte("y"), time.Second).Error(); !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			t.Errorf("a write a minute later ends with %v, expected a refusal", err)
		}
		hold.Store(false)
	})
}

// A client that is refused for the transfer hears that its write was not done, and the end
// comes in time.
func TestP5ATransferThatHangsEndsTheProcessAndARestartHeals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var hold atomic.Bool
		c := nodetest.Start(t, nodetest.Options{Wrap: func(_ int, tr node.Transport) node.Transport { return hungTransfers{tr, &hold, "id-1"} }})
		old := c.WaitLeader()
		if old.ID == "id-1" {
			if err := old.Node.StepDown(context.Background(), ""); err != nil {
				t.Fatal(err)
			}
			old = c.WaitLeader(old.Index)
		}
		c.WaitSame()
		time.Sleep(time.Minute) // a new leader's own writes would be refused first, and start the watch early
		old.Node.LetTransfersHang()
		hold.Store(true)
		if err := old.Node.Library().LeadershipTransferToServer("id-1", "id-1").Error(); err == nil {
			t.Fatal("the transfer worked")
		}
		_, err := propose(old.Node, create("b"), time.Minute)
		var not *node.NotDone
		if !errors.As(err, &not) || !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			t.Fatalf("a write during the transfer ends with %v, expected not done", err)
		}
		began := time.Now() // the watch counts from the first refusal
		c.Eventually("the leader stops itself", func() bool { return old.Died() != nil })
		if took, least := time.Since(began), 10*time.Second+3*node.SafeTimeout; took < least || took > least+time.Second {
			t.Errorf("it took %v, expected a little over the timeout of a call and three election timeouts", took)
		}
		saysAndHelps(t, old, "hashicorp/raft#696", "start the node again")
		mustPropose(t, c.WaitLeader(old.Index).Node, create("meanwhile"))
		hold.Store(false)
		c.Crash(old.Index)
		c.Restart(old.Index)
		for range 100 {
			leader := c.WaitLeader()
			if leader == old {
				break
			}
			leader.Node.StepDown(context.Background(), old.Name) // until it works
			time.Sleep(100 * time.Millisecond)
		}
		mustPropose(t, old.Node, create("after"))
	})
}

func TestP5TransfersThatEndDoNotEndTheProcess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, nodetest.Options{})
		var o outcomes
		refused := 0
		for i := range 20 {
			leader := c.WaitLeader()
			for k := range 40 {
				o.write(leader.Node, fmt.Sprintf("b%d-%d", i, k), 5*time.Second)
			}
			if leader.Node.StepDown(context.Background(), "") != nil {
				refused++
			}
			time.Sleep(time.Duration(i) * 100 * time.Millisecond)
		}
		o.wg.Wait()
		for _, m := range c.Members {
			if m.Died() != nil {
				t.Errorf("%s: %v", m.Name, m.Died())
			}
		}
		if refused > 10 {
			t.Errorf("%d of 20 transfers failed: the test shows nothing", refused)
		}
	})
}
