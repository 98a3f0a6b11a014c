package transport_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestStepsFollowTheKeyScopeOfTheirItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardedCluster(t)
		ann, bob := g.teammate("ann", "claims/a"), g.teammate("bob", "claims/b")
		store, q := `store_steps {key: "claims/a" generation: 1 steps {name: "plan" value: "7"}}`, &wirepb.StepsQuery{Key: "claims/a"}
		ann.do(`claim {key: "claims/a"}`, store)
		if got, _, err := ann.Steps(t.Context(), q, client.ReadOptions{}); len(got.GetSteps()) != 1 {
			t.Errorf("ann reads %v, %v", got, err)
		}
		if _, _, err := bob.Steps(t.Context(), q, client.ReadOptions{}); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("bob reads: %v", err)
		}
		if _, err := bob.try(store); !errors.Is(err, client.ErrForbidden) {
			t.Errorf("bob stores: %v", err)
		}
	})
}

func TestAHookSeesTheResultsOfSteps(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(_ context.Context, e *transport.Exchange) (string, error) { return noPasswords(e), nil }}))
		w := as(t, c, "w1", c.Leader())
		loop, op := w.openLoop(), &boardpb.StoreSteps{Key: "claims/a", Generation: 1, Steps: []*boardpb.StepValue{{Name: "a", Value: []byte(`["\u0068unter2"]`)}}}
		w.ok(&boardpb.Command{Board: "default", Loop: loop, Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a"}}})
		if got := w.refused(&boardpb.Command{Board: "default", Loop: loop, Op: &boardpb.Command_StoreSteps{StoreSteps: op}}); got.Message != "this looks like a password" {
			t.Error(got)
		}
	})
}
