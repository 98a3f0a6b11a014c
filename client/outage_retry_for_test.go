//go:build medium || long

package client_test

import (
	"testing"
	"time"

	"raftboard/client"
)

// Only one idle slot of a worker waits on the board, and yet the slot that the board prefers must get to ask.
func TestUnderRetryForTheIdleSlotsOfAWorkerHoldNoItemUp(t *testing.T) {
	t.Parallel()
	const s = time.Second
	slots := func(n int) client.WorkOptions { return client.WorkOptions{Concurrency: n, RetryFor: 20 * s} }
	for name, run := range map[string]troubledRun{
		"one bad item":         {items: 1, bad: itemsBetween(0, 1), machines: []machine{{opts: slots(8)}}, within: 30 * s},
		"a third are bad":      {items: 30, job: s, bad: func(n int) bool { return n%3 == 0 }, machines: []machine{{opts: slots(16)}}, within: 30 * s},
		"bad items in batches": {items: 20, job: s, bad: itemsBetween(3, 6), machines: []machine{{opts: slots(3), batch: 4}}, within: 30 * s},
		"two workers":          {items: 4, job: s, bad: itemsBetween(0, 2), machines: []machine{{opts: slots(3)}, {opts: slots(3)}}, within: 30 * s},
		"two dead slots":       {items: 30, job: s, machines: []machine{{opts: slots(4), job: deadSlots(0, 1)}}, within: 30 * s},
		"an outage in batches": {items: 60, job: s, outage: [2]time.Duration{0, 10 * s}, machines: []machine{{opts: slots(4), batch: 8}}, within: 40 * s},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Log(run.play(t))
		})
	}
}
