package transport_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/fsm"
	boardpb "raftboard/fsm/pb"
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

// The released binary of level 2 goes on after a step from level 1 to level 3, which it takes for a refused command.
func TestTheLevelRisesOneAtATime(t *testing.T) {
	t.Parallel()
	for _, hold := range []uint32{0, 1} {
		bubble(t, func(t *testing.T) {
			var reached atomic.Uint32
			c := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: func(_ int, cfg *transport.Config) {
				cfg.MaxFeatureLevel = hold
				cfg.Trace = func(r fsm.TraceRecord) {
					if level := r.Command.GetLevel().GetLevel(); level > 0 && level > max(reached.Swap(level), 1)+1 {
						t.Errorf("entry %d skips a level on its way to %d", r.Index, level)
					}
				}
			}})
			c.Kill(0)
			hold = 0
			c.Restart(0)
			(&heldCluster{Cluster: c, t: t}).settlesAt(fsm.MaxLevel)
		})
	}
}

func TestTheLevelRisesAsFarAsTheLowestHoldAllows(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startHeld(t, map[int]uint32{1: 2, 2: 1})
		c.settlesAt(1)
		c.restartWith(2, 0)
		c.settlesAt(2)
		limited := &boardpb.Command{Board: "default", Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a", MaxAttempts: 2}}}
		r := newParticipant(t, lines(c.Cluster), "w1", c.Follower()).do(limited)
		if r.Code != boardpb.Code_CODE_NOT_ACTIVE || r.Limit != 3 || !strings.Contains(r.Hint, "restart "+c.Members[1].Name+" with") {
			t.Errorf("at level 2: %v", r)
		}
		c.restartWith(1, 0)
		c.settlesAt(fsm.MaxLevel)
	})
}

func TestOneNodeHoldsTheLevelAndTheRefusalNamesIt(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startHeld(t, map[int]uint32{2: 1})
		c.settlesAt(1)
		park := &boardpb.Command{Board: "default", Op: &boardpb.Command_Fail{Fail: &boardpb.Fail{Key: "claims/a", Generation: 1, Park: true}}}
		worker := newParticipant(t, lines(c.Cluster), "w1", c.Follower())
		if r := worker.do(park); r.Code != boardpb.Code_CODE_NOT_ACTIVE || !strings.Contains(r.Hint, "restart "+c.Members[2].Name+" with") {
			t.Errorf("at level 1: %v", r)
		}
		c.restartWith(2, 0)
		c.settlesAt(fsm.MaxLevel)
		if r := worker.do(park); r.Code == boardpb.Code_CODE_NOT_ACTIVE {
			t.Errorf("after the rise: %v", r)
		}
	})
}

func TestAStaleRecordDoesNotRaiseTheLevel(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startHeld(t, map[int]uint32{2: 1})
		c.settlesAt(1)
		c.Kill(0) // its record still allows the higher level
		c.restartWith(2, 0)
		c.settlesAt(1)
		c.restartWith(0, 1)
		c.settlesAt(1)

		// The leader now hears the heartbeats of node 0, and has a wrong record of it at every look.
		stale := c.Members[0].Server.Node().Self()
		stale.MaxLevel = fsm.MaxLevel
		for range 30 {
			if err := c.Members[c.Leader()].Server.Node().UpdateNode(t.Context(), stale); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		c.settlesAt(1)

		c.restartWith(0, 0)
		c.settlesAt(fsm.MaxLevel)
	})
}

func TestANodeThatJoinsCanHoldTheLevelUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := startHeld(t, map[int]uint32{2: 1, 3: 1})
		c.Add("joiner")
		c.restartWith(2, 0)
		c.settlesAt(1)
		c.Kill(3)
		c.settlesAt(1)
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
		c.restartWith(late, 1)
		c.settlesAt(fsm.MaxLevel)
		s, err := wirepb.NewClusterClient(c.Conn("client", late)).Status(clustertest.As(t.Context(), "op"), &wirepb.StatusRequest{})
		if err != nil || s.Health != "healthy" || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], c.Members[late].Name+" allows feature level 1") {
			t.Errorf("health %q, warnings %q, error %v", s.GetHealth(), s.GetWarnings(), err)
		}
	})
}
