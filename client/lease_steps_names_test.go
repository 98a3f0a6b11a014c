package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"raftboard/client"
	wirepb "raftboard/transport/pb"
)

// giving is the function of a step that takes some time, and returns a number.
func giving(n int, after time.Duration) func(context.Context) ([]byte, error) {
	return func(context.Context) ([]byte, error) {
		time.Sleep(after)
		return fmt.Append(nil, n), nil
	}
}

func failOnce(l *client.Lease) (client.Done, error) {
	if l.Attempt() == 1 {
		return client.Done{}, errors.New("it crashed")
	}
	return client.Done{}, nil
}

// counting is an OnError that counts the warnings with some words.
func counting(n *int, words string) func(error) {
	return func(err error) { *n += strings.Count(err.Error(), words) }
}

func TestStepsOfOneNameSideBySideGetTheirOwnValuesInEveryAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, warnings := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), 0
		opts := client.WorkOptions{UntilEmpty: true, OnError: counting(&warnings, "side by side")}
		b.wantError(b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			step := func(n int) {
				if got, err := l.Step(ctx, "ask", giving(n, time.Second)); string(got) != fmt.Sprint(n) {
					t.Errorf("call %d of attempt %d got %s, %v", n, l.Attempt(), got, err)
				}
			}
			var calls sync.WaitGroup
			for n := range 3 {
				calls.Go(func() { step(n) })
			}
			calls.Wait()
			step(3)
			return failOnce(l)
		}, "jobs/a 1 failed", "jobs/a 2 done"), nil)
		if warnings != 2 {
			t.Errorf("%d warnings in two attempts", warnings)
		}
	})
}

func TestAStoredStepIsForgottenWhenCallsOfItsNameOverlap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		opts := client.WorkOptions{UntilEmpty: true, Duration: time.Minute, OnError: func(error) {}}
		b.wantError(b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Attempt() == 1 {
				_, _ = l.Step(ctx, "ask", giving(7, 0))
				return failOnce(l)
			}
			downFor(time.Second)(b) // both calls begin before either has looked the name up
			var calls sync.WaitGroup
			for n := range 2 {
				calls.Go(func() {
					if got, err := l.Step(ctx, "ask", giving(n, 0)); string(got) != fmt.Sprint(n) {
						t.Errorf("call %d got %s, %v", n, got, err)
					}
				})
			}
			calls.Wait()
			left, _, err := b.Steps(ctx, &wirepb.StepsQuery{Key: l.Key()}, client.ReadOptions{})
			if len(left.GetSteps()) > 0 {
				t.Errorf("the board still has %v", left)
			}
			return client.Done{}, err
		}, "jobs/a 1 failed", "jobs/a 2 done"), nil)
	})
}

func TestANameThatIsUsedAgainParksTheItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		_ = b.work(client.WorkOptions{UntilEmpty: true}, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Attempt() == 1 { // a retry after a failure is no repeat
				_, _ = l.Step(ctx, "ask", func(context.Context) ([]byte, error) { return nil, errors.New("no") })
				_, _ = l.Step(ctx, "ask", giving(0, 0))
				return failOnce(l)
			}
			for n := range 3 {
				_, _ = l.Step(ctx, "ask", giving(n, 0))
			}
			return client.Done{}, nil
		}, "jobs/a 1 failed", "jobs/a 2 parked")
		b.wantParked("jobs/a", "give each step its own name")
	})
}

func TestRunningStepsOfAFailedJobFinishForABoundedTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, warnings := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), 0
		opts := client.WorkOptions{UntilEmpty: true, OnError: counting(&warnings, "still running")}
		b.wantError(b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			if l.Attempt() == 2 {
				slow, _ := l.Step(ctx, "slow", giving(2, 0))
				late, _ := l.Step(ctx, "late", giving(2, 0))
				if string(slow) != "1" || string(late) != "2" {
					t.Errorf("the running step is from attempt %s, and the one after it from attempt %s", slow, late)
				}
				return client.Done{}, nil
			}
			go func() {
				_, _ = l.Step(ctx, "slow", giving(1, 20*time.Second))
				_, _ = l.Step(ctx, "late", giving(1, 0))
			}()
			go func() {
				_, _ = l.Step(ctx, "endless", func(ctx context.Context) ([]byte, error) { <-ctx.Done(); return nil, ctx.Err() })
			}()
			time.Sleep(time.Second)
			return failOnce(l)
		}, "jobs/a 1 failed", "jobs/a 2 done"), nil)
		if warnings != 1 {
			t.Errorf("%d warnings about the endless step", warnings)
		}
	})
}

func TestAStepIsStoredThroughAnOutageAlthoughItsErrgroupHasFailed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, warnings := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), 0
		var paid atomic.Int32
		opts := client.WorkOptions{UntilEmpty: true, Duration: time.Minute, OnError: counting(&warnings, "without WithContext")}
		b.wantError(b.work(opts, func(ctx context.Context, l *client.Lease) (client.Done, error) {
			group, ctx := errgroup.WithContext(ctx)
			start := func(name string, fn func() error) {
				group.Go(func() error {
					_, err := l.Step(ctx, name, func(context.Context) ([]byte, error) { return nil, fn() })
					return err
				})
			}
			start("fails", func() error {
				time.Sleep(time.Second)
				_, err := failOnce(l)
				return err
			})
			start("obeys", func() error {
				time.Sleep(2 * time.Second)
				return ctx.Err()
			})
			start("finishes", func() error {
				time.Sleep(3 * time.Second)
				paid.Add(1)
				downFor(6 * time.Second)(b)
				return nil
			})
			return client.Done{}, group.Wait()
		}, "jobs/a 1 failed", "jobs/a 2 done"), nil)
		if paid.Load() != 1 || warnings != 1 {
			t.Errorf("the step that finished ran %d times, and the cancelled one got %d warnings", paid.Load(), warnings)
		}
	})
}
