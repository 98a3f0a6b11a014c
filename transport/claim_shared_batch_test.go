package transport_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

func TestTheGrantsOfUnansweredClaimsGoBackOnceTheTokenIsReplaced(t *testing.T) {
	t.Parallel()
	for _, silence := range []time.Duration{3 * time.Second, 15 * time.Second} { // within the batch's first call, and beyond it
		t.Run(silence.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const calls = 8 // four go alone, and the others share a commit
				g, ctx := guardedCluster(t), t.Context()
				id, first := g.token(workerNamed("w1"), 0)
				var token atomic.Pointer[string]
				token.Store(&first)
				b := g.client(client.Config{Dialer: g.Dialer("w1"), TokenFunc: func() (string, error) { return *token.Load(), nil }}).Board("default")
				loops := make([]*client.Loop, calls)
				for i := range loops {
					_, err := b.Set(ctx, fmt.Sprint("claims/", i), []byte(`1`), client.SetOptions{})
					wantError(t, "post", err, nil)
					loops[i], err = b.OpenLoop(ctx, client.LoopOptions{TTL: 5 * time.Minute})
					wantError(t, "open a loop", err, nil)
				}
				for _, m := range g.Members {
					g.Net.SetShape("w1", m.Host, clustertest.Shape{Delay: time.Millisecond})
					g.Net.SetCut(m.Host, "w1", true)
				}
				var claims sync.WaitGroup
				began := time.Now()
				for _, loop := range loops {
					claims.Go(func() {
						_, _, err := loop.ClaimNext(ctx, "claims/*", client.ClaimOptions{Duration: time.Hour, Timeout: 2 * time.Minute})
						wantError(t, "claim", err, client.ErrUnknown)
					})
					time.Sleep(time.Microsecond)
				}
				time.Sleep(silence)
				wantError(t, "revoke", g.operator.RevokeCredential(ctx, id), nil)
				time.Sleep(time.Second)
				for _, m := range g.Members {
					g.Net.Break(m.Host, clustertest.Others)
					g.Net.SetCut(m.Host, "w1", false)
				}
				if claims.Wait(); time.Since(began) > time.Minute {
					t.Errorf("the callers waited %v with a revoked token", time.Since(began))
				}
				time.Sleep(5 * time.Second)
				_, second := g.token(workerNamed("w1"), 0)
				token.Store(&second)
				time.Sleep(10 * time.Second)
				for i := range calls {
					got, _, err := b.Get(ctx, fmt.Sprint("claims/", i), client.ReadOptions{})
					if l := got.GetLease(); err != nil || l.Status() != boardpb.ItemStatus_ITEM_STATUS_READY || l.GetGeneration() != 1 {
						t.Errorf("after a silence of %v, item %d is %v at generation %d: %v", silence, i, l.Status(), l.GetGeneration(), err)
					}
				}
			})
		})
	}
}
