package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var (
	steeringItems  = flag.Int("steering-items", queueBacklog, "items that BenchmarkSteering changes, and claims behind")
	steeringRounds = flag.Int("steering-rounds", 5, "rounds of each part of BenchmarkSteering")
)

// BenchmarkSteering shows on three node processes what it costs to steer a large queue. It fails if an
// operation or the board counts other items than expected.
func BenchmarkSteering(b *testing.B) {
	if *steeringItems < 1 || *steeringRounds < 1 {
		b.Fatal("-steering-items and -steering-rounds take 1 or more")
	}
	b.Run("bulk", func(b *testing.B) { startSteering(b, *steeringRounds).bulk(*steeringItems) })
	b.Run("fanout", func(b *testing.B) { startSteering(b, *steeringRounds).fanOut(*steeringItems) })
	b.Run("claim", func(b *testing.B) { startSteering(b, *steeringRounds).claimBehind(*steeringItems, 400) })
	b.Run("rate", func(b *testing.B) { startSteering(b, *steeringRounds).underRate(200, time.Second, 5) })
}

type reportedMetrics struct {
	*testing.T
	byUnit map[string]float64
}

func (r *reportedMetrics) ReportMetric(n float64, unit string) { r.byUnit[unit] = n }

// steeringBench takes each figure once in every round, and reports the median.
type steeringBench struct {
	*scale
	rounds int
}

func startSteering(b reporter, rounds int) *steeringBench {
	s := startScale(b)
	s.check(s.AwaitLevel(b.Context()))
	return &steeringBench{s, rounds}
}

// roundFigures are the figures of all rounds, by their unit.
type roundFigures map[string][]float64

func (f roundFigures) add(unit string, n float64) { f[unit] = append(f[unit], n) }

func (s *steeringBench) reportMedians(f roundFigures) {
	for unit, all := range f {
		slices.Sort(all)
		s.b.ReportMetric((all[(len(all)-1)/2]+all[len(all)/2])/2, unit)
		if strings.Contains(unit, "x-") {
			s.b.Logf("%s: from %.2f to %.2f", unit, all[0], all[len(all)-1])
		}
	}
}

func (s *steeringBench) roomyBoard(name string) (*client.Board, *client.Loop) {
	settings := state.DefaultSettings()
	settings.MaxBoardBytes = state.MaxBoardBytes
	return s.queueBoard(name, settings)
}

func (s *steeringBench) setRule(board *client.Board, rule *boardpb.QueueSet) {
	s.b.Helper()
	res, err := board.SetQueue(s.b.Context(), rule)
	if s.check(err); res.GetTally().GetChanged() != 1 {
		s.b.Fatalf("the rule %v was answered with %v", rule, res)
	}
}

func (s *steeringBench) expectCounts(board *client.Board, pattern string, want *boardpb.NamespaceCounts) {
	s.b.Helper()
	queue, _, err := board.Queue(s.b.Context(), pattern, client.ReadOptions{})
	s.check(err)
	got := queue.GetCounts()
	if want.Pattern, want.Entries = got.GetPattern(), got.GetEntries(); !proto.Equal(got, want) {
		s.b.Fatalf("the board %s counts %v, want %v", board.Name(), got, want)
	}
}

