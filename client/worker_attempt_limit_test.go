package client_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
)

func (b *jobBoard) wantParked(key string, reason ...string) {
	b.t.Helper()
	got, _, err := b.Get(b.t.Context(), key, client.ReadOptions{})
	if err != nil || got.GetLease().GetState() != boardpb.LeaseState_LEASE_STATE_PARKED {
		b.t.Fatalf("%s is not parked: %v, %v", key, got.GetLease(), err)
	}
	for _, part := range reason {
		if !strings.Contains(got.Lease.Reason, part) {
			b.t.Errorf("the reason of %s lacks %q: %s", key, part, got.Lease.Reason)
		}
	}
}

// The first item comes from a plain claim, the second with a completion, and the third after a wait.
func TestTheBoardParksAnItemWhoseLastAttemptTheWorkerDoesNotEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/good", "jobs/b")
		b.enqueue(&boardpb.Item{Key: "jobs/c", DelayMs: 30_000})
		err := b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 1}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Key() != "jobs/good" {
				res, err := l.Fail(ctx, "by itself", time.Second)
				ok(t, "fail", res, err)
			}
			return client.Done{}, nil
		}, "jobs/a 1 parked", "jobs/b 1 parked", "jobs/c 1 parked", "jobs/good 1 done")
		if stuck, is := errors.AsType[*client.StuckError](err); !is || stuck.Parked != 3 {
			t.Errorf("Work returned %v", err)
		}
	})
}

func TestARetriedItemGetsAllItsAttemptsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		opts := client.WorkOptions{UntilEmpty: true, MaxAttempts: 12, RetryAfter: time.Millisecond}
		for range 3 {
			var numbers []uint32
			opts.Pattern = "jobs/*"
			b.wantError(b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
				if numbers = append(numbers, l.Attempt()); len(numbers) < 12 {
					return alwaysFails(ctx, l)
				}
				return succeeds(ctx, l)
			}), nil)
			if got := fmt.Sprint(numbers); got != "[1 2 3 4 5 6 7 8 9 10 11 12]" {
				t.Fatalf("the attempts are %s", got)
			}
			done := client.Selection{Keys: []string{"jobs/a"}, Statuses: []boardpb.ItemStatus{itemDone}}
			_, err := b.Retry(t.Context(), done, client.RetryOptions{})
			b.wantError(err, nil)
		}
	})
}

func TestAClaimWithALimitParks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a", "jobs/b", "jobs/c", "jobs/d", "jobs/e")
		loop, err := b.OpenLoop(t.Context(), client.LoopOptions{})
		b.wantError(err, nil)
		opts := client.ClaimOptions{MaxAttempts: 1}
		_, _, err = loop.ClaimNext(t.Context(), "jobs/*", opts)
		b.wantError(err, nil)
		_, _, err = loop.ClaimAll(t.Context(), []string{"jobs/b", "jobs/c"}, opts)
		b.wantError(err, nil)
		_, _, err = loop.Claim(t.Context(), "jobs/d", opts)
		b.wantError(err, nil)
		lock, _, err := loop.Claim(t.Context(), "jobs/lock", client.ClaimOptions{})
		b.wantError(err, nil)
		_, _, err = lock.CompleteAndClaimNext(t.Context(), client.Done{}, "jobs/*", client.NextOptions{MaxAttempts: 1})
		b.wantError(errors.Join(err, loop.Close(t.Context())), nil)
		for _, name := range "abcde" {
			b.wantParked("jobs/"+string(name), "loop_closed")
		}
	})
}

