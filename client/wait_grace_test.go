package client_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
)

func TestWaitsEndOnTimeDuringTheGraceOfAnElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{})
		ctx := background(t)
		c := dial(t, cluster, "w1", cluster.Addrs()...)
		if _, err := c.Cluster().Settings(ctx, new(time.Minute)); err != nil {
			t.Fatal(err)
		}
		cluster.Kill(cluster.Leader())
		holder, waiter := openLoop(t, c, client.LoopOptions{Manual: true}), openLoop(t, c, client.LoopOptions{})
		res, err := holder.Do(ctx, &boardpb.Command{Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a", DurationMs: new(int64(1000))}}})
		ok(t, "claim", res, err)
		for name, cmd := range map[string]*boardpb.Command{
			"a lease that the grace keeps alive": {Op: &boardpb.Command_Claim{Claim: &boardpb.Claim{Key: "claims/a", WaitMs: 2000}}},
			"the next item":                      {Op: &boardpb.Command_ClaimNext{ClaimNext: &boardpb.ClaimNext{Pattern: "claims/*", WaitMs: 2000}}},
			"news":                               {Op: &boardpb.Command_FileWait{FileWait: &boardpb.FileWait{WaitMs: 2000}}},
		} {
			began := time.Now()
			res, err := waiter.Do(ctx, cmd)
			if took := time.Since(began); res.GetOutcome() != boardpb.Outcome_OUTCOME_TIMEOUT || took < 1900*time.Millisecond || took > 4*time.Second {
				t.Errorf("waiting 2 s for %s: %v, %v after %v", name, res, err, took)
			}
		}
	})
}

func TestAWaitOutlastsTheGraceOfAnElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c := dial(t, cluster, "w1", cluster.Addrs()...)
		if _, err := c.Cluster().Settings(t.Context(), new(30*time.Second)); err != nil {
			t.Fatal(err)
		}
		cluster.Kill(0)
		cluster.Restart(0)
		cluster.WaitReady()
		l := openLoop(t, c, client.LoopOptions{})
		_, res, err := l.ClaimNext(t.Context(), "claims/*", client.ClaimOptions{Wait: time.Millisecond})
		if res.GetOutcome() != boardpb.Outcome_OUTCOME_TIMEOUT {
			t.Fatalf("got %v, %v; want a timeout", res, err)
		}

		time.AfterFunc(time.Second/2, func() { _ = cluster.Stop(0) })
		_, _, err = l.ClaimNext(t.Context(), "claims/*", client.ClaimOptions{Wait: 5 * time.Second})
		if !errors.Is(err, client.ErrUnknown) {
			t.Fatalf("a claim that still waits on the board ended with %v, want an unknown outcome", err)
		}
	})
}
