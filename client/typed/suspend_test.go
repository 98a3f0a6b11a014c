package typed_test

import (
	"context"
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
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, Strict: true, OnItem: func(a client.Attempt) {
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
