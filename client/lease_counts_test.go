package client_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// wantSum checks the only count of an item, over all its attempts.
func (b *jobBoard) wantSum(key string, want float64) {
	b.t.Helper()
	got, _, err := b.Logs(b.t.Context(), &wirepb.LogsQuery{Key: key}, client.ReadOptions{})
	if len(got.GetSums()) != 1 || got.Sums[0].Value != want {
		b.t.Errorf("the sums of %s are %v (%v), want %v", key, got.GetSums(), err, want)
	}
}

func TestAStoredStepHasItsCostAndAResumeDoesNotPayAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, paid := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), 0.0
		var ran []string
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, stepsOf(&ran, func(l *client.Lease, name string) (string, error) {
			if paid > 0 { // no regular report is due yet
				b.wantSum("jobs/a", paid)
			}
			var calls sync.WaitGroup
			for range 10 {
				paid += 0.5
				calls.Go(func() { b.wantError(l.Add("usd", 0.5), nil) })
			}
			if calls.Wait(); name == "b" && l.Generation() == 1 {
				return "", errors.New("the answer was useless")
			}
			return "1", nil
		}, "a", "b", "c"), "jobs/a 1 failed", "jobs/a 2 done"), nil)
		b.wantSum("jobs/a", 20)
	})
}

func TestABudgetedTotalInsideAStepIsChargedAndFailsItsCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		_, err := b.Do(t.Context(), &boardpb.Command{Op: &boardpb.Command_QueueSet{
			QueueSet: &boardpb.QueueSet{Pattern: "jobs/*", Budgets: []*boardpb.QueueBudget{{Name: "USD", Limit: new(9.0)}}}}}) // in any letter case
		b.wantError(err, nil)
		var ran []string
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, stepsOf(&ran, func(l *client.Lease, _ string) (string, error) {
			b.wantError(l.Progress("", map[string]float64{"usd": 1}), client.ErrBadRequest)
			return "1", nil
		}, "a", "b", "c"), "jobs/a 1 done"), nil)
		b.wantSum("jobs/a", 3)
	})
}

func TestBudgetedTotalsInsideAStepAddUpDuringAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		b.rule(&boardpb.QueueSet{Pattern: "jobs/*", Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: new(9.0)}}})
		var ran []string
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, stepsOf(&ran, func(l *client.Lease, _ string) (string, error) {
			b.loseAnswersFor(20 * time.Second)
			b.wantError(l.Progress("", map[string]float64{"usd": 1}), nil)
			b.wantError(l.Progress("", map[string]float64{"usd": 1}), client.ErrBadRequest)
			return "1", nil
		}, "a"), "jobs/a 1 done"), nil)
		b.wantSum("jobs/a", 2)
	})
}

func TestLargeResultsOfABatchArriveWithTheirCosts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b", "jobs/c", "jobs/d")
		large := fmt.Appendf(nil, "%q", strings.Repeat("x", 260_000)) // four of them leave no room for a log
		opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, OnItem: func(a client.Attempt) { b.wantSum(a.Key, 2) }}
		b.wantError(b.WorkBatch(t.Context(), opts, 4, func(_ context.Context, leases []*client.Lease) (results []client.ItemResult, _ error) {
			for _, l := range leases {
				_, _ = fmt.Fprint(l.Stderr(), strings.Repeat("a line\n", 4000))
				results = append(results, client.ItemResult{Lease: l, Done: client.Done{Result: large}, Err: l.Add("usd", 2)})
			}
			return results, nil
		}), nil)
	})
}

func TestAnAttachedLoopAddsOnceBesideTheHolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			for _, bad := range []float64{-1, math.NaN(), math.Inf(1)} {
				b.wantError(l.Add("usd", bad), client.ErrBadRequest)
			}
			b.loseAnswersFor(3 * time.Second)
			b.wantError(b.AttachLoop(l.Loop().ID()).Add(ctx, l.For(), "usd", 10), nil)
			b.wantSum("jobs/a", 10)
			return client.Done{}, l.Add("usd", 1)
		}, "jobs/a 1 done"), nil)
		b.wantSum("jobs/a", 11)
	})
}

func TestADoubtfulTotalGetsOneWarningThatNamesAdd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		var warnings []string
		opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, OnError: func(err error) { warnings = append(warnings, err.Error()) }}
		b.wantError(b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			_, err := l.Step(ctx, "ask", func(context.Context) ([]byte, error) { return nil, l.Progress("", map[string]float64{"inside": 1}) })
			for n := 1.0; n <= 3; n++ {
				b.wantError(l.Progress("", map[string]float64{"rises": n, "falls": 9 - n}), nil)
			}
			return client.Done{}, err
		}), nil)
		if len(warnings) != 2 || !strings.Contains(warnings[0], `Add("inside"`) || !strings.Contains(warnings[1], `Add("falls"`) {
			t.Errorf("the warnings are %q", warnings)
		}
	})
}

func TestAJobThatFailsAfterARefusedAmountGetsNoExtraTries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		var ran []string
		job := stepsOf(&ran, func(l *client.Lease, _ string) (string, error) { return "", l.Add("usd", math.NaN()) }, "pay")
		opts := client.WorkOptions{UntilEmpty: true, RetryFor: time.Minute, MaxAttempts: 2}
		if b.work(opts, job, "jobs/a 1 failed", "jobs/a 2 parked") == nil {
			t.Error("the worker did not report the parked item")
		}
	})
}
