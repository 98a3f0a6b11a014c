//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestALongForkOrImportGivesItsTrueAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// Slow links make each step of a job take virtual time.
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3, Hop: 20 * time.Millisecond})
		ctx, op := background(t), dial(t, cluster, "op", cluster.Addrs()...)
		for i := range 250 {
			res, err := op.Board("default").Append(ctx, fmt.Sprint("facts/", i), []byte(`"`+strings.Repeat("x", 60_000)+`"`), client.AppendOptions{})
			ok(t, "append", res, err)
		}

		// A caller without a key, who never repeats, gets the result from its one call.
		raw, err := wirepb.NewBoardClient(cluster.Conn("raw", cluster.Follower())).Apply(clustertest.As(ctx, "op"), &wirepb.ApplyRequest{
			Command: &boardpb.Command{Op: &boardpb.Command_BoardFork{BoardFork: &boardpb.BoardFork{From: "default", Name: "raw"}}}})
		ok(t, "fork over plain gRPC", raw.GetResult(), err)

		// The caller gives up and the leader dies. The fork ends anyway, and a retry learns its result.
		once := client.WithIdempotencyKey(ctx, "fork")
		short, cancel := context.WithTimeout(once, 300*time.Millisecond)
		defer cancel()
		var refused *client.Error
		if _, err := op.ForkBoard(short, "default", "copy", 0); !errors.As(err, &refused) || !refused.Result.RunsAsJob() {
			t.Fatalf("a caller that gave up: %v", err)
		}
		dead := cluster.Leader()
		if cluster.Running(dead).Node().View().Board("copy") != nil {
			t.Fatal("the fork was over before the failover")
		}
		cluster.Kill(dead)
		cluster.Leader(dead)
		cluster.Restart(dead)
		cluster.WaitReady()
		cluster.Eventually("the fork exists", func() bool { return cluster.Running(dead).Node().View().Board("copy") != nil })
		res, err := op.ForkBoard(once, "default", "copy", 0)
		ok(t, "the retry", res, err)

		// An import that takes longer than the client's timeout still answers.
		hasty, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: "op", Dialer: cluster.Dialer("op"), Timeout: time.Second / 2})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = hasty.Close() }()
		saved, restorer := cluster.Running(dead).Node().View().Board("copy"), hasty.RestoreBoard("copy")
		if err := saved.Export(func(r *boardpb.SnapshotRecord) error { return restorer.Record(ctx, r) }); err != nil {
			t.Fatal(err)
		}
		began, digest := time.Now(), saved.Digest()
		made, err := restorer.Finish(context.Background(), saved.Rev(), digest[:], res.Incarnation)
		if ok(t, "import", made, err); time.Since(began) <= time.Second/2 || made.Rev != saved.Rev()+1 {
			t.Errorf("after %v: %v", time.Since(began), made)
		}
	})
}
