package client_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestAPollAtALaggingFollowerMissesNoAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	for _, lag := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			cluster := clustertest.Start(t, clustertest.Options{Nodes: 3})
			ctx, follower, leader := background(t), cluster.Follower(), cluster.Addrs()[cluster.Leader()]
			writer := dial(t, cluster, "op", leader).Board("default")
			res, err := writer.Append(ctx, "facts/a", []byte("1"), client.AppendOptions{})
			ok(t, "the write that every node has", res, err)
			time.Sleep(time.Second)
			cluster.Isolate(follower)
			defer time.AfterFunc(lag, func() { cluster.Rejoin(follower) }).Stop()
			res, err = writer.Append(ctx, "facts/a", []byte("2"), client.AppendOptions{})
			ok(t, "the write that the follower lacks", res, err)

			reader := dial(t, cluster, "reader", cluster.Addrs()[follower], leader).Board("default")
			w, err := reader.Watch(ctx, client.WatchOptions{Patterns: []string{"facts/*"}, FromRev: 1, NoFollow: true})
			events, reached := 0, uint64(0)
			for err == nil {
				var m client.Message
				if m, err = w.Next(ctx); m.Event != nil {
					events++
				}
				reached = max(reached, m.Rev)
			}
			if err != io.EOF || events != 2 || reached < res.Rev {
				t.Errorf("with a lag of %v: %d events up to rev %d, then %v; want 2 up to rev %d", lag, events, reached, err, res.Rev)
			}
		})
	}
}