// bulk takes a new board through every operation in each round, so that all of them meet the same noise as the post.
func (s *steeringBench) bulk(items int) {
	ctx, n := s.b.Context(), uint64(items)
	value := fmt.Appendf(nil, "%q", strings.Repeat("x", 254))
	all := client.Selection{Pattern: "claims/*"}
	cancelled := client.Selection{Pattern: all.Pattern, Statuses: []boardpb.ItemStatus{boardpb.ItemStatus_ITEM_STATUS_CANCELLED}}
	changedAll := func(got client.Steered, err error) {
		s.b.Helper()
		if s.check(err); got != (client.Steered{Changed: n}) {
			s.b.Fatalf("the operation counted %+v, want %d changed items", got, n)
		}
	}
	write := s.smallWriter()
	figures, writes := roundFigures{}, map[string][]time.Duration{}
	for round := range s.rounds {
		board, loop := s.roomyBoard(fmt.Sprint("bulk-", round))
		timed := func(name string, then *boardpb.NamespaceCounts, work func()) (seconds float64) {
			writes[name] = append(writes[name], latenciesDuring(func() {
				began := time.Now()
				work()
				seconds = time.Since(began).Seconds()
			}, write)...)
			s.expectCounts(board, all.Pattern, then)
			return seconds
		}
		ready := &boardpb.NamespaceCounts{Ready: n}
		posting := timed("post", ready, func() { s.postItems(board, "claims/", items, value) })
		figures.add("post-items/s", float64(items)/posting)
		setPaused := func(name string, paused bool) {
			figures.add(name+"-ms", 1000*timed(name, ready, func() { s.setRule(board, &boardpb.QueueSet{Pattern: all.Pattern, Paused: &paused}) }))
		}
		change := func(name string, then *boardpb.NamespaceCounts, work func()) {
			figures.add(name+"-x-post", posting/timed(name, then, work))
		}
		setPaused("pause", true)
		setPaused("resume", false)
		change("edit", ready, func() { changedAll(board.Edit(ctx, all, client.Changes{Priority: new(uint32(1))})) })
		change("cancel", &boardpb.NamespaceCounts{Cancelled: n}, func() { changedAll(board.Cancel(ctx, all, client.CancelOptions{})) })
		change("retry-cancelled", ready, func() { changedAll(board.Retry(ctx, cancelled, client.RetryOptions{})) })
		s.parkItems(loop, all.Pattern, items)
		change("retry-parked", ready, func() { changedAll(board.Retry(ctx, all, client.RetryOptions{})) })
		s.check(loop.Close(ctx))
		_, err := s.Client.DeleteBoard(ctx, board.Name())
		s.check(err)
	}
	s.reportMedians(figures)
	s.reportWrites(writes)
}

// smallWriter writes to a board of its own.
func (s *steeringBench) smallWriter() func() {
	_, small := s.roomyBoard(fmt.Sprint("small-", rand.Uint32()))
	return func() {
		res, err := small.Set(s.b.Context(), "results/scale/x", []byte("1"), client.SetOptions{Overwrite: true})
		if res.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
			s.b.Errorf("a small write was answered with %v, %v", res, err)
		}
	}
}

func (s *steeringBench) reportWrites(writes map[string][]time.Duration) {
	for name, took := range writes { // of all rounds together, because a median would hide a rare stall
		slices.Sort(took)
		s.b.ReportMetric(took[len(took)*99/100].Seconds()*1000, name+"-write-p99-ms")
		s.b.ReportMetric(took[len(took)-1].Seconds()*1000, name+"-write-max-ms")
	}
}

func (s *steeringBench) parkItems(loop *client.Loop, pattern string, items int) {
	group, ctx := errgroup.WithContext(s.b.Context())
	group.SetLimit(200)
	for range items {
		group.Go(func() error {
			lease, res, err := loop.ClaimNext(ctx, pattern, client.ClaimOptions{})
			if lease == nil {
				return errors.Join(err, errors.New(res.GetMessage()))
			}
			_, err = lease.Park(ctx, "the server is down")
			return err
		})
	}
	s.check(group.Wait())
}

