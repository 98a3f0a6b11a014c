package main

import (
	"context"
	"flag"
	"fmt"
	"math"
	"testing"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

var (
	benchGroups     = flag.Int("groups", 10_000, "groups whose items BenchmarkGroups runs")
	benchHeldGroups = flag.Int("held-groups", 100_000, "groups at their limits behind which BenchmarkGroups claims")
)

const groupedItems = "claims/*/**"

// BenchmarkGroups shows on three node processes what limits for each group cost. It fails if other items run than expected.
func BenchmarkGroups(b *testing.B) {
	if *benchGroups < 1 || *benchHeldGroups < 1 || *steeringRounds < 1 {
		b.Fatal("-groups, -held-groups and -steering-rounds take 1 or more")
	}
	b.Run("items", func(b *testing.B) { startSteering(b, *steeringRounds).itemsOfGroups(*benchGroups, 3) })
	b.Run("claim", func(b *testing.B) { startSteering(b, *steeringRounds).claimBehindGroups(*benchHeldGroups, 400) })
}

func TestTheGroupsBenchmarkAddsUpAtASmallSize(t *testing.T) {
	t.Parallel()
	got := &reportedMetrics{T: t, byUnit: map[string]float64{}}
	s := startSteering(got, 1)
	s.itemsOfGroups(5, 3)
	s.claimBehindGroups(5, 2)
	for _, unit := range []string{"fair-items/s", "each-x-fair", "each-x-limited", "x-behind-groups", "raise-ms", "lift-ms"} {
		if n := got.byUnit[unit]; !(n > 0) || math.IsInf(n, 0) {
			t.Errorf("%s is %v", unit, n)
		}
	}
}

func (s *steeringBench) groupedBoard(name string) (*client.Board, *client.Loop) {
	settings := state.DefaultSettings()
	settings.MaxBoardBytes = state.MaxBoardBytes
	settings.Namespaces = []*boardpb.Namespace{{Pattern: groupedItems, Mode: boardpb.Mode_MODE_LEASED}}
	return s.queueBoard(name, settings)
}

// postToGroups posts the items of groups named by a prefix and a number, one item of each group in turn.
func (s *steeringBench) postToGroups(board *client.Board, prefix string, groups, itemsEach int) {
	items := make([]*boardpb.Item, groups*itemsEach)
	for i := range items {
		items[i] = &boardpb.Item{Key: fmt.Sprintf("claims/%s%d/%d", prefix, i%groups, i/groups), Value: []byte("1")}
	}
	_, err := board.PostAll(s.b.Context(), items, client.PostAllOptions{})
	s.check(err)
}

// itemsOfGroups runs the same items under three rules: a fair one without limits, a fair one with a running limit, a rate and a budget
// for all groups together, and one with those limits for each group. Each job reports a cost. The rules take turns at going first.
func (s *steeringBench) itemsOfGroups(groups, itemsEach int) {
	const month = 30 * 24 * time.Hour
	limitsFor := func(groups int) *boardpb.QueueSet {
		return &boardpb.QueueSet{Pattern: groupedItems, MaxRunning: new(uint32(2 * groups)),
			Rate:    &boardpb.Rate{Count: uint32(60 * groups), PerMs: time.Minute.Milliseconds()},
			Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: new(50.0 * float64(groups)), PerMs: month.Milliseconds()}},
			PerJob:  []*boardpb.Count{{Name: "usd", Value: 1}}}
	}
	forAll, forEach := limitsFor(groups), limitsFor(1)
	forAll.Fair, forEach.Each = new(true), true
	rules := []*boardpb.QueueSet{{Pattern: groupedItems, Fair: new(true)}, forAll, forEach}
	figures := roundFigures{}
	for round := range s.rounds {
		var perSecond [3]float64
		for turn := range rules {
			i := (round + turn) % len(rules)
			perSecond[i] = s.runGroups(fmt.Sprint("groups-", round, "-", i), rules[i], groups, itemsEach)
		}
		figures.add("fair-items/s", perSecond[0])
		figures.add("each-items/s", perSecond[2])
		figures.add("each-x-fair", perSecond[2]/perSecond[0])
		figures.add("each-x-limited", perSecond[2]/perSecond[1])
	}
	s.reportMedians(figures)
}

