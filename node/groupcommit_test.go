package node_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/node/nodetest"
)

// Each caller has one command on its way and takes a moment of its own until the next.
func TestCommandsOfManyCallersShareEntriesAndOneAloneDoesNotWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const callers, each = 32, 50
		c := nodetest.Start(t, nodetest.Options{})
		n := c.WaitLeader().Node
		time.Sleep(time.Minute)
		rounds := func(callers int) (took time.Duration, entries uint64) {
			before, began := n.View().Applied(), time.Now()
			var all sync.WaitGroup
			for i := range callers {
				all.Go(func() {
					for j := range each {
						mustPropose(t, n, create(fmt.Sprintf("b%d-%d-%d", callers, i, j)))
						time.Sleep(time.Duration(i) * 30 * time.Microsecond)
					}
				})
			}
			all.Wait()
			return time.Since(began) / each, n.View().Applied() - before
		}
		one, entries := rounds(1)
		if entries > each+2 || one > 3*c.Net.Hop {
			t.Errorf("a command alone takes %v, and %d took %d entries", one, each, entries)
		}
		took, entries := rounds(callers)
		t.Logf("alone %v; %d together %v, %d commands an entry", one, callers, took, callers*each/entries)
		if entries > 3*each || took > 2*one {
			t.Errorf("%d callers take %d entries for %d rounds of %v; one alone has rounds of %v", callers, entries, each, took, one)
		}
	})
}
