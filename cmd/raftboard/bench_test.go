package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

// BenchmarkAcknowledged writes to three node processes with disks of their own, 64 workers at
// once, each with one write on its way. A write is acknowledged once two disks have it; what a
// kind of write costs the nodes shows where they share the cores of one machine.
func BenchmarkAcknowledged(b *testing.B) {
	c := launchTrio(b)
	c.awaits("ready", ready(3))
	cl, err := client.Dial(client.Config{Endpoints: strings.Split(c.endpoints, ","), As: "orc"})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { cl.Close() })
	const workers = 64
	ctx, board := context.Background(), cl.Board("default")
	loops := make([]*client.Loop, workers)
	for w := range loops {
		if loops[w], err = board.OpenLoop(ctx, client.LoopOptions{}); err != nil {
			b.Fatal(err)
		}
		if _, err := board.DefinePhases(ctx, &boardpb.PhaseSpec{Id: fmt.Sprintf("p%d", w)}); err != nil {
			b.Fatal(err)
		}
	}
	value := []byte(`{"found":"nothing in particular","lines":120}`)
	versions, leases := make([]uint64, workers), make([]*client.Lease, workers)
	for _, kind := range []struct {
		name  string
		write func(w, n int) (*boardpb.Result, error)
	}{
		{"set", func(w, n int) (*boardpb.Result, error) {
			return loops[w].Set(ctx, fmt.Sprintf("results/orc/%d", w), value, client.SetOptions{Overwrite: true})
		}},
		{"append", func(w, n int) (*boardpb.Result, error) {
			return loops[w].Append(ctx, fmt.Sprintf("facts/%d", w), value, client.AppendOptions{})
		}},
		{"claim or release", func(w, n int) (res *boardpb.Result, err error) {
			if lease := leases[w]; lease != nil {
				leases[w] = nil
				return lease.GiveBack(ctx)
			}
			leases[w], res, err = loops[w].Claim(ctx, fmt.Sprintf("claims/%d", w), client.ClaimOptions{})
			return res, err
		}},
		{"phase write", func(w, n int) (*boardpb.Result, error) {
			op := &boardpb.PhaseWrite{Phase: fmt.Sprintf("p%d", w), Patch: fmt.Appendf(nil, `{"lines":%d}`, n), VersionRead: &versions[w]}
			res, err := loops[w].WritePhase(ctx, op)
			versions[w] = res.GetVersion()
			return res, err
		}},
	} {
		b.Run(kind.name, func(b *testing.B) {
			var next atomic.Int64
			var all sync.WaitGroup
			for w := range workers {
				all.Go(func() {
					for n := next.Add(1); n <= int64(b.N); n = next.Add(1) {
						if res, err := kind.write(w, int(n)); err != nil || res.Outcome != boardpb.Outcome_OUTCOME_OK {
							b.Errorf("%v, %v", res, err)
							return
						}
					}
				})
			}
			all.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "writes/s")
		})
	}
}
