package transport_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/fsm"
	"raftboard/fsm/state"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// heldCluster is three nodes that can each be restarted with another --max-feature-level.
type heldCluster struct {
	*clustertest.Cluster
	t     *testing.T
	holds map[int]uint32
}

func startHeld(t *testing.T, holds map[int]uint32) *heldCluster {
	c := clustertest.Start(t, clustertest.Options{Configure: func(i int, cfg *transport.Config) { cfg.MaxFeatureLevel = holds[i] }})
	return &heldCluster{Cluster: c, t: t, holds: holds}
}

func (c *heldCluster) restartWith(i int, hold uint32) {
	c.Kill(i)
	c.holds[i] = hold
	c.Restart(i)
}

// settlesAt gives the leader ample virtual time to act, then checks the level.
func (c *heldCluster) settlesAt(want uint32) {
	c.t.Helper()
	time.Sleep(20 * time.Second)
	if got := c.Members[c.Leader()].Server.Node().View().Cluster().GetLevel(); got != want {
		c.t.Fatalf("the cluster is at feature level %d, want %d", got, want)
	}
}

func TestANewClusterRaisesItsLevelInItsFirstEntry(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var first, raised atomic.Uint64
		clustertest.Start(t, clustertest.Options{Configure: func(_ int, cfg *transport.Config) {
			cfg.Trace = func(r fsm.TraceRecord) {
				first.CompareAndSwap(0, r.Index)
				if r.Command.GetLevel().GetLevel() == fsm.MaxLevel {
					raised.Store(r.Index)
				}
			}
		}})
		if raised.Load() == 0 || raised.Load() != first.Load() {
			t.Errorf("the first command is in entry %d, and entry %d raised the level", first.Load(), raised.Load())
		}
	})
}

func TestAStaleRecordDoesNotRaiseTheLevel(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startHeld(t, map[int]uint32{2: state.Level6})
		c.settlesAt(state.Level6)
		c.Kill(0) // its record still allows the higher level
		c.restartWith(2, 0)
		c.settlesAt(state.Level6)
		c.restartWith(0, state.Level6)
		c.settlesAt(state.Level6)

		// The leader now hears the heartbeats of node 0, and has a wrong record of it at every look.
		stale := c.Members[0].Server.Node().Self()
		stale.MaxLevel = fsm.MaxLevel
		for range 30 {
			if err := c.Members[c.Leader()].Server.Node().UpdateNode(t.Context(), stale); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		c.settlesAt(state.Level6)

		c.restartWith(0, 0)
		c.settlesAt(fsm.MaxLevel)
	})
}

func TestANodeThatJoinsCanHoldTheLevelUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startHeld(t, map[int]uint32{2: state.Level6, 3: state.Level6})
		c.Add("joiner")
		c.restartWith(2, 0)
		c.settlesAt(state.Level6)
		c.Kill(3)
		c.settlesAt(state.Level6)
		operator := wirepb.NewClusterClient(c.Conn("client", c.Leader()))
		if _, err := operator.Remove(clustertest.As(t.Context(), "op"), &wirepb.RemoveRequest{Id: "joiner"}); err != nil {
			t.Fatal(err)
		}
		c.settlesAt(fsm.MaxLevel)
	})
}

func TestAHoldAfterTheRiseKeepsTheNodeRunningAndIsReported(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startHeld(t, map[int]uint32{})
		c.settlesAt(fsm.MaxLevel)
		late := c.Follower()
		c.restartWith(late, state.Level6)
		c.settlesAt(fsm.MaxLevel)
		s, err := wirepb.NewClusterClient(c.Conn("client", late)).Status(clustertest.As(t.Context(), "op"), &wirepb.StatusRequest{})
		if err != nil || s.Health != "healthy" || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], c.Members[late].Name+" allows feature level 6") {
			t.Errorf("health %q, warnings %q, error %v", s.GetHealth(), s.GetWarnings(), err)
		}
	})
}

func TestOneNodeHoldsTheLevel(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startHeld(t, map[int]uint32{2: state.Level6})
		c.settlesAt(state.Level6)
		as(t, c.Cluster, "w1", 0).ok(set("claims/a", "1"))
		c.restartWith(2, 0)
		c.settlesAt(fsm.MaxLevel)
	})
}
