package main

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/tracecontext"
)

// BenchmarkTraces shows on three node processes what it costs that items carry a trace context.
func BenchmarkTraces(b *testing.B) { startSteering(b, *steeringRounds).tracedItems(30_000) }

func TestTheTracesBenchmarkAddsUpAtASmallSize(t *testing.T) {
	t.Parallel()
	got := &reportedMetrics{T: t, byUnit: map[string]float64{}}
	startSteering(got, 1).tracedItems(10)
	if n := got.byUnit["traced-x-plain"]; !(n > 0) || math.IsInf(n, 0) {
		t.Errorf("the ratio is %v", n)
	}
}

// tracedItems posts and runs items without and with a trace context. The two take turns at going first.
func (s *steeringBench) tracedItems(n int) {
	traces := []client.Trace{{}, {Parent: tracecontext.ParentExample}}
	figures := roundFigures{}
	for round := range s.rounds {
		var perSecond [2]float64
		for turn := range traces {
			i := (round + turn) % len(traces)
			perSecond[i] = s.runTraced(fmt.Sprint("traces-", round, "-", i), traces[i], n)
		}
		figures.add("plain-items/s", perSecond[0])
		figures.add("traced-x-plain", perSecond[1]/perSecond[0])
	}
	s.reportMedians(figures)
}

func (s *steeringBench) runTraced(name string, trace client.Trace, n int) (perSecond float64) {
	ctx := s.b.Context()
	board, loop := s.roomyBoard(name)
	s.check(loop.Close(ctx))
	items := make([]*boardpb.Item, n)
	for i := range items {
		items[i] = &boardpb.Item{Key: fmt.Sprint("claims/", i), Value: []byte("1")}
	}
	began := time.Now()
	_, err := board.PostAll(client.WithTrace(ctx, trace), items, client.PostAllOptions{})
	s.check(err)
	s.check(board.Work(ctx, client.WorkOptions{Pattern: "claims/*", Concurrency: min(n, 256), UntilEmpty: true, MaxAttempts: 1},
		func(_ context.Context, lease *client.Lease) (client.Done, error) {
			if lease.Trace() != trace {
				return client.Done{}, fmt.Errorf("the trace context is %v", lease.Trace())
			}
			return client.Done{}, nil
		}))
	took := time.Since(began)
	s.expectCounts(board, "claims/*", &boardpb.NamespaceCounts{Done: uint64(n)})
	_, err = s.Client.DeleteBoard(ctx, name)
	s.check(err)
	return float64(n) / took.Seconds()
}
