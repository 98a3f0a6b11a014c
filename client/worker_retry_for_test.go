package client_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func retryingFor(d time.Duration) client.WorkOptions {
	return client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, RetryFor: d}
}

func returnsNoJSON(context.Context, *client.Lease) (client.Done, error) {
	return client.Done{Result: []byte("{")}, nil
}

func TestRetryForGivesExtraTriesOnlyToFailuresThatMayPass(t *testing.T) {
	t.Parallel()
	const wholeTime = "failed 1s, failed 2s, failed 4s, failed 3s, parked 0s"
	for name, c := range map[string]struct {
		job  func(context.Context, *client.Lease) (client.Done, error)
		want string
	}{
		"an error":         {alwaysFails, wholeTime},
		"a refused result": {returnsNoJSON, "failed 1s, failed 1s, parked 0s"},
		"a panic":          {func(context.Context, *client.Lease) (client.Done, error) { panic("bug") }, "failed 1s, failed 1s, parked 0s"},
		"a bad item": {func(context.Context, *client.Lease) (client.Done, error) {
			return client.Done{}, client.Permanent(errors.New("400"))
		}, "parked 0s"},
		"the time limit": {func(ctx context.Context, _ *client.Lease) (client.Done, error) {
			<-ctx.Done()
			return client.Done{}, ctx.Err()
		}, wholeTime},
		"a job that ignores the time limit": {func(context.Context, *client.Lease) (client.Done, error) {
			time.Sleep(20 * time.Second) // the board fails the attempt, and its pause is over too
			return client.Done{}, nil
		}, "failed 0s, failed 0s, failed 0s, failed 0s, parked 0s"},
		"the job's own Fail": {func(ctx context.Context, l *client.Lease) (client.Done, error) {
			_, err := l.Fail(ctx, "503", 0)
			return client.Done{}, err
		}, wholeTime},
		"a refused result after an outage": {func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Attempt() <= 3 {
				return alwaysFails(ctx, l)
			}
			return returnsNoJSON(ctx, l)
		}, "failed 1s, failed 2s, failed 4s, failed 1s, failed 1s, parked 0s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
			var got []string
			opts := retryingFor(10 * time.Second)
			opts.MaxAttempts, opts.TimeLimit = 3, 5*time.Second
			opts.OnItem = func(a client.Attempt) { got = append(got, fmt.Sprint(a.Outcome, " ", a.RetryAfter)) }
			for range 3 { // a panic ends its worker
				func() {
					defer func() { _ = recover() }()
					_ = b.Work(t.Context(), opts, c.job)
				}()
			}
			if got := strings.Join(got, ", "); got != c.want {
				t.Errorf("%s: the attempts are %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestRetryForIsRefusedBeforeAnyClaimIfItCannotHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		for _, opts := range []client.WorkOptions{{RetryFor: -1}, {RetryFor: 25 * time.Hour}, {RetryFor: time.Hour, MaxAttempts: 1},
			{RetryFor: time.Hour, RetryAfter: time.Second}} {
			b.wantError(b.work(opts, succeeds), client.ErrBadRequest)
		}
	})
}

func TestAWorkerWarnsOfANamespaceThatCutsRetryForShort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(4, 0))
		for d, want := range map[time.Duration]int{7 * time.Second: 0, 8 * time.Second: 1} {
			opts, heard := retryingFor(d), ""
			opts.Concurrency, opts.OnNotice = 4, func(n *wirepb.Notice) { heard += n.Text }
			b.wantError(b.work(opts, succeeds), nil)
			if strings.Count(heard, "after 7s of pauses") != want {
				t.Errorf("with %v, OnNotice heard %q", d, heard)
			}
		}
	})
}

func TestUnderRetryForABadItemTakesNoOtherOfItsBatchWithIt(t *testing.T) {
	t.Parallel()
	for _, failure := range []error{errors.New("500"), client.Permanent(errors.New("400"))} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/bad")
			for i := range 15 {
				b.enqueue(&boardpb.Item{Key: fmt.Sprint("jobs/", i)})
			}
			opts, began := retryingFor(time.Minute), time.Now()
			opts.MaxAttempts = 2
			opts.OnItem = func(a client.Attempt) {
				if a.Outcome == client.AttemptDone && time.Since(began) > 5*time.Second {
					t.Errorf("%s had to wait for %v", a.Key, time.Since(began))
				}
			}
			err := b.WorkBatch(t.Context(), opts, 16, func(_ context.Context, leases []*client.Lease) (results []client.ItemResult, _ error) {
				if slices.ContainsFunc(leases, func(l *client.Lease) bool { return l.Key() == "jobs/bad" }) {
					return nil, failure
				}
				for _, l := range leases {
					results = append(results, client.ItemResult{Lease: l})
				}
				return results, nil
			})
			if stuck, is := errors.AsType[*client.StuckError](err); !is || stuck.Parked != 1 {
				t.Errorf("after a %v, WorkBatch returned %v", failure, err)
			}
			b.wantParked("jobs/bad", failure.Error())
		})
	}
}

func TestUnderRetryForAPausingSlotIsNamedOnceInFiveMinutes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		slots int
		fails func(slot, second int) bool
		want  string
	}{
		"a dead slot":        {2, func(slot, _ int) bool { return slot == 1 }, `^slot 1: .*$`},
		"many slots at once": {6, func(_, second int) bool { return second < 90 }, `^slot \d: .*$`},
		"a long outage":      {1, func(_, second int) bool { return second < 400 }, `^slot 0: .*\nslot 0: .*$`},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0))
			for i := range 60 {
				b.enqueue(&boardpb.Item{Key: fmt.Sprint("jobs/", i)})
			}
			var heard []string
			opts, began := retryingFor(10*time.Minute), time.Now()
			opts.Concurrency, opts.OnNotice = c.slots, func(n *wirepb.Notice) {
				if n.Subject == boardpb.FieldSlotPaused {
					heard = append(heard, n.Text)
				}
			}
			b.wantError(b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				if c.fails(l.Slot(), int(time.Since(began).Seconds())) {
					time.Sleep(10 * time.Millisecond)
					return alwaysFails(ctx, l)
				}
				time.Sleep(time.Second)
				return succeeds(ctx, l)
			}), nil)
			if !regexp.MustCompile(c.want).MatchString(strings.Join(heard, "\n")) {
				t.Errorf("with %s, OnNotice heard %q", name, heard)
			}
		})
	}
}

func TestUnderRetryForTheLastTryReachesAnIdleSlot(t *testing.T) {
	t.Parallel()
	for _, loopPerItem := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/long", "jobs/a")
			opts, healthy := retryingFor(2*time.Second), make(chan int, 1)
			opts.Concurrency, opts.LoopPerItem = 2, loopPerItem
			b.wantError(b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				if l.Key() == "jobs/long" { // the only healthy slot is busy for longer than RetryFor
					healthy <- l.Slot()
					time.Sleep(time.Minute)
					return succeeds(ctx, l)
				}
				slot := <-healthy
				if healthy <- slot; l.Slot() != slot {
					return alwaysFails(ctx, l)
				}
				return succeeds(ctx, l)
			}), nil)
		})
	}
}
