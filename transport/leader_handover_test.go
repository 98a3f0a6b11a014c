//go:build medium || long

package transport_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// outages are the two ways in which a member stops answering.
func outages() map[string]func(*clustertest.Cluster, int) {
	return map[string]func(*clustertest.Cluster, int){
		"dead": func(c *clustertest.Cluster, i int) { c.Kill(i) },
		"hung": (*clustertest.Cluster).Isolate,
	}
}

func TestAFollowerRemovesALeaderThatHasJustFailed(t *testing.T) {
	t.Parallel()
	for outage, fail := range outages() {
		bubble(t, func(t *testing.T) {
			c := clustertest.Start(t, clustertest.Options{})
			old := c.Leader()
			op, ctx := operator(t, c, c.Follower())
			fail(c, old)
			if _, err := op.Remove(ctx, &wirepb.RemoveRequest{Id: c.Members[old].Name}); err != nil {
				t.Errorf("%s: %v", outage, err)
			}
		})
	}
}

func TestWithoutAMajorityAnOperatorIsAdvisedAtOnce(t *testing.T) {
	t.Parallel()
	for _, leads := range []bool{true, false} {
		t.Run(fmt.Sprint("the survivor led: ", leads), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				g := guardedCluster(t)
				g.token(&boardpb.Credential{Principal: "w1", Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}, time.Hour)
				survivor := g.Follower()
				if leads {
					survivor = g.Leader()
				}
				dead := g.Members[(survivor+1)%3]
				g.Kill(dead.Index, (survivor+2)%3)
				op, began := g.operator.Cluster(), time.Now()
				_, remove := op.Remove(t.Context(), dead.Name)
				_, demote := op.Demote(t.Context(), dead.Name)
				_, stepDown := op.StepDown(t.Context(), "")
				for _, err := range []error{remove, demote, stepDown} {
					e, ok := errors.AsType[*client.Error](err)
					if !ok || e.Result.Proposed != boardpb.Proposed_PROPOSED_NO || !strings.Contains(e.Result.Hint, "`raftboard recover") {
						t.Errorf("got %v", err)
					}
				}
				if took := time.Since(began); took > 5*time.Second {
					t.Errorf("three answers took %v", took)
				}
				if s, err := op.Status(t.Context(), false); err != nil || !strings.Contains(strings.Join(s.Warnings, "\n"), "`raftboard recover") {
					t.Errorf("the status warns of %q (%v)", s.GetWarnings(), err)
				}
			})
		})
	}
}

func TestEmptyNodesInThePlaceOfTheMajorityDoNotHideTheAdvice(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		g := guardedCluster(t)
		g.Kill(1, 2)
		time.Sleep(5 * time.Second) // the survivor stops leading, so it admits nobody
		for i := 1; i <= 2; i++ {
			g.Wipe(i)
			g.Restart(i)
		}
		began := time.Now()
		_, err := g.operator.Cluster().Remove(t.Context(), "n2")
		if e, ok := errors.AsType[*client.Error](err); !ok || !strings.Contains(e.Result.Hint, "`raftboard recover") || time.Since(began) > 5*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestAnOperatorGetsPastANodeThatIsCutOffFromTheMajority(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		g := guardedCluster(t)
		g.Isolate(0) // the client's first endpoint
		time.Sleep(5 * time.Second)
		if _, err := g.operator.Cluster().Remove(t.Context(), "n1"); err != nil {
			t.Error(err)
		}
	})
}

func TestTheFollowerThatTakesOverConfirmsTheLeadersRemoval(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{})
		asked := c.Follower()
		op, ctx := operator(t, c, asked)
		for _, i := range []int{c.Follower(asked), c.Leader()} {
			answer, err := op.Remove(ctx, &wirepb.RemoveRequest{Id: c.Members[i].Name})
			if err != nil || !strings.Contains(answer.Message, "is removed") {
				t.Fatalf("got %v, %v", answer, err)
			}
		}
	})
}
