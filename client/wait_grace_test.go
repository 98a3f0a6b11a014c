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

func TestAWaitOutlastsTheGraceOfAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1, Configure: atLevel1})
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
