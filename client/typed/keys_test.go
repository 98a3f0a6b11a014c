package typed_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
	wirepb "raftboard/transport/pb"
)

func increment(ctx context.Context, board *typed.Board) error {
	_, err := typed.MutateOrCreate(ctx, board, "draft", 0, func(n int64) (int64, error) { return n + 1, nil })
	return err
}

func wantCounter(t *testing.T, board *typed.Board, want int64) {
	t.Helper()
	if got, err := typed.Get[int64](t.Context(), board, "draft"); err != nil || got.Value != want {
		t.Errorf("the counter is %d, %v; want %d", got.Value, err, want)
	}
}

func dial(t *testing.T, endpoint string) *typed.Board {
	t.Helper()
	board, err := typed.Dial(client.Config{Endpoints: []string{endpoint}, As: "test"}, "default")
	wantError(t, err, nil)
	t.Cleanup(func() { _ = board.Close() })
	return board
}

func TestMutateRefusesAMissingKey(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	double := func(n int64) (int64, error) { return 2 * n, nil }
	_, err := typed.Mutate(ctx, board, "draft", double)
	wantError(t, err, client.ErrNotFound)
	wantWords(t, err, "typed.MutateOrCreate")
	for range 2 {
		_, err = typed.MutateOrCreate(ctx, board, "draft", 5, double)
		wantError(t, err, nil)
	}
	wantCounter(t, board, 20)
}

func TestEightJobsMakeAThousandIncrementsWithoutAnError(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	for i := range 8 {
		wantError(t, typed.Post(ctx, board, fmt.Sprint("claims/", i), 125), nil)
	}
	began, opts := time.Now(), typed.WorkOptions{Pattern: "claims/*", Concurrency: 8, UntilEmpty: true}
	var failed atomic.Int64
	wantError(t, typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[int]) (bool, error) {
		for range job.Input {
			if increment(ctx, board) != nil {
				failed.Add(1)
			}
		}
		return true, nil
	}), nil)
	t.Logf("%d of 1000 calls failed, in %v", failed.Load(), time.Since(began))
	wantCounter(t, board, 1000)
}

func TestAcrossFourProcessesEachIncrementCountsOrNamesTheFix(t *testing.T) {
	t.Parallel()
	const variable, succeeded = "TEST_INCREMENT_AT", "incremented\n"
	if endpoint := os.Getenv(variable); endpoint != "" {
		board := dial(t, endpoint)
		for range 250 {
			if err := increment(t.Context(), board); err == nil {
				_, _ = os.Stdout.WriteString(succeeded)
			} else if !errors.Is(err, client.ErrConflict) || !strings.Contains(err.Error(), "typed.WithLock") {
				t.Fatal(err)
			}
		}
		return
	}
	endpoint, began := boardtest.Endpoint(t), time.Now()
	var total atomic.Int64
	var processes sync.WaitGroup
	for range 4 {
		processes.Go(func() {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
			cmd.Env = append(os.Environ(), variable+"="+endpoint)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("%v: %s", err, strings.ReplaceAll(string(out), succeeded, ""))
			}
			total.Add(int64(strings.Count(string(out), succeeded)))
		})
	}
	processes.Wait()
	t.Logf("%d of 1000 calls succeeded, in %v", total.Load(), time.Since(began))
	wantCounter(t, dial(t, endpoint), total.Load())
}

func TestAJobsViewHasTheFindingsOfTheWorkersEarlierJobs(t *testing.T) {
	t.Parallel()
	ctx, board, seen := t.Context(), boardtest.New(t), ""
	wantError(t, typed.PostAll(ctx, board, []typed.Item[string]{{Key: "claims/a", Input: "apples"}, {Key: "claims/b", Input: "pears"}}), nil)
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}
	wantError(t, typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (string, error) {
		view, _, err := board.Client().View(ctx, &wirepb.ViewQuery{Subscribe: []string{"findings/*"}, Nonce: "0123456789"}, client.ReadOptions{})
		if err != nil {
			return "", err
		}
		seen = view.Text
		return typed.Append(ctx, board, "findings/fruit", job.Input)
	}), nil)
	if !strings.Contains(seen, "apples") {
		t.Errorf("the second job saw %q", seen)
	}
}
