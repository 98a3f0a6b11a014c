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
)

func numberedItems(n int) (items []*boardpb.Item) {
	for i := range n {
		items = append(items, &boardpb.Item{Key: fmt.Sprintf("claims/%04d", i), Value: fmt.Append(nil, i)})
	}
	return items
}

// echoItems completes the next n items with their inputs as results.
func echoItems(t *testing.T, loop *client.Loop, n int) {
	t.Helper()
	for range n {
		lease, res, err := loop.ClaimNext(t.Context(), "claims/*", client.ClaimOptions{})
		ok(t, "claim", res, err)
		res, err = lease.Complete(t.Context(), lease.Value(), "")
		ok(t, "complete", res, err)
	}
}

func TestPostAllSplitsByCountNeedsAndBytesAndSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
		b := dial(t, cluster, "orc", cluster.Addrs()...).Board("default")
		items := numberedItems(600)
		for _, item := range items[:20] {
			for _, need := range items[300:] {
				item.Needs = append(item.Needs, need.Key)
			}
		}
		for _, item := range items[100:120] {
			item.Value = fmt.Appendf(nil, "%q", strings.Repeat("x", 60_000))
		}
		got, err := b.PostAll(client.WithIdempotencyKey(t.Context(), "one"), items, client.PostAllOptions{Progress: func(p client.Posted) {
			if p.New == 256 {
				cluster.Kill(cluster.Leader())
			}
		}})
		if err != nil || got != (client.Posted{New: 600}) {
			t.Fatalf("%+v, %v", got, err)
		}
		if q, _, err := b.Queue(t.Context(), "claims/*", client.ReadOptions{}); err != nil || q.Counts.Blocked != 20 || q.Counts.Ready != 580 {
			t.Errorf("%v, %v", q, err)
		}
		items[250].Value = []byte(`"changed"`)
		got, err = b.PostAll(t.Context(), items, client.PostAllOptions{})
		if !errors.Is(err, client.ErrExists) || !errors.Is(err, client.ErrPartial) || got != (client.Posted{Existing: 600, Different: 1, FirstDifferent: 250}) {
			t.Errorf("second run: %+v, %v", got, err)
		}
		items[260].Key = "facts/a"
		var refused *client.ItemError
		if _, err = b.PostAll(t.Context(), items, client.PostAllOptions{}); !errors.As(err, &refused) || refused.Index != 260 || !errors.Is(err, client.ErrWrongMode) {
			t.Errorf("got %v, want wrong_mode for item 260", err)
		}
	})
}

func TestAnInterruptedPostAllRepeatsPurgedItemsOnlyWhenItStartsAfresh(t *testing.T) {
	t.Parallel()
	for afresh, want := range map[bool]client.Posted{false: {New: 44, Existing: 256}, true: {New: 53, Existing: 247}} {
		synctest.Test(t, func(t *testing.T) {
			cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
			c := dial(t, cluster, "orc", cluster.Addrs()...)
			b, loop, items := c.Board("default"), openLoop(t, c, client.LoopOptions{}), numberedItems(300)
			res, err := b.Set(t.Context(), "claims/setup", []byte("1"), client.SetOptions{})
			ok(t, "post", res, err)
			echoItems(t, loop, 1)
			if !afresh {
				items[0].Needs = []string{"claims/setup"} // it will be gone at the second run
			}
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			got, err := b.PostAll(ctx, items, client.PostAllOptions{Progress: func(client.Posted) { interrupt() }})
			if !errors.Is(err, context.Canceled) || got.New != 256 {
				t.Fatalf("%+v, %v", got, err)
			}
			echoItems(t, loop, 9)
			if purged, err := b.Purge(t.Context(), "claims/*", client.PurgeOptions{}); err != nil || purged.Items != 10 {
				t.Fatalf("%+v, %v", purged, err)
			}
			if got, err := b.PostAll(t.Context(), items, client.PostAllOptions{Afresh: afresh}); err != nil || got != want {
				t.Errorf("afresh %v: got %+v, %v; want %+v", afresh, got, err, want)
			}
		})
	}
}

func TestPostAllWaitsForRoomAndResultsAndPurgeGoThroughEveryPage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c, ctx, items := dial(t, cluster, "orc", cluster.Addrs()...), t.Context(), numberedItems(1100)
		spaces := []*boardpb.Namespace{{Pattern: "claims/*", Mode: boardpb.Mode_MODE_LEASED}}
		res, err := c.CreateBoard(ctx, "jobs", &boardpb.BoardSettings{Namespaces: spaces, MaxBoardBytes: 50_000})
		ok(t, "create", res, err)
		b := c.Board("jobs")
		first, err := b.PostAll(ctx, items, client.PostAllOptions{WaitForRoom: time.Second})
		if !errors.Is(err, client.ErrLimitBoardBytes) || first.New < 100 { // the board is smaller than one batch
			t.Fatalf("%+v, %v", first, err)
		}
		time.AfterFunc(time.Minute, func() {
			if _, err := c.SetBoard(ctx, "jobs", &boardpb.BoardSettings{Namespaces: spaces}, 0); err != nil {
				t.Error(err)
			}
		})
		if got, err := b.PostAll(ctx, items, client.PostAllOptions{WaitForRoom: time.Hour}); err != nil || got.New != len(items)-first.New {
			t.Fatalf("%+v, %v", got, err)
		}
		loop, err := b.OpenLoop(ctx, client.LoopOptions{})
		if err != nil {
			t.Fatal(err)
		}
		const done = 1050
		echoItems(t, loop, done)
		n := 0
		for got, err := range b.PartialResults(ctx, "claims/*", client.ReadOptions{}) {
			if err != nil || got.Key != items[n].Key || string(got.Input) != fmt.Sprint(n) || string(got.Result) != fmt.Sprint(n) {
				t.Fatalf("result %d: %v, %v", n, got, err)
			}
			n++
		}
		if n != done {
			t.Errorf("%d results", n)
		}
		for _, dryRun := range []bool{true, false} {
			steps := 0
			got, err := b.Purge(ctx, "claims/*", client.PurgeOptions{DryRun: dryRun, Progress: func(client.Purged) { steps++ }})
			if err != nil || got.Items != done || steps < 2 {
				t.Errorf("dry run %v: %+v in %d steps, %v", dryRun, got, steps, err)
			}
		}
		for got, err := range b.PartialResults(ctx, "claims/*", client.ReadOptions{}) {
			t.Fatalf("after the purge: %v, %v", got, err)
		}
	})
}