func (s *steeringBench) runGroups(name string, rule *boardpb.QueueSet, groups, itemsEach int) (perSecond float64) {
	ctx := s.b.Context()
	board, loop := s.groupedBoard(name)
	s.check(loop.Close(ctx))
	s.setRule(board, rule)
	s.postToGroups(board, "g", groups, itemsEach)
	began := time.Now()
	s.check(board.Work(ctx, client.WorkOptions{Pattern: groupedItems, Concurrency: min(groups, 256), UntilEmpty: true},
		func(_ context.Context, lease *client.Lease) (client.Done, error) {
			return client.Done{}, lease.Progress("", map[string]float64{"usd": 1})
		}))
	took := time.Since(began)
	s.expectCounts(board, groupedItems, &boardpb.NamespaceCounts{Done: uint64(groups * itemsEach)})
	if rule.Each {
		row, _, err := board.Group(ctx, groupedItems, "g0", client.ReadOptions{})
		if s.check(err); row.Rule.Budgets[0].Sum() != float64(itemsEach) {
			s.b.Fatalf("a group has the budgets %v after %d jobs", row.Rule.Budgets, itemsEach)
		}
	}
	_, err := s.Client.DeleteBoard(ctx, name)
	s.check(err)
	return float64(groups*itemsEach) / took.Seconds()
}

// claimBehindGroups claims in turn on two boards with a rate of one item a day for each group. On one of them, many groups have used
// that up, and have another item ready. It then times the two kinds of change of the default: one that keeps the records of the
// groups, and one that has to rewrite them.
func (s *steeringBench) claimBehindGroups(groups, claimsPerRound int) {
	ctx, day := s.b.Context(), (24 * time.Hour).Milliseconds()
	var boards [2]*client.Board
	var loops [2]*client.Loop
	for i, name := range []string{"no-groups", "held-groups"} {
		boards[i], loops[i] = s.groupedBoard(name)
		s.setRule(boards[i], &boardpb.QueueSet{Pattern: groupedItems, Each: true, Rate: &boardpb.Rate{Count: 1, PerMs: day}})
	}
	held := boards[1]
	s.postToGroups(held, "held-", groups, 2)
	s.parkItems(loops[1], groupedItems, groups)
	for _, board := range boards {
		s.postToGroups(board, "free-", s.rounds*claimsPerRound, 1)
	}
	figures := roundFigures{}
	for range s.rounds {
		var total [2]time.Duration
		for i := range 2 * claimsPerRound {
			took, err := finishOne(ctx, loops[i%2], groupedItems, nil)
			s.check(err)
			total[i%2] += took
		}
		figures.add("ms-behind-none", total[0].Seconds()*1000/float64(claimsPerRound))
		figures.add("x-behind-groups", total[1].Seconds()/total[0].Seconds())
	}
	s.expectCounts(held, "claims/held-*/*", &boardpb.NamespaceCounts{Ready: uint64(groups), Parked: uint64(groups)})
	change := func(unit string, rate *boardpb.Rate) {
		began := time.Now()
		op := &boardpb.QueueSet{Pattern: groupedItems, Each: true, Rate: rate, MaxRunning: new(uint32(1))}
		s.setRule(held, op)
		_, err := held.SetQueue(ctx, op) // the repeat changes nothing, and waits until the change has reached all groups
		s.check(err)
		figures.add(unit, time.Since(began).Seconds()*1000)
	}
	change("raise-ms", &boardpb.Rate{Count: 2, PerMs: day})
	change("lift-ms", &boardpb.Rate{})
	s.reportMedians(figures)
}