func TestWorkParksAnItemAtOnceIfItsResultIsTooLarge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		settings := jobSettings(0, 0)
		settings.MaxValueBytes = 1000
		b := newJobBoard(t, 1, settings, "jobs/1000", "jobs/1001", "jobs/1048576", "jobs/20000000", "jobs/hopeless")
		err := b.work(client.WorkOptions{UntilEmpty: true}, func(_ context.Context, l *client.Lease) (client.Done, error) {
			var size int
			if _, err := fmt.Sscanf(l.Key(), "jobs/%d", &size); err != nil {
				return client.Done{}, client.Permanent(errors.New("no size"))
			}
			return client.Done{Result: []byte(`"` + strings.Repeat("x", size-2) + `"`)}, nil
		}, "jobs/1000 1 done", "jobs/1001 1 parked", "jobs/1048576 1 parked", "jobs/20000000 1 parked", "jobs/hopeless 1 parked")
		if _, stuck := errors.AsType[*client.StuckError](err); !stuck {
			t.Errorf("Work returned %v", err)
		}
		b.wantParked("jobs/1001", "1001 bytes", "raftboard board settings -b jobs max_value_bytes=", "raftboard retry jobs/1001 -b jobs")
		b.wantParked("jobs/20000000", "20000000 bytes", "attach it as a file")
		b.wantParked("jobs/hopeless", "no size")
	})
}

func TestAFunctionThatDoesNotReturnFailsItsAttemptAndStopsTheWorker(t *testing.T) {
	t.Parallel()
	for _, leave := range []func(){runtime.Goexit, func() { panic("boom") }} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
			go func() {
				defer func() { _ = recover() }()
				_ = b.work(client.WorkOptions{MaxAttempts: 1}, func(context.Context, *client.Lease) (client.Done, error) {
					leave()
					return client.Done{}, nil
				})
				t.Error("Work returned")
			}()
			time.Sleep(time.Minute)
			b.wantParked("jobs/a", "panicked or called runtime.Goexit")
		})
	}
}

func TestAWorkerWithoutALimitParksAtTheThirdFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		if err := b.work(client.WorkOptions{UntilEmpty: true}, alwaysFails, "jobs/a 1 failed", "jobs/a 2 failed", "jobs/a 3 parked"); err == nil {
			t.Error("Work does not report the parked item")
		}
	})
}

func TestAPanicThatLeavesWorkAbortsTheOtherSlots(t *testing.T) {
	t.Parallel()
	for _, leave := range []func(){runtime.Goexit, func() { panic("boom") }} {
		synctest.Test(t, func(t *testing.T) {
			b := boardWithHook(t, func(text string) string {
				if strings.Contains(text, "slow") {
					time.Sleep(900 * time.Millisecond)
				}
				return ""
			})
			b.postMany(3, 8)
			// The nonces tell the slots apart. The first runs on the goroutine of Work's caller.
			nonces := map[string]string{}
			for _, nonce := range []string{"slot", "slot-1"} {
				loop, err := b.OpenLoop(t.Context(), client.LoopOptions{Nonce: nonce, Manual: true})
				b.wantError(err, nil)
				nonces[loop.ID()] = nonce
			}
			ended := make(chan client.Attempt, 3)
			opts := client.WorkOptions{Pattern: "jobs/*", Concurrency: 3, Loop: client.LoopOptions{Nonce: "slot"},
				OnItem: func(a client.Attempt) { ended <- a }}
			go func() {
				defer func() { _ = recover() }()
				_ = b.Work(t.Context(), opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
					switch nonces[l.Loop().ID()] {
					case "slot":
						time.Sleep(300 * time.Millisecond)
						leave()
					case "slot-1": // its completion is under way at the panic
						return client.Done{Result: []byte(`"slow"`)}, nil
					}
					if time.Sleep(2 * l.Duration()); !errors.Is(context.Cause(ctx), client.ErrAborted) {
						t.Errorf("the context of another slot has the cause %v", context.Cause(ctx))
					}
					return client.Done{}, ctx.Err()
				})
			}()
			if got := outcomesOf([]client.Attempt{<-ended, <-ended, <-ended}); got != "failed, done, given back" {
				t.Errorf("got %s", got)
			}
			time.Sleep(time.Minute) // the slots close their loops
		})
	}
}

func TestAWorkersLimitParksForAFailureAndNotForARelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		_ = b.work(client.WorkOptions{UntilEmpty: true, MaxAttempts: 2}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Attempt() == 4 {
				return client.Done{}, errors.New("broken")
			}
			_, err := l.Loop().Do(ctx, release(l.Key(), l.Generation()))
			return client.Done{}, err
		}, "jobs/a 1 given back", "jobs/a 2 given back", "jobs/a 3 given back", "jobs/a 4 parked")
		b.wantParked("jobs/a", "broken")
	})
}
