package client_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

func (b *jobBoard) rule(op *boardpb.QueueSet) {
	b.t.Helper()
	res, err := b.lead().SetQueue(b.t.Context(), op)
	ok(b.t, "set the rule", res, err)
}

func TestClaimsWaitForRulesOnTheBoardAndWhenTheyMustPoll(t *testing.T) {
	t.Parallel()
	for _, polls := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b, ctx := newJobBoard(t, 1, jobSettings(0, 0), "jobs/paused", "jobs/run-1", "jobs/run-2", "jobs/rate-1", "jobs/rate-2", "jobs/open-1"), t.Context()
			b.enqueue(&boardpb.Item{Key: "jobs/assigned", Assignee: "bob", DelayMs: 60_000})
			b.enqueue(&boardpb.Item{Key: "jobs/cancelled", DelayMs: 60_000})
			l := b.loop()
			claim(t, ctx, l, "jobs/lock", time.Hour)
			for i := 0; polls && i < state.MaxBoardWaits/state.MaxWaits; i++ {
				other := b.loop()
				for range state.MaxWaits {
					waitFor(ctx, keyed(other, "jobs/lock"), time.Minute)
				}
			}
			time.Sleep(100 * time.Millisecond)
			b.rule(&boardpb.QueueSet{Pattern: "jobs/paused", Paused: new(true)})
			b.rule(&boardpb.QueueSet{Pattern: "jobs/run-*", MaxRunning: new(uint32(1))})
			b.rule(&boardpb.QueueSet{Pattern: "jobs/rate-*", Rate: &boardpb.Rate{Count: 1, PerMs: 3000}})
			b.rule(&boardpb.QueueSet{Pattern: "jobs/open-*", Open: new(true)})
			running, last := claim(t, ctx, l, "jobs/run-1", 0), claim(t, ctx, l, "jobs/open-1", 0)
			claim(t, ctx, l, "jobs/rate-1", 0)

			waits := map[string]<-chan waited{"jobs/open-*": waitFor(ctx, func(ctx context.Context, opts client.ClaimOptions) (*client.Lease, *boardpb.Result, error) {
				return l.ClaimNext(ctx, "jobs/open-*", opts)
			}, time.Minute)}
			for _, key := range []string{"jobs/paused", "jobs/run-2", "jobs/rate-2", "jobs/cancelled", "jobs/assigned"} {
				waits[key] = waitFor(ctx, keyed(l, key), time.Minute)
			}
			time.Sleep(time.Second)
			b.rule(&boardpb.QueueSet{Pattern: "jobs/open-*", Open: new(false)})
			time.Sleep(2 * time.Second)
			b.rule(&boardpb.QueueSet{Pattern: "jobs/paused", Paused: new(false)})
			b.cancel("jobs/cancelled")
			for _, lease := range []*client.Lease{running, last} {
				res, err := lease.Complete(ctx, nil, "")
				ok(t, "complete", res, err)
			}
			for key, field := range map[string]string{"jobs/paused": "", "jobs/run-2": "", "jobs/rate-2": "", "jobs/cancelled": "cancelled",
				"jobs/assigned": "assigned", "jobs/open-*": "finished"} {
				got := <-waits[key]
				inTime := got.after > 2900*time.Millisecond && got.after < 5*time.Second
				if field == "assigned" {
					inTime = got.after < time.Second
				}
				if (got.err == nil) != (field == "") || got.res.GetField() != field || (got.lease != nil) != (field == "") || !inTime {
					t.Errorf("%s, polling %v: after %v: %v, %v", key, polls, got.after, got.res, got.err)
				}
			}
		})
	}
}

func TestUntilEmptyWaitsThroughAPauseAndForAnOpenQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		b.enqueue(&boardpb.Item{Key: "jobs/theirs", Assignee: "bob"})
		b.rule(&boardpb.QueueSet{Pattern: "jobs/*", Paused: new(true)})
		rules, _, err := b.Rules(t.Context(), "", client.ReadOptions{})
		if err != nil || len(rules.Rules) != 1 || rules.Rules[0].HoldsBack != "paused" || rules.Rules[0].Counts.Ready != 2 {
			t.Errorf("%v, %v", rules, err)
		}
		began := time.Now()
		go func() {
			time.Sleep(10 * time.Second)
			b.rule(&boardpb.QueueSet{Pattern: "jobs/*", Paused: new(false), Open: new(true)})
			time.Sleep(10 * time.Second)
			b.enqueue(&boardpb.Item{Key: "jobs/b", Assignee: "w1"})
			time.Sleep(10 * time.Second)
			b.rule(&boardpb.QueueSet{Pattern: "jobs/*", Open: new(false)})
		}()
		b.wantError(b.work(client.WorkOptions{UntilEmpty: true}, succeeds, "jobs/a 1 done", "jobs/b 1 done"), nil)
		if took := time.Since(began); took < 30*time.Second || took > 32*time.Second {
			t.Errorf("the worker ended after %v", took)
		}
	})
}

func TestAWorkerWithQuickJobsStopsAtItsBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var keys []string
		for i := range 150 {
			keys = append(keys, fmt.Sprint("jobs/", i))
		}
		b := newJobBoard(t, 1, jobSettings(0, 0), keys...)
		b.rule(&boardpb.QueueSet{Pattern: "jobs/*", Budgets: []*boardpb.QueueBudget{{Name: "usd", Limit: new(5.0)}}})
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		var runs atomic.Int32
		err := b.Work(ctx, client.WorkOptions{Pattern: "jobs/*", Concurrency: 32}, func(_ context.Context, l *client.Lease) (client.Done, error) {
			runs.Add(1)
			return client.Done{}, l.Progress("", map[string]float64{"usd": 0.05})
		})
		if runs.Load() != 100 {
			t.Errorf("%d jobs ran on a budget for 100, and the worker ended with %v", runs.Load(), err)
		}
	})
}
