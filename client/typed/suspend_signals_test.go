package typed_test

import (
	"context"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func TestNamedChildrenStandWhileTheirJobAwaitsASignal(t *testing.T) {
	t.Parallel()
	ctx, board, runs := t.Context(), boardtest.New(t), 0
	wantError(t, typed.Post(ctx, board, "claims/parent", 0), nil)
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, OnItem: func(a client.Attempt) {
		if wantError(t, a.Err, nil); a.Wait == "outcome" {
			wantError(t, typed.Signal(ctx, board, "claims/paid", 5), nil)
		}
	}}
	wantError(t, typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[int]) (any, error) {
		if job.Key != "claims/parent" {
			return job.Input, nil
		}
		runs++
		items := []typed.Item[int]{{Input: runs}, {Input: 10 * runs}}
		keys, err := typed.PostNamed(ctx, board, "parts", "claims", items[:max(1, 3-runs)]...)
		wantError(t, err, nil)
		_, err = typed.PostNamed(ctx, board, "parts", "claims", items...)
		wantError(t, err, client.ErrBadRequest)
		parts, err := typed.WaitFor[int](ctx, job, "parts", keys, typed.WaitOptions{})
		if err != nil {
			return nil, err
		}
		outcome, err := typed.WaitFor[int](ctx, job, "outcome", []string{"claims/aborted", "claims/paid"}, typed.WaitOptions{Any: true, Timeout: time.Hour})
		return []any{parts.Done[0].Value, parts.Done[1].Value, outcome.Results, len(outcome.Failed)}, err
	}), nil)
	result, err := typed.WaitForResult[[]any](ctx, board, "claims/parent")
	wantError(t, err, nil)
	wantWords(t, result.Value, "[1 10 map[claims/paid:5] 0]")
}
