package client_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestWatchesOfOneClientMissNothingThoughOneDoesNotReadAndItsNodeDies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{})
		ctx, at := background(t), cluster.Follower()
		reader := dial(t, cluster, "w1", append([]string{cluster.Addr(at)}, cluster.Addrs()...)...)
		writer := dial(t, cluster, "w2", cluster.Addrs()...)
		const writes = 900 // more than a watch holds for its consumer
		var all []*client.Watch
		open := func(pattern string) {
			w, err := reader.Board("default").Watch(ctx, client.WatchOptions{Patterns: []string{pattern}, FromRev: 1, IncludeValues: true})
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, w)
		}
		expect := func(w *client.Watch, from, to int) {
			t.Helper()
			for n := from; n < to; {
				m, err := w.Next(ctx)
				if err != nil {
					t.Fatal(err)
				}
				if m.Kind != client.MessageEvent {
					continue
				}
				if got := string(m.Entry.GetValue()); got != fmt.Sprint(n) {
					t.Fatalf("got item %s, want %d", got, n)
				}
				n++
			}
		}
		for range 5 {
			open("facts/*")
			open("facts/x")
		}
		for n := range writes {
			res, err := writer.Board("default").Append(ctx, "facts/x", fmt.Append(nil, n), client.AppendOptions{})
			ok(t, "append", res, err)
			for _, w := range all[1:] { // the first one does not read
				expect(w, n, n+1)
			}
			if n == writes/2 {
				cluster.Kill(at)
			}
		}
		expect(all[0], 0, writes)
	})
}
