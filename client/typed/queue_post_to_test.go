package typed_test

import (
	"context"
	"errors"
	"runtime/pprof"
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

// inGoroutines calls fn two goroutines below the caller.
func inGoroutines(fn func() (string, error)) (result string, err error) {
	var outer, inner sync.WaitGroup
	outer.Go(func() { inner.Go(func() { result, err = fn() }) })
	outer.Wait()
	inner.Wait()
	return result, err
}

func TestTheGoroutinesOfAStepPostInThatStep(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t)
	wantError(t, typed.Post(t.Context(), board, "claims/parent", 0), nil)
	opts := typed.WorkOptions{Pattern: "claims/parent", UntilEmpty: true}
	wantError(t, typed.Work(t.Context(), board, opts, func(ctx context.Context, job *typed.Job[int]) (string, error) {
		post := func() (string, error) {
			return inGoroutines(func() (string, error) { return typed.PostTo(ctx, board, "claims/kids", "equal") })
		}
		_, err := typed.Step(ctx, job, "outer", func() (string, error) {
			if _, err := typed.Step(ctx, job, "inner", post); err != nil || job.Attempt == 1 {
				return "", errors.Join(err, errors.New("the first attempt fails"))
			}
			return post()
		})
		if err != nil || job.Attempt == 2 {
			return "", errors.Join(err, errors.New("the second attempt fails"))
		}
		return post()
	}), nil)
	wantChildren(t, board, 3)
}

func TestAGoroutineThatIsOlderThanAStepPostsBesideIt(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t)
	wantError(t, typed.Post(t.Context(), board, "claims/parent", 0), nil)
	opts := typed.WorkOptions{Pattern: "claims/parent", UntilEmpty: true}
	wantError(t, typed.Work(t.Context(), board, opts, func(ctx context.Context, job *typed.Job[int]) (int, error) {
		_, err := typed.Step(ctx, job, "earlier", func() (int, error) { return 0, nil })
		wantError(t, err, nil)
		start := make(chan struct{})
		var beside sync.WaitGroup
		beside.Go(func() {
			<-start
			_, err := typed.PostTo(ctx, board, "claims/kids", 1)
			wantError(t, err, nil)
		})
		letItPost := sync.OnceFunc(func() { close(start); beside.Wait() })
		_, err = typed.Step(ctx, job, "meanwhile", func() (int, error) { letItPost(); return 0, nil })
		letItPost()
		if job.Attempt == 1 {
			return 0, errors.New("the first attempt fails")
		}
		return 0, err
	}), nil)
	wantChildren(t, board, 1)
}

// A tracer replaces the profiler labels of a goroutine as pprof.Do does, and with them the sign of its step.
func TestAPostWhoseStepIsUnknownIsNeverTakenForAnother(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t)
	wantError(t, typed.Post(t.Context(), board, "claims/parent", 0), nil)
	var refusals []error
	opts := typed.WorkOptions{Pattern: "claims/parent", UntilEmpty: true}
	err := typed.Work(t.Context(), board, opts, func(ctx context.Context, job *typed.Job[int]) (int, error) {
		post := func() (string, error) { return typed.PostTo(ctx, board, "claims/kids", "equal") }
		_, err := typed.Step(ctx, job, "traced", func() (key string, err error) {
			pprof.Do(ctx, pprof.Labels("span", "1"), func(context.Context) { key, err = inGoroutines(post) })
			return key, err
		})
		if err != nil || job.Attempt == 1 {
			return 0, errors.Join(err, errors.New("the first attempt fails"))
		}
		_, err = post()
		refusals = append(refusals, err)
		return 0, err
	})
	if _, isParked := errors.AsType[*client.StuckError](err); !isParked || len(refusals) != 1 {
		t.Fatalf("the first refusal should park the item, but the job met %v, and the worker ended with %v", refusals, err)
	}
	wantWords(t, refusals[0], "nothing was posted", "while the step traced ran")
	wantChildren(t, board, 1)
}
