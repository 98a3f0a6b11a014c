package typed_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func wantChildren(t *testing.T, board *typed.Board, want int) {
	t.Helper()
	queue, _, err := board.Client().Queue(t.Context(), "claims/kids/*", client.ReadOptions{})
	if got := int(queue.GetCounts().GetReady()); got != want {
		t.Errorf("%d children (%v), want %d", got, err, want)
	}
}

func TestAJobThatRunsAgainPostsEachChildOnceInAnyOrderAndPastSkippedSteps(t *testing.T) {
	t.Parallel()
	board, keys := boardtest.New(t), map[int][]string{}
	wantError(t, typed.Post(t.Context(), board, "claims/parent", 0), nil)
	opts := typed.WorkOptions{Pattern: "claims/parent", UntilEmpty: true}
	wantError(t, typed.Work(t.Context(), board, opts, func(ctx context.Context, job *typed.Job[int]) (string, error) {
		values := []int{1, 1, 2, 3, 3, 3}
		if job.Attempt > 1 {
			slices.Reverse(values)
		}
		got := make([]string, len(values))
		var posts sync.WaitGroup
		for i, value := range values {
			posts.Go(func() { got[i], _ = typed.PostTo(ctx, board, "claims/kids", value) })
		}
		posts.Wait()
		keys[job.Attempt] = slices.Sorted(slices.Values(got))
		post := func() (string, error) { return typed.PostTo(ctx, board, "claims/kids", "equal") }
		if _, err := typed.Step(ctx, job, "first", post); err != nil || job.Attempt == 1 {
			return "", errors.Join(err, errors.New("the first attempt fails"))
		}
		return post()
	}), nil)
	if !slices.Equal(keys[1], keys[2]) {
		t.Errorf("the attempts got other keys: %v", keys)
	}
	wantChildren(t, board, 8)
}

func TestABatchPostsOnceForEachItemThatItNames(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t)
	wantError(t, typed.PostAll(t.Context(), board, []typed.Item[int]{{Key: "claims/a"}, {Key: "claims/b"}}), nil)
	opts := client.WorkOptions{Pattern: "claims/*", UntilEmpty: true, MaxAttempts: 2}
	_ = board.Client().WorkBatch(t.Context(), opts, 2, func(ctx context.Context, leases []*client.Lease) ([]client.ItemResult, error) {
		if len(leases) > 1 {
			_, err := typed.PostTo(ctx, board, "claims/kids", 1)
			wantError(t, err, client.ErrBadRequest)
		}
		for _, lease := range leases {
			_, err := typed.PostTo(lease.Context(), board, "claims/kids", 1)
			wantError(t, err, nil)
		}
		return nil, errors.New("every attempt fails")
	})
	wantChildren(t, board, 2)
}

func TestAPostIgnoresAnInheritedJobOfAnotherCluster(t *testing.T) {
	t.Setenv("RAFTBOARD_BOARD", "default")
	t.Setenv("RAFTBOARD_LEASE", "claims~parent.1."+strings.Repeat("a", 29))
	board := boardtest.New(t)
	_, err := typed.PostTo(t.Context(), board, "claims/kids", 1)
	wantError(t, err, nil)
	wantChildren(t, board, 1)
}
