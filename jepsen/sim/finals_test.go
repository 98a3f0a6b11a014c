package sim_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"raftboard/client"
	"raftboard/jepsen/history"
	"raftboard/jepsen/sim"
	"raftboard/jepsen/workload"
	wirepb "raftboard/transport/pb"
)

// interruptedReads is a real cluster that calls a function after each read.
type interruptedReads struct {
	workload.Cluster
	wirepb.BoardClient
	afterRead func()
}

func (c interruptedReads) Ask(name string, node int) wirepb.BoardClient {
	c.BoardClient = c.Cluster.Ask(name, node)
	return c
}

func (c interruptedReads) Read(ctx context.Context, r *wirepb.ReadRequest, opts ...grpc.CallOption) (*wirepb.ReadResponse, error) {
	defer c.afterRead()
	return c.BoardClient.Read(ctx, r, opts...)
}

func TestTheFinalReadShowsOneRevIfTheBoardMovesBetweenItsPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := history.NewLog(history.Run{Driver: "sim", Board: "default", Seed: 1})
		run := sim.Start(t, log, 1)
		admin, err := run.Dial("admin", 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = admin.Close() })
		var keys int
		var rev uint64
		write := func() {
			res, err := admin.Board("default").Append(t.Context(), fmt.Sprint("facts/", keys), []byte("1"), client.AppendOptions{})
			if err != nil {
				t.Fatal(err)
			}
			keys, rev = keys+1, res.Rev
		}
		for range 1001 {
			write()
		}
		cluster := interruptedReads{Cluster: run, afterRead: sync.OnceFunc(write)}
		if err := workload.Finals(t.Context(), workload.Env{Cluster: cluster, Log: log, Board: "default"}); err != nil {
			t.Fatal(err)
		}
		shown := 0
		for _, f := range log.History().Finals {
			if f.Entry != nil && f.Rev == rev {
				shown++
			}
		}
		if shown != keys {
			t.Errorf("the final read shows %d of %d keys at the last rev", shown, keys)
		}
	})
}
