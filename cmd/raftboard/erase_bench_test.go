package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
)

const (
	erasedItems  = 1000
	scrubWriters = 32
	scrubLeases  = 100
	scrubLease   = 3 * time.Second
)

// BenchmarkErasure shows on three node processes what an erasure costs, and what its scrub costs the other users.
// The goals are that writes keep half their rate, and that a minute of erasures causes three scrubs at most.
func BenchmarkErasure(b *testing.B) {
	for _, records := range []int{25_000, 250_000} {
		b.Run(fmt.Sprint(records), func(b *testing.B) {
			s := startSteering(b, 5)
			board, loop := s.roomyBoard("erasure")
			value := fmt.Appendf(nil, "%q", strings.Repeat("x", 254))
			s.postItems(board, "claims/stay-", records, value)
			leases := s.holdLeases(loop)
			s.timeErasures(board, value)
			s.countScrubs(board)
			for _, lease := range leases {
				_, err := lease.Complete(b.Context(), []byte("1"), "") // fails if the lease was lost
				s.check(err)
			}
		})
	}
}

func (s *steeringBench) holdLeases(loop *client.Loop) (leases []*client.Lease) {
	for range scrubLeases {
		lease, _, err := loop.ClaimNext(s.b.Context(), "claims/stay-*", client.ClaimOptions{Duration: scrubLease})
		s.check(err)
		leases = append(leases, lease)
	}
	return leases
}

func (s *steeringBench) timeErasures(board *client.Board, value []byte) {
	ctx, figures := s.b.Context(), roundFigures{}
	for range s.rounds {
		s.postItems(board, "claims/gone-", erasedItems, value)
		s.pause(30 * time.Second) // the nodes rest after a scrub, which would pass for a part of the next one
		began := time.Now()
		erased, err := board.Erase(ctx, []string{"claims/gone-*"}, client.EraseOptions{})
		figures.add("erase-ms", time.Since(began).Seconds()*1000)
		if s.check(err); erased.Records != erasedItems {
			s.b.Fatalf("the erasure counted %+v", erased)
		}
		scrubbing := s.writesDuring(board, func() {
			_, err := s.Client.Cluster().AwaitScrub(ctx, erased.ScrubPoint, 10*time.Minute)
			s.check(err)
		})
		figures.add("scrub-s", time.Since(began).Seconds())
		usual := s.writesDuring(board, func() { s.pause(5 * time.Second) })
		figures.add("writes/s", mean(usual))
		figures.add("x-writes", mean(scrubbing)/mean(usual))
		figures.add("x-writes-worst-second", slices.Min(scrubbing)/mean(usual))
	}
	s.reportMedians(figures)
}

// countScrubs spreads a hundred erasures over a minute.
func (s *steeringBench) countScrubs(board *client.Board) {
	scrubs := func() (counts []float64) {
		for _, node := range s.Nodes {
			counts = append(counts, s.metric(node, "raftboard_scrubs_total"))
		}
		return counts
	}
	s.postItems(board, "claims/gone-", 100, []byte("1"))
	before, last := scrubs(), client.Erased{}
	for i, pace := 0, time.Tick(600*time.Millisecond); i < 100; i++ {
		var err error
		last, err = board.Erase(s.b.Context(), []string{fmt.Sprint("claims/gone-", i)}, client.EraseOptions{})
		s.check(err)
		<-pace
	}
	_, err := s.Client.Cluster().AwaitScrub(s.b.Context(), last.ScrubPoint, 10*time.Minute)
	s.check(err)
	most := 0.0
	for i, count := range scrubs() {
		most = max(most, count-before[i])
	}
	s.b.ReportMetric(most, "scrubs/100-erasures")
}

// writesDuring writes as fast as it can while work runs, and returns the writes of each second.
func (s *steeringBench) writesDuring(board *client.Board, work func()) (perSecond []float64) {
	ctx, stop := context.WithCancel(s.b.Context())
	defer stop()
	var written atomic.Int64
	var group errgroup.Group
	for w := range scrubWriters {
		group.Go(func() error {
			for ctx.Err() == nil {
				if _, err := board.Set(s.b.Context(), fmt.Sprint("results/scale/", w), []byte("1"), client.SetOptions{Overwrite: true}); err != nil {
					return err
				}
				written.Add(1)
			}
			return nil
		})
	}
	group.Go(func() error {
		for tick, last := time.Tick(time.Second), time.Now(); ctx.Err() == nil; last = time.Now() {
			select {
			case <-tick:
				perSecond = append(perSecond, float64(written.Swap(0))/time.Since(last).Seconds())
			case <-ctx.Done():
			}
		}
		return nil
	})
	work()
	stop()
	s.check(group.Wait())
	return perSecond
}

func (s *steeringBench) pause(d time.Duration) { <-time.After(d) }

func mean(all []float64) (sum float64) {
	for _, n := range all {
		sum += n
	}
	return sum / float64(len(all))
}