// claimBehind has one board for each way to hold a backlog back, and one without a backlog. It claims on them in turn,
// by a pattern that also matches the backlog.
func (s *steeringBench) claimBehind(items, claimsPerRound int) {
	const backlog = "claims/backlog-*"
	ctx, n, claims := s.b.Context(), uint64(items), s.rounds*claimsPerRound
	queues := []struct {
		name    string
		rule    *boardpb.QueueSet
		backlog *boardpb.NamespaceCounts // what it must count at the end
		board   *client.Board
		loop    *client.Loop
	}{
		{name: "none", backlog: &boardpb.NamespaceCounts{}},
		{name: "paused", rule: &boardpb.QueueSet{Pattern: backlog, Paused: new(true)}, backlog: &boardpb.NamespaceCounts{Ready: n}},
		{name: "running-limit", rule: &boardpb.QueueSet{Pattern: backlog, MaxRunning: new(uint32(1))},
			backlog: &boardpb.NamespaceCounts{Ready: n, Held: 1}},
		{name: "rate-limit", rule: &boardpb.QueueSet{Pattern: backlog, Rate: &boardpb.Rate{Count: 1, PerMs: (24 * time.Hour).Milliseconds()}},
			backlog: &boardpb.NamespaceCounts{Ready: n, Held: 1}},
		{name: "assigned", backlog: &boardpb.NamespaceCounts{Ready: n, Assigned: n}},
	}
	for i := range queues {
		q := &queues[i]
		q.board, q.loop = s.roomyBoard(q.name)
		s.postItems(q.board, "claims/backlog-", int(q.backlog.Ready+q.backlog.Held), []byte("1"))
		if q.rule != nil {
			s.setRule(q.board, q.rule)
		}
		if q.backlog.Held > 0 { // this grant uses up the limit
			_, _, err := q.loop.Claim(ctx, "claims/backlog-0", client.ClaimOptions{})
			s.check(err)
		}
		if q.backlog.Assigned > 0 {
			_, err := q.board.Edit(ctx, client.Selection{Pattern: backlog}, client.Changes{Assignee: new("other")})
			s.check(err)
		}
		s.postItems(q.board, "claims/free-", claims, []byte("1"))
	}
	figures := roundFigures{}
	for range s.rounds {
		total := make([]time.Duration, len(queues))
		for i := range claimsPerRound * len(queues) {
			took, err := finishOne(ctx, queues[i%len(queues)].loop, "claims/*", nil)
			s.check(err)
			total[i%len(queues)] += took
		}
		figures.add("ms-behind-none", total[0].Seconds()*1000/float64(claimsPerRound))
		for i, q := range queues[1:] {
			figures.add("x-behind-"+q.name, total[i+1].Seconds()/total[0].Seconds())
		}
	}
	for _, q := range queues {
		s.expectCounts(q.board, backlog, q.backlog)
		s.expectCounts(q.board, "claims/free-*", &boardpb.NamespaceCounts{Done: uint64(claims)})
	}
	s.reportMedians(figures)
}

// underRate lets workers wait at a limit of count grants in a window. The first count grants are free, so it
// measures the time from each of them to the grant that comes so many windows later.
func (s *steeringBench) underRate(count int, window time.Duration, windows int) {
	const workers = 16
	figures := roundFigures{}
	for round := range s.rounds {
		board, _ := s.roomyBoard(fmt.Sprint("rate-", round))
		granted := make([]time.Duration, count*(windows+1))
		s.postItems(board, "claims/", len(granted), []byte("1"))
		s.setRule(board, &boardpb.QueueSet{Pattern: "claims/*", Rate: &boardpb.Rate{Count: uint32(count), PerMs: window.Milliseconds()}})
		var grants atomic.Int64
		began := time.Now()
		ctx, drain := context.WithCancel(s.b.Context())
		err := board.Work(ctx, client.WorkOptions{Pattern: "claims/*", Concurrency: workers, UntilEmpty: true},
			func(context.Context, *client.Lease) (client.Done, error) {
				i := int(grants.Add(1))
				if i <= len(granted) {
					granted[i-1] = time.Since(began)
				}
				if i == len(granted) {
					drain()
				}
				return client.Done{}, nil
			})
		drain()
		if s.check(err); int(grants.Load()) != len(granted) {
			s.b.Fatalf("%d items were granted %d times", len(granted), grants.Load())
		}
		s.expectCounts(board, "claims/*", &boardpb.NamespaceCounts{Done: uint64(len(granted))})
		var total time.Duration
		for i := range count {
			total += granted[count*windows+i] - granted[i]
		}
		figures.add("grants/s", float64(count*windows)/(total.Seconds()/float64(count)))
	}
	s.reportMedians(figures)
}
