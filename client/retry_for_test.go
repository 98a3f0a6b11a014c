//go:build medium || long

package client_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func everyNth(step, from, until int) (items []int) {
	for n := from; n < until; n += step {
		items = append(items, n)
	}
	return items
}

func TestARunWithRetryForEndsWhenOneExpects(t *testing.T) {
	t.Parallel()
	const s, m = time.Second, time.Minute
	for name, c := range map[string]struct {
		run         retriedRun
		ends        period
		failedCalls int // at most
	}{
		"five seconds of outage":       {retriedRun{items: 3, workers: []int{4}, outages: []period{{0, 5 * s}}}, period{5 * s, 12 * s}, 9},
		"thirty seconds of outage":     {retriedRun{items: 3, workers: []int{1, 1}, outages: []period{{0, 30 * s}}}, period{30 * s, 45 * s}, 15},
		"a third is bad":               {retriedRun{items: 30, workers: []int{16}, bad: everyNth(3, 0, 30)}, period{3 * m, 210 * s}, 100},
		"a third is bad, and says so":  {retriedRun{items: 30, workers: []int{16}, bad: everyNth(3, 0, 30), saysSo: true}, period{0, 4 * s}, 10},
		"a bad block":                  {retriedRun{items: 90, workers: []int{1}, bad: everyNth(1, 20, 50)}, period{3 * m, 5 * m}, 270},
		"a bad item in a batch":        {retriedRun{items: 64, workers: []int{2}, batch: 8, bad: []int{3, 40}}, period{3 * m, 210 * s}, 20},
		"a dead slot":                  {retriedRun{items: 40, workers: []int{4}, deadSlots: 1}, period{0, 20 * s}, 12},
		"a dead slot beside long jobs": {retriedRun{items: 2, workers: []int{2}, deadSlots: 1, job: 4 * m}, period{8 * m, 9 * m}, 10},
		"a dead slot in a long run":    {retriedRun{items: 40, workers: []int{2}, deadSlots: 1, job: 30 * s}, period{20 * m, 22 * m}, 120},
		"a broken machine":             {retriedRun{items: 2, workers: []int{2, 1}, deadSlots: 2, job: 4 * m}, period{8 * m, 9 * m}, 10},
		"one of two providers is down": {retriedRun{items: 60, workers: []int{4}, teams: 2, onlyTeam0: true, outages: []period{{0, 2 * m}}}, period{2 * m, 4 * m}, 210},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.run.retryFor = 3 * m
			calls := c.run.play(t)
			if calls.took < c.ends.from || calls.took > c.ends.until || calls.failed > c.failedCalls {
				t.Errorf("it took %v and %d failed calls", calls.took, calls.failed)
			}
		})
	}
}

func TestRetryForParksExactlyTheBadItems(t *testing.T) {
	t.Parallel()
	playDrawnRuns(t, 0, 3)
}

func playDrawnRuns(t *testing.T, from, until uint64) {
	for seed := from; seed < until; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			run := drawRetriedRun(rand.New(rand.NewPCG(seed, 0)))
			t.Logf("%+v", run)
			run.play(t)
		})
	}
}

// drawRetriedRun draws sizes and times on a logarithmic scale, because small fleets and queues are the hard ones.
func drawRetriedRun(dice *rand.Rand) retriedRun {
	upTo := func(most int) int { return int(math.Round(math.Pow(float64(most), dice.Float64()))) }
	seconds := func(n int) time.Duration { return time.Duration(n) * time.Second }
	slots := upTo(64)
	r := retriedRun{items: upTo(1000), job: seconds(upTo(20)), teams: upTo(3), fair: dice.IntN(3) == 0}
	for left := slots; left > 0; left -= r.workers[len(r.workers)-1] {
		r.workers = append(r.workers, 1+dice.IntN(left))
	}
	if slots > 1 {
		r.deadSlots = dice.IntN(2)
	}
	if dice.IntN(4) == 0 {
		r.batch = 1 + upTo(15)
	}
	r.bad = dice.Perm(r.items)[:upTo(r.items/3+2)-1]

	// The first outage begins while there is work.
	down, at := retriedFor-5*time.Minute, time.Duration(dice.Int64N(int64(r.job)))*time.Duration(r.items/slots/max(1, r.batch))
	cuts := []time.Duration{0, down}
	for range []int{0, 1, 1, 3}[dice.IntN(4)] {
		cuts = append(cuts, time.Duration(dice.Int64N(int64(down))))
	}
	slices.Sort(cuts)
	// An item can sleep through each gap, which then counts like an outage. The five minutes allow for one such pause.
	longestGap := 600
	if gaps := len(cuts) - 2; gaps > 1 {
		longestGap = 300 / gaps
	}
	for i, cut := range cuts[1:] {
		r.outages = append(r.outages, period{at, at + cut - cuts[i]})
		at = r.outages[i].until + seconds(dice.IntN(longestGap))
	}
	at = 0
	for i := range dice.IntN(3) {
		at += seconds(upTo(1800))
		r.pauses = append(r.pauses, period{at, at + seconds(upTo(3600))})
		at = r.pauses[i].until
	}
	return r
}
