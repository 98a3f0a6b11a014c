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

func TestOffersAndPointersStayWithinTheScope(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, ctx, now := guardedCluster(t), t.Context(), client.ReadOptions{}
		ann, bob := g.teammate("ann"), g.teammate("bob", "claims/a")
		ann.do(`claim {key: "claims/a"}`, `review {key: "claims/a" generation: 1 step: REVIEW_STEP_BEGIN}`,
			`complete {key: "claims/a" generation: 1 result: "7" results_key: "results/ann/a"}`)
		for _, c := range []struct {
			who  teammate
			asks bool
			want string
		}{{ann, false, ""}, {bob, true, ""}, {ann, true, "7"}} {
			got, _, err := c.who.Review(ctx, &wirepb.ReviewQuery{Key: "claims/a", WithResult: c.asks}, now)
			if offer := got.GetReview().GetOffer(); offer.GetWorker() != "ann" || string(offer.Result) != c.want || got.Lease.GetOwner() != "ann" {
				t.Errorf("got %v, %v; want the result %q", got, err, c.want)
			}
		}
		for _, q := range []*wirepb.ReviewQuery{{Key: "claims/b"}, {Key: "claims/a", Pointer: "claims/a"}} {
			if _, _, err := bob.Review(ctx, q, now); !errors.Is(err, client.ErrForbidden) {
				t.Errorf("bob reads %v: %v", q, err)
			}
			if _, _, err := ann.Review(ctx, q, now); err != nil {
				t.Errorf("ann reads %v: %v", q, err)
			}
			if _, _, err := ann.Review(ctx, q, client.ReadOptions{Consistency: client.AtLeast}); !errors.Is(err, client.ErrBadRequest) {
				t.Errorf("ann waits for a rev: %v", err)
			}
		}
		for _, op := range []string{`move_pointer {name: "claims/a" to: "1"}`, `txn {ops {move_pointer {name: "claims/a" to: "1"}}}`} {
			if _, err := bob.try(op); !errors.Is(err, client.ErrForbidden) {
				t.Errorf("bob sends %s: %v", op, err)
			}
		}
	})
}

func TestAHookSeesNotesAndPointers(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		c := clustertest.Start(t, hooked(transport.Hooks{BeforeWrite: func(_ context.Context, e *transport.Exchange) (string, error) { return noPasswords(e), nil }}))
		w, secret := as(t, c, "w1", c.Leader()), []byte(`{"file":"\u0068unter2"}`)
		w.ok(&boardpb.Command{Board: "default", Loop: w.openLoop(), Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a"}}})
		for _, cmd := range []*boardpb.Command{{Board: "default", Op: &boardpb.Command_Review{Review: &boardpb.Review{Key: "claims/a", Generation: 1, Note: secret}}},
			{Board: "default", Op: &boardpb.Command_MovePointer{MovePointer: &boardpb.MovePointer{Name: "tip", To: secret}}}} {
			if got := w.refused(cmd); got.Message != "this looks like a password" {
				t.Errorf("%v: %v", cmd, got)
			}
		}
	})
}
