//go:build medium || long

package workload

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/jepsen/history"
	"raftboard/transport/clustertest"
)

func TestAWatcherGoesOnIfItsNewStartIsCompactedToo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
		c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), As: "w1", Dialer: cluster.Dialer("w1"), NoLeader: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for range 5 {
			if _, err := c.Board("default").Append(ctx, "facts/a", []byte("1"), client.AppendOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.CompactBoard(ctx, "default", 4); err != nil {
			t.Fatal(err)
		}

		w := &Watcher{env: Env{Log: history.NewLog(history.Run{}), Board: "default"}, name: "w1", c: c,
			opts: client.WatchOptions{Patterns: []string{"**"}, FromRev: 2}}
		watch := w.reopen(ctx)
		if watch == nil {
			t.Fatal("the watcher kept asking for a rev that is gone")
		}
		defer watch.Close()
		if first, err := watch.Next(ctx); err != nil || first.Rev != 4 {
			t.Errorf("the watch began at rev %d, not at the oldest that is kept: %v", first.Rev, err)
		}
	})
}
