//go:build medium || long

package client_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
)

func TestALeaseCountsTheTimeThatTheMachineSlept(t *testing.T) {
	t.Parallel()
	const duration = time.Minute
	// After the shorter sleep, the lease would end before its next regular renewal.
	for sleep, lost := range map[time.Duration]bool{time.Hour: true, duration - 4*time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			c := newStage(t, "n1:1").client(client.Config{}, "n1:1")
			var woke atomic.Pointer[time.Time]
			c.SetSleptSince(func(deadline time.Time) time.Duration {
				if at := woke.Load(); at != nil && !deadline.Add(-duration).After(*at) {
					return sleep
				}
				return 0
			})
			lease := claim(t, t.Context(), openLoop(t, c, client.LoopOptions{}), "claims/x", duration)
			woke.Store(new(time.Now()))
			if left := time.Until(lease.Deadline()); left > duration-sleep {
				t.Errorf("%v are left after a sleep of %v", left, sleep)
			}
			for range 3 {
				time.Sleep(2 * time.Second)
				if isLost(lease) != lost {
					t.Fatalf("after a sleep of %v: lost is %v", sleep, !lost)
				}
			}
		})
	}
}
