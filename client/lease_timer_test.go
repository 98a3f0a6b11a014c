package client_test

import (
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
)

func TestALeaseRunsOutAlsoIfAnotherHandleOfItsLoopHasClaimedItAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0))
		b.postMany(1, 8)
		id := b.loop().ID()
		var leases []*client.Lease
		for range 2 {
			lease, res, err := b.AttachLoop(id).Claim(t.Context(), jobKey(0), client.ClaimOptions{Duration: 5 * time.Second})
			ok(t, "claim", res, err)
			leases = append(leases, lease)
		}
		for i, lease := range leases {
			select {
			case <-lease.Lost():
			case <-time.After(6 * time.Second):
				t.Errorf("the lease of handle %d outlived its deadline", i)
			}
		}
	})
}
