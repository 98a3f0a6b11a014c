package client_test

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"raftboard/client"
)

// A stoppedJob runs while an outage outlasts its lease, or while its worker is aborted. It returns without an error.
type stoppedJob struct {
	run      func(context.Context, *client.Lease)
	seesStop bool
}

func stoppedJobs() map[string]stoppedJob {
	const pastStop = 35 * time.Second
	return map[string]stoppedJob{
		"waits for Done": {func(ctx context.Context, _ *client.Lease) { <-ctx.Done() }, true},
		"asks for Err":   {func(ctx context.Context, _ *client.Lease) { time.Sleep(pastStop); _ = ctx.Err() }, true},
		"asks for Cause": {func(ctx context.Context, _ *client.Lease) { time.Sleep(pastStop); _ = context.Cause(ctx) }, true},
		"keeps the channel": {func(ctx context.Context, _ *client.Lease) {
			done := ctx.Done()
			time.Sleep(pastStop)
			<-done
		}, true},
		"has a call interrupted": {func(ctx context.Context, _ *client.Lease) {
			call, cancel := context.WithTimeout(ctx, time.Hour)
			defer cancel()
			<-call.Done()
		}, true},
		"never looks": {func(context.Context, *client.Lease) { time.Sleep(pastStop) }, false},
		"looks only before the stop": {func(ctx context.Context, _ *client.Lease) {
			call, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			<-call.Done()
			_ = ctx.Err()
			time.Sleep(pastStop)
		}, false},
	}
}

func TestWhatAJobReturnsAfterItHasSeenAnOutageIsNoResult(t *testing.T) {
	t.Parallel()
	jobs := stoppedJobs()
	jobs["waits for its lease's context"] = stoppedJob{func(_ context.Context, l *client.Lease) { <-l.Context().Done() }, true}
	jobs["waits for Lost"] = stoppedJob{func(_ context.Context, l *client.Lease) { <-l.Lost() }, true}
	for name, job := range jobs {
		for _, place := range []string{"job", "step", "batch"} {
			t.Run(name+" in a "+place, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
					work := func(ctx context.Context, l *client.Lease) ([]byte, error) {
						if l.Generation() > 1 {
							return []byte(`"again"`), nil
						}
						downFor(40 * time.Second)(b)
						job.run(ctx, l)
						return []byte(`"first"`), nil
					}
					opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, MaxAttempts: 1, Duration: 30 * time.Second}
					b.wantError(workIn(t.Context(), b, place, opts, work), nil)
					got, _, err := b.Get(t.Context(), "jobs/a", client.ReadOptions{})
					want := map[bool]string{true: `"again"`, false: `"first"`}[job.seesStop]
					if string(got.GetEntry().GetValue()) != want {
						t.Errorf("got %v and %v, want %s", got, err, want)
					}
				})
			})
		}
	}
}

func TestWhatAJobReturnsAfterItHasSeenAnAbortIsNoResult(t *testing.T) {
	t.Parallel()
	for name, job := range stoppedJobs() {
		for _, place := range []string{"job", "batch"} {
			t.Run(name+" in a "+place, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b, abort := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a"), make(chan struct{})
					var got client.AttemptOutcome
					opts := client.WorkOptions{Pattern: "jobs/*", Abort: abort, OnItem: func(a client.Attempt) { got = a.Outcome }}
					b.wantError(workIn(t.Context(), b, place, opts, func(ctx context.Context, l *client.Lease) ([]byte, error) {
						time.AfterFunc(10*time.Second, func() { close(abort) })
						job.run(ctx, l)
						return nil, nil
					}), nil)
					if want := map[bool]client.AttemptOutcome{true: client.AttemptGivenBack, false: client.AttemptDone}[job.seesStop]; got != want {
						t.Errorf("the attempt is %s, want %s", got, want)
					}
				})
			})
		}
	}
}

func TestALockShowsItsJobAnOutageOnlyUntilItIsUnlocked(t *testing.T) {
	t.Parallel()
	for want, unlocksFirst := range map[string]bool{`"first"`: true, `"again"`: false} {
		synctest.Test(t, func(t *testing.T) {
			b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
			opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true, MaxAttempts: 1, Duration: 30 * time.Second}
			b.wantError(workIn(t.Context(), b, "job", opts, func(ctx context.Context, l *client.Lease) ([]byte, error) {
				if l.Generation() > 1 {
					return []byte(`"again"`), nil
				}
				lock, _, err := l.Lock([]string{"notes"}, 0)
				if err == nil && unlocksFirst {
					err = lock.Unlock(ctx)
				}
				downFor(40 * time.Second)(b)
				time.Sleep(35 * time.Second)
				return []byte(`"first"`), err
			}), nil)
			if got, _, err := b.Get(t.Context(), "jobs/a", client.ReadOptions{}); string(got.GetEntry().GetValue()) != want {
				t.Errorf("got %v and %v, want %s", got, err, want)
			}
		})
	}
}

func TestAContextThatAJobDerivesNeedsNoGoroutine(t *testing.T) {
	const derived = 1000
	synctest.Test(t, func(t *testing.T) {
		b := newJobBoard(t, 1, jobSettings(0, 0), "jobs/a")
		opts := client.WorkOptions{Pattern: "jobs/*", UntilEmpty: true}
		b.wantError(workIn(t.Context(), b, "job", opts, func(ctx context.Context, _ *client.Lease) ([]byte, error) {
			before := runtime.NumGoroutine()
			for range derived {
				_, cancel := context.WithCancel(ctx)
				defer cancel()
			}
			if started := runtime.NumGoroutine() - before; started > derived/2 {
				t.Errorf("%d contexts have started %d goroutines", derived, started)
			}
			return nil, nil
		}), nil)
	})
}

// workIn runs work as a job, as the one step of a job, or as a batch.
func workIn(ctx context.Context, b *jobBoard, place string, opts client.WorkOptions, work func(context.Context, *client.Lease) ([]byte, error)) error {
	if place == "batch" {
		return b.WorkBatch(ctx, opts, 2, func(ctx context.Context, leases []*client.Lease) ([]client.ItemResult, error) {
			result, err := work(ctx, leases[0])
			return []client.ItemResult{{Lease: leases[0], Done: client.Done{Result: result}, Err: err}}, nil
		})
	}
	return b.Work(ctx, opts, func(ctx context.Context, l *client.Lease) (done client.Done, err error) {
		if place == "step" {
			done.Result, err = l.Step(ctx, "parts", func(ctx context.Context) ([]byte, error) { return work(ctx, l) })
		} else {
			done.Result, err = work(ctx, l)
		}
		return done, err
	})
}
