package client_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	"raftboard/transport/clustertest"
)

func TestLateAcknowledgementsKeepLeases(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		lease, delay time.Duration
		loops        int
	}{{5 * time.Second, time.Second, 2500}, {5 * time.Second, 3 * time.Second, 1}, {15 * time.Second, 2 * time.Second, 1}, {30 * time.Second, 5 * time.Second, 1}} {
		t.Run(fmt.Sprint(tc.lease, tc.delay, tc.loops), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := clustertest.Start(t, clustertest.Options{Nodes: 1})
				ctx, b := t.Context(), dial(t, cluster, "w1", cluster.Addrs()...).Board("default")
				leases := make([]*client.Lease, tc.loops)
				concurrently(t, 250, tc.loops, func(i int) error {
					l, err := b.OpenLoop(ctx, client.LoopOptions{})
					if err == nil {
						leases[i], _, err = l.Claim(ctx, fmt.Sprint("claims/", i), client.ClaimOptions{Duration: tc.lease})
					}
					return err
				})
				for i := range 10 { // keepalives do not cover a lease that was let go and claimed again
					l, key := leases[0].Loop(), fmt.Sprint("claims/again-", i)
					claim(t, ctx, l, key, tc.lease).LetGo()
					time.Sleep(10 * time.Millisecond)
					leases = append(leases, claim(t, ctx, l, key, tc.lease))
				}
				cluster.Net.SetShape(cluster.Member(0).Host, clustertest.Others, clustertest.Shape{Delay: tc.delay})
				time.Sleep(3 * tc.lease)
				if i := slices.IndexFunc(leases, isLost); i >= 0 {
					t.Errorf("%v lease, answers %v late: %+v", tc.lease, tc.delay, leases[i].Ended())
				}
				if left := time.Until(leases[0].Deadline()); left > tc.lease-tc.delay {
					t.Errorf("%v are left, so the renewal was not counted from when it was sent", left)
				}
			})
		})
	}
}
