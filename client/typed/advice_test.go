package typed_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func wantWords(t *testing.T, got any, phrases ...string) {
	t.Helper()
	for _, words := range phrases {
		if !strings.Contains(fmt.Sprint(got), words) {
			t.Errorf("%q lacks %q", fmt.Sprint(got), words)
		}
	}
}

type cancellingLog struct{ cancel context.CancelCauseFunc }

func (l cancellingLog) Write(line []byte) (int, error) {
	l.cancel(fmt.Errorf("%s", line))
	return len(line), nil
}

// untilLogged returns a context whose cause is the next line of the default logger. Its test cannot be parallel.
func untilLogged(t *testing.T) context.Context {
	t.Helper()
	limited, stop := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(stop)
	ctx, cancel := context.WithCancelCause(limited)
	before := log.Writer()
	t.Cleanup(func() { log.SetOutput(before) })
	log.SetOutput(cancellingLog{cancel})
	return ctx
}

func returnInput[T any](_ context.Context, job *typed.Job[T]) (T, error) { return job.Input, nil }

func doNothing(context.Context) error { return nil }

func TestAWaitSaysWhoIsInTheWay(t *testing.T) {
	board := boardtest.New(t)
	board.ExplainWaitsAtOnce()
	wantError(t, typed.Post(t.Context(), board, "claims/a", 1), nil)
	other, err := board.Client().OpenLoop(t.Context(), client.LoopOptions{})
	wantError(t, err, nil)
	lease, _, err := other.Claim(t.Context(), "claims/a", client.ClaimOptions{})
	wantError(t, err, nil)
	_, _, err = lease.Lock([]string{"src"}, 0)
	wantError(t, err, nil)

	ctx := untilLogged(t)
	wantError(t, typed.WithLock(ctx, board, "src/a", doNothing), context.Canceled)
	wantWords(t, context.Cause(ctx), `test holds "src"`, "is free in")
}

func TestAWorkerThatRanNoJobNamesThePatternForNestedItems(t *testing.T) {
	board := boardtest.New(t)
	wantError(t, typed.Post(t.Context(), board, "claims/u/1", 1), nil)
	for pattern, wider := range map[string]string{"claims/*": "claims/**", "claims/u": "claims/u/**"} {
		ctx := untilLogged(t)
		wantError(t, typed.Work(ctx, board, typed.WorkOptions{Pattern: pattern, UntilEmpty: true}, returnInput[int]), nil)
		wantWords(t, context.Cause(ctx), wider)
	}
}

func TestAnInputThatDoesNotFitItsTypeParks(t *testing.T) {
	type request struct {
		ID         int
		UserPrompt string
		Model      string `json:",omitzero"`
	}
	board := boardtest.New(t)
	for name, c := range map[string]struct{ input, advice string }{
		"misspelt": {`{"id":1,"user_prompt":"hi"}`, `json:"user_prompt"`},
		"foreign":  {`{"question":"hi"}`, `json:"question"`},
		"renamed":  {`{"id":1,"question":"hi"}`, `json:",omitzero"`},
		"extra":    {`{"id":1,"userprompt":"hi","seen":true}`, ""},
		"lacking":  {`{"id":1}`, ""},
	} {
		var got client.Attempt
		opts := typed.WorkOptions{Pattern: "claims/" + name, UntilEmpty: true, OnItem: func(a client.Attempt) { got = a }}
		wantError(t, typed.Post(t.Context(), board, opts.Pattern, json.RawMessage(c.input)), nil)
		_ = typed.Work(t.Context(), board, opts, returnInput[request])
		if (got.Outcome == client.AttemptParked) != (c.advice != "") {
			t.Errorf("%s ended with %v", name, got)
		} else if c.advice != "" {
			wantWords(t, got.Err, "stays unset", c.advice)
		}
	}
}

func TestAReadMayAskForOtherFieldsButNotMisspellOne(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	ref, err := typed.Append(ctx, board, "findings/a", map[string]int{"page_count": 3})
	wantError(t, err, nil)
	_, err = typed.Get[struct{ Problem string }](ctx, board, ref)
	wantError(t, err, nil)
	_, err = typed.Get[struct{ PageCount int }](ctx, board, ref)
	wantWords(t, err, `json:"page_count"`)
}

