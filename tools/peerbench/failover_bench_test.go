package main

import (
	"context"
	"flag"
	"slices"
	"sync"
	"testing"
	"time"

	"raftboard/cmd/raftboard/bench"
	"raftboard/internal/concurrent"
)

var failovers = flag.Int("failovers", 100, "how often BenchmarkFailovers kills the leader")

const (
	writesBeforeKill = 150 * time.Millisecond
	restAfterReturn  = 300 * time.Millisecond
)

// BenchmarkFailovers kills the leader of one cluster again and again. It reports the time without any acknowledged
// write, as the workload failover does, and the time for which the unluckiest caller waited.
func BenchmarkFailovers(b *testing.B) {
	nodes, err := startBoard(b.Context(), currentBinary(b), benchDir(b), onLoopback, gapCallers/2, false, nil)
	stopOn(b, err)
	defer nodes.cluster.Close()
	var ofAll, ofCaller []float64
	for range *failovers {
		all, caller := failOver(b, nodes)
		ofAll, ofCaller = append(ofAll, all.Seconds()*1000), append(ofCaller, caller.Seconds()*1000)
	}
	for name, times := range map[string][]float64{"gap": ofAll, "caller": ofCaller} {
		b.Logf("%s, in ms: %.0f", name, times)
		b.ReportMetric(middleOf(times), name+"-median-ms")
		b.ReportMetric(slices.Max(times)/middleOf(times), name+"-slowest/median")
	}
}

// watchedWork keeps the gaps of each caller.
type watchedWork struct {
	bench.Work
	callers [gapCallers]gaps
}

func (w *watchedWork) do(ctx context.Context, caller int) error {
	err := w.Do(ctx, caller)
	if err == nil {
		w.callers[caller].acknowledged()
	}
	return err
}

// awaitEach waits for the next acknowledgement of each caller, and returns the longest gap of any.
func (w *watchedWork) awaitEach(b *testing.B) (longest time.Duration) {
	ctx, cancel := context.WithTimeout(b.Context(), gapWithin)
	defer cancel()
	for i, began := 0, time.Now(); i < gapCallers; {
		if acknowledged, gap := w.callers[i].since(began); acknowledged {
			i, longest = i+1, max(longest, gap)
		} else {
			stopOn(b, concurrent.Sleep(ctx, lookEvery))
		}
	}
	return longest
}

func failOver(b *testing.B, nodes *board) (ofAll, ofCaller time.Duration) {
	ctx := b.Context()
	opened, err := nodes.open(ctx, gapCallers)
	stopOn(b, err)
	p := opened.(boardPlace)
	work, all := &watchedWork{}, &gaps{}
	work.Work, err = p.work(ctx, underFailures)
	stopOn(b, err)
	writing, stop := context.WithCancel(ctx)
	var writers sync.WaitGroup
	for i := range gapCallers {
		writers.Go(func() { all.write(writing, bench.Work{Do: work.do}, i) })
	}
	work.awaitEach(b)
	stopOn(b, concurrent.Sleep(ctx, writesBeforeKill))
	all.begin()
	for i := range work.callers {
		work.callers[i].begin()
	}
	p.leader.Kill()
	work.awaitEach(b) // these answers may be the dead leader's
	ofCaller = work.awaitEach(b)
	_, ofAll = all.since(time.Now())
	stop()
	writers.Wait()

	stopOn(b, p.close(ctx))
	stopOn(b, nodes.cluster.Restart(p.leader))
	awaitReady(b, nodes.cluster, p.leader)
	stopOn(b, concurrent.Sleep(ctx, restAfterReturn))
	return ofAll, ofCaller
}
