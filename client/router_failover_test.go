//go:build medium || long

package client_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestNoCallerWaitsMuchLongerThanTheElectionAfterALeaderIsKilled(t *testing.T) {
	t.Parallel()
	const ms, callers, rounds = time.Millisecond, 16, 6
	for _, patience := range []time.Duration{350 * ms, 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			cluster := clustertest.Start(t, clustertest.Options{Hop: ms})
			loop := openLoop(t, dial(t, cluster, "w1", cluster.Addrs()...), client.LoopOptions{})
			var waits []time.Duration
			for round := range rounds {
				cluster.WaitReady()
				time.Sleep(2 * time.Second)
				leader := cluster.Leader()
				var all sync.WaitGroup
				for caller := range callers {
					all.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), patience)
						defer cancel()
						if _, err := loop.Set(ctx, fmt.Sprint("claims/", round, "-", caller), []byte("{}"), client.SetOptions{}); err != nil {
							t.Error(err)
						}
					})
				}
				time.Sleep(time.Duration(round) * ms / 2)
				began := time.Now()
				var killed sync.WaitGroup
				killed.Go(func() { cluster.Kill(leader) })
				all.Wait()
				waits = append(waits, time.Since(began))
				killed.Wait()
				cluster.Restart(leader)
			}
			if t.Log(waits); slices.Max(waits) > 250*ms { // each refused connection takes 50 ms in this network
				t.Errorf("callers with a deadline of %v waited for up to %v", patience, slices.Max(waits))
			}
		})
	}
}
