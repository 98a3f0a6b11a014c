package client_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
)

// writeAtOnce fails unless a write passes within a moment of virtual time.
func writeAtOnce(t *testing.T, b *client.Board) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	res, err := b.Do(ctx, anAppend())
	ok(t, "a write beside the waits", res, err)
}

func TestReadersWaitingForAPhaseDoNotBlockWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, b := t.Context(), dial(t, cluster, "w1", cluster.Addrs()...).Board("default")
		lead := dial(t, cluster, "lead", cluster.Addrs()...).Board("default")
		res, err := lead.DefinePhases(ctx, &boardpb.PhaseSpec{Id: "research"})
		ok(t, "define", res, err)
		var completed atomic.Int64
		var readers sync.WaitGroup
		for range 1100 {
			readers.Go(func() {
				got, _, _ := b.Phase(ctx, "research", time.Minute, client.ReadOptions{})
				if got.GetPhase().GetStatus() == boardpb.PhaseStatus_PHASE_STATUS_COMPLETED {
					completed.Add(1)
				}
			})
		}
		time.Sleep(500 * time.Millisecond)
		writeAtOnce(t, b)
		time.Sleep(2 * time.Second)
		write := phaseWrite(`{}`, 0)
		write.Complete = true
		res, err = lead.WritePhase(ctx, write)
		ok(t, "complete", res, err)
		if readers.Wait(); completed.Load() != 1100 {
			t.Errorf("%d readers saw the phase completed", completed.Load())
		}
	})
}

func TestClaimsWaitForBlockedItemsAlsoWhenTheBoardHasNoRoomForWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		ctx, c := t.Context(), dial(t, cluster, "w1", cluster.Addrs()...)
		l := openLoop(t, c, client.LoopOptions{})
		res, err := l.Enqueue(ctx, &boardpb.Enqueue{Items: []*boardpb.Item{{Key: "claims/a", Value: []byte("1")},
			{Key: "claims/b", Value: []byte("1"), Needs: []string{"claims/a"}}}})
		ok(t, "enqueue", res, err)
		first := claim(t, ctx, l, "claims/a", time.Minute)
		for range state.MaxBoardWaits / state.MaxWaits {
			other := openLoop(t, c, client.LoopOptions{})
			for range state.MaxWaits {
				waitFor(ctx, keyed(other, "claims/a"), time.Minute)
			}
		}
		time.Sleep(time.Second)
		if got := <-waitFor(ctx, keyed(l, "claims/b"), 2*time.Second); got.res.GetOutcome() != boardpb.Outcome_OUTCOME_TIMEOUT {
			t.Errorf("while it is blocked: %v, %v", got.res, got.err)
		}
		waiter := waitFor(ctx, keyed(l, "claims/b"), time.Minute)
		time.Sleep(time.Second)
		res, err = first.Complete(ctx, nil, "")
		ok(t, "complete", res, err)
		got := <-waiter
		ok(t, "the claim that waited", got.res, got.err)
	})
}
