package client_test

import (
	"context"
	"crypto/rand"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// A finisher is a write that only the holder may make.
type finisher func() (*boardpb.Result, error)

// A claimWay takes something for a loop.
type claimWay func(context.Context, *client.Loop) (finisher, error)

func claimWays() map[string]claimWay {
	complete := func(lease *client.Lease) finisher {
		return func() (*boardpb.Result, error) { return lease.Complete(context.Background(), nil, "") }
	}
	keyed := func(wait time.Duration) claimWay {
		return func(ctx context.Context, l *client.Loop) (finisher, error) {
			for {
				lease, _, err := l.Claim(client.WithIdempotencyKey(ctx, rand.Text()), "jobs/a", client.ClaimOptions{Wait: wait})
				// The release may come between a wait's grant and its confirmation. Only a claim without a key then asks again by itself.
				if wait == 0 || client.CodeOf(err) != boardpb.Code_CODE_LEASE_EXPIRED {
					return complete(lease), err
				}
			}
		}
	}
	return map[string]claimWay{
		"claim": func(ctx context.Context, l *client.Loop) (finisher, error) {
			lease, _, err := l.Claim(ctx, "jobs/a", client.ClaimOptions{})
			return complete(lease), err
		},
		"keyed claim":   keyed(0),
		"waiting claim": keyed(time.Minute),
		"transaction": func(ctx context.Context, l *client.Loop) (finisher, error) {
			res, err := l.Txn(ctx, nil, []*boardpb.TxnOp{{Op: &boardpb.TxnOp_Claim{Claim: &boardpb.Claim{Key: "jobs/a"}}}})
			if err != nil {
				return nil, err
			}
			return complete(l.Held("jobs/a", res.Results[0].Generation)), nil
		},
		"phase": func(ctx context.Context, l *client.Loop) (finisher, error) {
			res, err := l.LockPhase(ctx, "p", 0)
			return func() (*boardpb.Result, error) { return l.RenewPhase(context.Background(), "p", res.Generation, 0) }, err
		},
	}
}

// forEachClaimWay runs a test with a loop of w2. abandon makes a claim give up while its request or its answer is
// held back, and returns the function that lets it through.
func forEachClaimWay(t *testing.T, test func(t *testing.T, take func() (finish finisher), abandon func() (heal func()))) {
	t.Helper()
	for name, way := range claimWays() {
		for _, delayed := range []string{"request", "answer"} {
			t.Run(name+", late "+delayed, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
					res, err := b.DefinePhases(t.Context(), &boardpb.PhaseSpec{Id: "p"})
					ok(t, "define", res, err)
					l, from, to := b.loopOf("w2"), "w2", b.cluster.Members[0].Host
					if delayed == "answer" {
						from, to = to, from
					}
					take := func() finisher {
						finish, err := way(t.Context(), l)
						if err != nil {
							t.Fatal(err)
						}
						return finish
					}
					test(t, take, func() func() {
						b.cluster.Net.SetCut(from, to, true)
						soon, cancel := context.WithTimeout(t.Context(), time.Second)
						defer cancel()
						_, err := way(soon, l)
						b.wantError(err, client.ErrUnknown)
						return func() { b.cluster.Net.SetCut(from, to, false) }
					})
				})
			})
		}
	}
}

func TestAnAbandonedClaimLeavesAloneWhatTheLoopHeldBefore(t *testing.T) {
	t.Parallel()
	forEachClaimWay(t, func(t *testing.T, take func() finisher, abandon func() func()) {
		finish, heal := take(), abandon()
		heal()
		time.Sleep(2 * time.Minute)
		res, err := finish()
		ok(t, "finish", res, err)
	})
}

func TestAClaimThatFollowsAnAbandonedOneKeepsItsLease(t *testing.T) {
	t.Parallel()
	forEachClaimWay(t, func(t *testing.T, take func() finisher, abandon func() func()) {
		time.AfterFunc(10*time.Millisecond, abandon())
		finish := take()
		time.Sleep(2 * time.Minute)
		res, err := finish()
		ok(t, "finish", res, err)
	})
}
