package boardtest_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
	boardpb "raftboard/fsm/pb"
)

// failingT keeps the failure of a test that is meant to fail.
type failingT struct {
	testing.TB
	failure string
}

func (t *failingT) Fatal(args ...any) {
	t.failure = fmt.Sprint(args...)
	runtime.Goexit()
}

func (t *failingT) Fatalf(format string, args ...any) { t.Fatal(fmt.Sprintf(format, args...)) }

func wantFailure(t *testing.T, want string, test func(testing.TB)) {
	t.Helper()
	failing := &failingT{TB: t}
	var running sync.WaitGroup
	running.Go(func() { test(failing) })
	running.Wait()
	if !strings.Contains(failing.failure, want) {
		t.Errorf("the test failed with %q instead of %q", failing.failure, want)
	}
}

func post(t *testing.T, board *typed.Board, key string, input any) {
	t.Helper()
	if err := typed.Post(t.Context(), board, key, input); err != nil {
		t.Fatal(err)
	}
}

func TestAFailedAttemptFailsTheTestAtOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		input any
		want  string
	}{
		"error":      {"error", "attempt 1 at claims/a failed: no such page"},
		"input":      {1, "attempt 1 at claims/a failed: "},
		"time limit": {"hang", "time limit"},
		"t.Fatal":    {"exit", "called runtime.Goexit"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			board := boardtest.New(t)
			post(t, board, "claims/a", c.input)
			opts := typed.WorkOptions{Pattern: "claims/*", RetryAfter: time.Hour}
			if c.input == "hang" {
				opts.TimeLimit = time.Second
			}
			wantFailure(t, c.want, func(t testing.TB) {
				jobs := boardtest.NewJobs(t, board)
				boardtest.AddWorker(jobs, opts, func(ctx context.Context, job *typed.Job[string]) (int, error) {
					switch job.Input {
					case "hang":
						<-ctx.Done()
						return 0, context.Cause(ctx)
					case "exit":
						runtime.Goexit()
					}
					return 0, errors.New("no such page")
				})
				jobs.Run()
			})
		})
	}
}

func TestRunSkipsPausesAndStopsAtWhatOnlyTheTestCanChange(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t, boardtest.AnyKey)
	errDown := errors.New("down")
	jobs := boardtest.NewJobs(t, board)
	jobs.Tolerate = func(a client.Attempt) bool { return errors.Is(a.Err, errDown) }
	boardtest.AddWorker(jobs, typed.WorkOptions{Pattern: "pages/", RetryFor: time.Hour}, func(_ context.Context, job *typed.Job[int]) (int, error) {
		if job.Attempt <= job.Input {
			return 0, errDown
		}
		return job.Attempt, nil
	})
	boardtest.AddWorker(jobs, typed.WorkOptions{Pattern: "reports/*"}, func(ctx context.Context, job *typed.Job[int]) (string, error) {
		keys, err := typed.PostChildren(ctx, board, []typed.Item[int]{{Key: "pages/flaky", Input: 2}, {Key: "pages/hopeless", Input: 99}, {Key: "pages/paused/a"}})
		if err != nil {
			return "", err
		}
		pages, err := typed.WaitFor[int](ctx, job, "pages", keys, typed.WaitOptions{Timeout: time.Hour, Partial: true})
		return fmt.Sprint(pages.Results, len(pages.Failed)), err
	})
	post(t, board, "reports/a", 0)
	post(t, board, "pages/paused/first", 0)
	if _, err := board.Client().SetQueue(t.Context(), &boardpb.QueueSet{Pattern: "pages/paused/*", Paused: new(true)}); err != nil {
		t.Fatal(err)
	}
	jobs.Run()
	jobs.Wake("reports/*")
	jobs.Run()
	wantFailure(t, "no item of reports/* sleeps", func(t testing.TB) { boardtest.NewJobs(t, board).Wake("reports/*") })
	if got, err := typed.WaitForResult[string](t.Context(), board, "reports/a"); got.Value != "map[pages/flaky:3] 2" {
		t.Error(got, err)
	}
}
