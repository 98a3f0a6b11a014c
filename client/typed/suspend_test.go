package typed_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func TestAJobWaitsForAChildAPersonAndTheClock(t *testing.T) {
	t.Parallel()
	ctx, board, childRuns := t.Context(), boardtest.New(t), 0
	wantError(t, typed.Post(ctx, board, "claims/parent", 0), nil)
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, OnItem: func(a client.Attempt) {
		if wantError(t, a.Err, nil); a.Wait == "both" {
			wantError(t, typed.Answer(ctx, board, "claims/ask/parent", 2), nil)
		}
	}}
	wantError(t, typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[int]) ([]any, error) {
		if job.Key != "claims/parent" {
			childRuns++
			return nil, nil
		}
		child, err := typed.PostChild(ctx, board, "claims", 1)
		wantError(t, err, nil)
		asked, err := typed.PostChildren(ctx, board, []typed.Item[string]{{Key: "claims/ask/parent", Input: "How many?", For: "test"}})
		wantError(t, err, nil)
		got, err := typed.WaitFor[int](ctx, job, "both", append(asked, child), typed.WaitOptions{})
		if err != nil {
			return nil, err
		}
		return []any{got.Done[0].Worker, got.Results[asked[0]], len(got.Results), childRuns}, typed.Sleep(ctx, job, "nap", time.Millisecond)
	}), nil)
	result, err := typed.WaitForResult[[]any](ctx, board, "claims/parent")
	wantError(t, err, nil)
	wantWords(t, result.Value, "[test 2 2 1]")
}

func TestAPatternCoversTheChildrenThatARunRepeatsOrSkips(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	wantError(t, typed.Post(ctx, board, "claims/parent", 0), nil)
	postTwo := func(ctx context.Context, n int) ([]string, error) {
		_, err := typed.PostChild(ctx, board, "claims/part", n)
		wantError(t, err, nil)
		return typed.PostChildren(ctx, board, []typed.Item[int]{{Key: fmt.Sprint("claims/part/", n), Input: n}})
	}
	opts := typed.WorkOptions{Pattern: "claims/**", UntilEmpty: true}
	wantError(t, typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[int]) (int, error) {
		if job.Key != "claims/parent" {
			return job.Input, nil
		}
		_, err := postTwo(ctx, 1)
		wantError(t, err, nil)
		_, err = typed.Step(ctx, job, "skipped", func() ([]string, error) {
			var inGoroutine sync.WaitGroup
			inGoroutine.Go(func() {
				_, err := postTwo(ctx, 4)
				wantError(t, err, nil)
			})
			inGoroutine.Wait()
			return postTwo(ctx, 2)
		})
		wantError(t, err, nil)
		if err := typed.Sleep(ctx, job, "nap", 50*time.Millisecond); err != nil {
			return 0, err
		}
		_, err = postTwo(ctx, 3)
		wantError(t, err, nil)
		got, err := typed.WaitFor[int](ctx, job, "parts", []string{"claims/part/*"}, typed.WaitOptions{})
		return len(got.Results), err
	}), nil)
	result, err := typed.WaitForResult[int](ctx, board, "claims/parent")
	wantError(t, err, nil)
	wantWords(t, result.Value, "8")
}

func TestARetryRepeatsTheWaitForAQuestionThatNoWorkerHasTaken(t *testing.T) {
	t.Parallel()
	ctx, board, question := t.Context(), boardtest.New(t), ""
	wantError(t, typed.Post(ctx, board, "claims/parent", 0), nil)
	work := func() error {
		opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}
		return typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[int]) (answer int, err error) {
			if job.Key != "claims/parent" {
				return -1, nil
			}
			question, err = typed.Ask(ctx, board, "claims", "test", 1)
			wantError(t, err, nil)
			got, err := typed.WaitFor[int](ctx, job, "ask", []string{question}, typed.WaitOptions{Timeout: 100 * time.Millisecond})
			if errors.Is(err, client.ErrWaitFailed) {
				_, unstored := typed.Step(ctx, job, "clean up", func() (int, error) { return 0, nil })
				wantError(t, unstored, nil)
			}
			if err != nil {
				return 0, err
			}
			return got.Results[question], nil
		})
	}
	if _, isParked := errors.AsType[*client.StuckError](work()); !isParked {
		t.Fatal("the timeout has not parked the job")
	}
	wantError(t, typed.Answer(ctx, board, question, 7), nil)
	_, err := board.Client().Retry(ctx, client.Selection{Pattern: "claims/parent"}, client.RetryOptions{})
	wantError(t, err, nil)
	wantError(t, work(), nil)
	result, err := typed.WaitForResult[int](ctx, board, "claims/parent")
	wantError(t, err, nil)
	wantWords(t, result.Value, "7")
}
