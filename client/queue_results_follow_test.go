package client_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestFollowResultsYieldsEachCompletionOnceWhileTheLeaderIsKilled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		c, items := dial(t, cluster, "orc", cluster.Addrs()...), numberedItems(40)
		b, loop := c.Board("default"), openLoop(t, c, client.LoopOptions{})
		if _, err := b.PostAll(t.Context(), items, client.PostAllOptions{}); err != nil {
			t.Fatal(err)
		}
		echoItems(t, loop, 5)
		var got, want []string
		for item, err := range b.FollowResults(t.Context(), "claims/*", client.FollowOptions{UntilEmpty: true}) {
			if err != nil {
				t.Fatal(err)
			}
			switch got = append(got, fmt.Sprintf("%s %s %s", item.Key, item.Input, item.Result)); len(got) {
			case 1: // during the first listing
				echoItems(t, loop, 10)
			case 15:
				echoItems(t, loop, 10)
				cluster.Kill(cluster.Leader())
			case 25:
				echoItems(t, loop, 15)
			}
		}
		for _, item := range items {
			want = append(want, fmt.Sprintf("%s %s %[2]s", item.Key, item.Value))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	})
}

func TestFollowResultsMarksWhatRetentionRemovedBeforeItWasRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c, ctx := dial(t, cluster, "orc", cluster.Addrs()...), t.Context()
		res, err := c.CreateBoard(ctx, "jobs", &boardpb.BoardSettings{Namespaces: []*boardpb.Namespace{{Pattern: "claims/*", Mode: boardpb.Mode_MODE_LEASED, KeepDone: 2}}})
		ok(t, "create", res, err)
		b := c.Board("jobs")
		loop, err := b.OpenLoop(ctx, client.LoopOptions{})
		if _, postErr := b.PostAll(ctx, numberedItems(5), client.PostAllOptions{}); err != nil || postErr != nil {
			t.Fatal(err, postErr)
		}
		slowReader := func(*wirepb.RemovedCount) {
			echoItems(t, loop, 5)
			time.Sleep(time.Minute)
		}
		var got []string
		for item, err := range b.FollowResults(ctx, "claims/*", client.FollowOptions{UntilEmpty: true, Listed: slowReader}) {
			got = append(got, fmt.Sprintf("%s %s %v %v", item.GetKey(), item.GetResult(), item.GetResultGone(), err))
		}
		want := []string{"claims/0000  true <nil>", "claims/0001  true <nil>", "claims/0002  true <nil>", "claims/0003 3 false <nil>", "claims/0004 4 false <nil>"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	})
}

func TestPostAllRefusesAListThatCannotFitBeforeItWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c, ctx, items := dial(t, cluster, "orc", cluster.Addrs()...), t.Context(), numberedItems(600)
		res, err := c.CreateBoard(ctx, "jobs", &boardpb.BoardSettings{MaxBoardBytes: 200_000, Namespaces: []*boardpb.Namespace{{Pattern: "claims/*", Mode: boardpb.Mode_MODE_LEASED}}})
		ok(t, "create", res, err)
		b, fit := c.Board("jobs"), client.Fit{}
		items[1].Needs = []string{items[0].Key}
		got, err := b.PostAll(ctx, items, client.PostAllOptions{Measured: func(f client.Fit) error { fit = f; return nil }})
		if !errors.Is(err, client.ErrLimitBoardBytes) || got.New != 0 {
			t.Fatalf("%+v, %v", got, err)
		}
		counted := uint64(0)
		for _, item := range items {
			counted += state.EntryBytes(&boardpb.Entry{Key: item.Key, Value: item.Value}) + state.LeaseBytes + state.NeedsBytes(item.Needs)
		}
		if fit.Bytes != counted {
			t.Errorf("the client counts %d bytes, and the board %d", fit.Bytes, counted)
		}
		for _, want := range []client.Posted{{New: 400}, {Existing: 400}} { // items that exist need no room
			if got, err := b.PostAll(ctx, items[:400], client.PostAllOptions{}); err != nil || got != want {
				t.Errorf("%+v, %v", got, err)
			}
		}
	})
}
