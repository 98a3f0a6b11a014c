package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport"
	"raftboard/transport/clustertest"
	wirepb "raftboard/transport/pb"
)

func TestASlowSearchOrCountOfRoomGetsOneTryWithAllItsTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var tries atomic.Int32
		cluster := clustertest.Start(t, clustertest.Options{Configure: func(_ int, cfg *transport.Config) {
			cfg.Hooks.AfterRead = func(context.Context, *transport.Exchange) error {
				tries.Add(1)
				time.Sleep(15 * time.Second)
				return nil
			}
		}})
		cluster.WaitReady()
		c, err := client.Dial(client.Config{Endpoints: cluster.Addrs(), Dialer: cluster.Dial, As: "ann", Timeout: 20 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		if _, _, err := c.Board("default").Find(t.Context(), &wirepb.FindQuery{Text: "x"}, client.ReadOptions{}); err != nil || tries.Load() != 1 {
			t.Errorf("%d tries: %v", tries.Load(), err)
		}
		if _, _, err := c.Board("default").StatsWithRoom(t.Context(), client.ReadOptions{}); err != nil || tries.Load() != 2 {
			t.Errorf("%d tries for the room: %v", tries.Load()-1, err)
		}
	})
}
