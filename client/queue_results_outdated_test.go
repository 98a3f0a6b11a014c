package client_test

import (
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

// There are more outdated results than a page holds, so the first page has nothing but what it leaves out.
func TestOutdatedResultsComeOnlyOnRequestOrOnceAccepted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 1100
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c, ctx := dial(t, cluster, "orc", cluster.Addrs()...), t.Context()
		b, loop := c.Board("default"), openLoop(t, c, client.LoopOptions{})
		items := numberedItems(n)
		for _, item := range items {
			item.Needs = []string{"claims/part"}
		}
		if _, err := b.PostAll(ctx, append(items, &boardpb.Item{Key: "claims/part", Value: []byte("1")}), client.PostAllOptions{}); err != nil {
			t.Fatal(err)
		}
		echoItems(t, loop, n+1)
		done := []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_DONE}
		if _, err := b.Retry(ctx, client.Selection{Pattern: "claims/part", Statuses: done}, client.RetryOptions{}); err != nil {
			t.Fatal(err)
		}
		echoItems(t, loop, 1)

		tally := func(rows iter.Seq2[*wirepb.ItemResult, error]) (string, error) {
			counts := map[string]int{}
			for row, err := range rows {
				if err != nil {
					return "", err
				}
				counts[row.StatusWord()]++
			}
			return fmt.Sprint(counts), nil
		}
		expect := func(rows iter.Seq2[*wirepb.ItemResult, error], want string) {
			t.Helper()
			if got, err := tally(rows); got != want {
				t.Errorf("got %s, %v; want %s", got, err, want)
			}
		}
		_, err := tally(b.Results(ctx, "claims/*", client.ReadOptions{}))
		if !errors.Is(err, client.ErrPartial) || !strings.Contains(err.Error(), "1100 outdated") {
			t.Errorf("Results: %v", err)
		}
		expect(b.PartialResults(ctx, "claims/*", client.ReadOptions{}), "map[done:1]")
		expect(b.ResultsWithOutdated(ctx, "claims/*", client.ReadOptions{}), "map[done:1 outdated:1100]")

		acceptAll := func(*wirepb.RemovedCount) {
			if got, err := b.Accept(ctx, client.Selection{Pattern: "claims/*"}, ""); got != (client.Steered{Changed: n}) {
				t.Errorf("Accept: %+v, %v", got, err)
			}
		}
		expect(b.FollowResults(ctx, "claims/*", client.FollowOptions{UntilEmpty: true, Listed: acceptAll}), "map[done:1101]")
	})
}
