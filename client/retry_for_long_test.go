//go:build long && !race

package client_test

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// These tests play hours of outages, for which the race detector is too slow. It sees the same code in the runs of
// retry_for_test.go.

func TestRetryForParksExactlyTheBadItemsOfManyRuns(t *testing.T) {
	t.Parallel()
	playDrawnRuns(t, 3, 100)
}

func TestRetryForParksNothingThatMeetsADeadSlotBetweenTwoOutages(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for _, gap := range []time.Duration{300 * s, 560 * s, 860 * s, 1160 * s} {
		retriedRun{items: 2, workers: []int{2}, deadSlots: 1, outages: []period{{0, gap}, {gap + 480*s, 1980 * s}}}.play(t)
	}
}

func TestRetryForMakesAtMost1000FailedCallsInAnOutageOf20Minutes(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]retriedRun{
		"one worker":     {workers: []int{32}},
		"32 workers":     {workers: slices.Repeat([]int{1}, 32)},
		"batches":        {workers: []int{16, 16}, batch: 8},
		"two fair teams": {workers: slices.Repeat([]int{4}, 8), fair: true, teams: 2},
		"100 fair teams": {workers: []int{32}, fair: true, teams: 100},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run.items, run.outages = 10_000, []period{{10 * time.Second, 20*time.Minute + 10*time.Second}}
			calls := run.play(t)
			t.Logf("%d calls failed", calls.failed)
			if calls.failed > 1000 {
				t.Fail()
			}
		})
	}
}

func TestRetryForResumesWithinTheLengthOfAnOutageOrFiveMinutes(t *testing.T) {
	t.Parallel()
	for _, run := range []retriedRun{{items: 1, workers: []int{1}}, {items: 3, workers: []int{4, 4}}, {items: 200, workers: []int{4}}} {
		for _, seconds := range []time.Duration{1, 3, 6, 19, 36, 69, 262, 519, 1200, 1790} { // most end just after a retry
			length := seconds * time.Second
			t.Run(fmt.Sprintf("%d items after %v", run.items, length), func(t *testing.T) {
				t.Parallel()
				run := run
				run.outages = []period{{0, length}}
				idle := run.play(t).succeeded[0] - length
				t.Logf("work resumed after %v", idle)
				if idle > min(length, 5*time.Minute)+5*time.Second {
					t.Fail()
				}
			})
		}
	}
}

func TestRetryForKeepsTheRateOfAFairTeamWhileTheOtherProviderIsDown(t *testing.T) {
	t.Parallel()
	outage := period{time.Minute, 11 * time.Minute}
	for _, slots := range []int{1, 8} {
		for _, toFail := range []time.Duration{20 * time.Millisecond, 30 * time.Second} {
			t.Run(fmt.Sprintf("%d slots, and a failure takes %v", slots, toFail), func(t *testing.T) {
				t.Parallel()
				calls := retriedRun{items: 300 * slots, workers: []int{slots}, job: 5 * time.Second, toFail: toFail,
					teams: 2, fair: true, onlyTeam0: true, outages: []period{outage}, stopsAfter: outage.until}.play(t)
				before, during := float64(calls.succeededIn(period{0, time.Minute}))/2, float64(calls.succeededIn(outage))/10
				t.Logf("the other team made %.1f calls a minute before, and %.1f during the outage", before, during)
				if during < before/2 {
					t.Fail()
				}
			})
		}
	}
}

func (c *providerCalls) succeededIn(p period) (n int) {
	for _, at := range c.succeeded {
		if p.from <= at && at < p.until {
			n++
		}
	}
	return n
}