func TestEachCallNamesTheCommandThatDeclaresItsKey(t *testing.T) {
	t.Parallel()
	ctx, board, refusals := t.Context(), boardtest.New(t), map[string]error{}
	wantError(t, increment(ctx, board), nil)
	_, refusals["counter:mode=shared"] = typed.Mutate(ctx, board, "counter", func(n int) (int, error) { return n, nil })
	_, refusals["balance:mode=shared"] = typed.Get[int](ctx, board, "balance@1")
	_, refusals["'diary/**:mode=append'"] = typed.Append(ctx, board, "diary/a", 1)
	_, refusals["'diary/*:mode=append'"] = typed.Search(ctx, board, "pool", typed.SearchOptions{Pattern: "diary/*"})
	refusals["'jobs/**:mode=leased'"] = typed.Post(ctx, board, "jobs/a", 1)
	refusals["'jobs/*:mode=leased'"] = typed.Work(ctx, board, typed.WorkOptions{Pattern: "jobs/*"}, returnInput[int])
	for _, err := range typed.Results[int](ctx, board, "chores/*") {
		refusals["'chores/*:mode=leased'"] = err
	}
	for setting, err := range refusals {
		wantWords(t, err, "raftboard board settings "+setting)
		wantError(t, err, client.ErrUndeclaredNamespace)
	}
}

func TestGetSaysWhenItReadsSomethingElseThanWasMeant(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	_, err := typed.Append(ctx, board, "findings/a", "one")
	wantError(t, err, nil)
	_, err = typed.Get[[]string](ctx, board, "findings/a")
	wantWords(t, err, "only the newest", "History")

	wantError(t, typed.Post(ctx, board, "claims/a", 1), nil)
	got, err := typed.Get[int](ctx, board, "claims/a")
	wantError(t, err, nil)
	wantWords(t, got.Warning, "input of claims/a", "ready")
	wantError(t, typed.Work(ctx, board, typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}, returnInput[int]), nil)
	for _, ref := range []string{"claims/a", got.Ref} {
		if got, err := typed.Get[int](ctx, board, ref); err != nil || got.Warning != "" {
			t.Errorf("%s gives %v, %v", ref, got, err)
		}
	}
}

func TestWithLockRefusesToWaitForItsOwnCaller(t *testing.T) {
	t.Parallel()
	board := boardtest.New(t)
	wantError(t, typed.WithLock(t.Context(), board, "src/a", func(ctx context.Context) error {
		return typed.WithLock(ctx, board, "src/ab", func(ctx context.Context) error {
			for _, name := range []string{"src/a", "./src/", "src/a/b", "src/ab", "."} {
				wantError(t, typed.WithLock(ctx, board, name, doNothing), client.ErrNotReady)
			}
			return nil
		})
	}), nil)
}

func TestResultsRefusesToLeaveOutItemsThatAreNotDone(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	wantError(t, typed.Post(ctx, board, "claims/a", 1), nil)
	wantError(t, typed.Work(ctx, board, typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}, returnInput[int]), nil)
	wantError(t, typed.Post(ctx, board, "claims/b", 2), nil)
	var got []any
	for result, err := range typed.Results[int](ctx, board, "claims/*") {
		wantWords(t, err, "1 ready", "PartialResults")
		got = append(got, result.Key, errors.Is(err, client.ErrPartial))
	}
	for result, err := range typed.PartialResults[int](ctx, board, "claims/*") {
		got = append(got, result.Key, err)
	}
	if fmt.Sprintf("%v", got) != "[ true claims/a <nil>]" {
		t.Errorf("got %v", got)
	}
}

func TestResultsLogsThatItemsWereRemoved(t *testing.T) {
	board := boardtest.New(t)
	wantError(t, typed.Post(t.Context(), board, "claims/a", 1), nil)
	wantError(t, typed.Work(t.Context(), board, typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}, returnInput[int]), nil)
	_, err := board.Client().Purge(t.Context(), "claims/*", client.PurgeOptions{})
	wantError(t, err, nil)
	const warning = "claims/* lack the items that purge, erase, keep_done or keep_ms has removed at_least=1 at_most=1"

	logged := untilLogged(t)
	for result, err := range typed.Results[int](t.Context(), board, "claims/*") {
		t.Error(result, err)
	}
	wantWords(t, context.Cause(logged), warning)

	logged = untilLogged(t)
	for result, err := range board.Client().FollowResults(t.Context(), "claims/*", client.FollowOptions{UntilEmpty: true}) {
		t.Error(result, err)
	}
	wantWords(t, context.Cause(logged), warning)
}
