package typed_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func TestAStrictWorkerParksAfterOneRunWhatJSONDoesNotKeep(t *testing.T) {
	t.Parallel()
	ctx, board, attempts := t.Context(), boardtest.New(t), map[string]client.Attempt{}
	reasons := map[string]string{"claims/step": "value.hidden", "claims/interface": "concrete type", "claims/result": "UTF-8"}
	for key := range reasons {
		wantError(t, typed.Post(ctx, board, key, 0), nil)
	}
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, Strict: true, OnItem: func(a client.Attempt) { attempts[a.Key] = a }}
	_ = typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[int]) (string, error) {
		switch job.Key {
		case "claims/step":
			_, _ = typed.Step(ctx, job, "ask", func() (draft, error) { return draft{"a", 1}, nil })
		case "claims/interface":
			_, _ = typed.Step(ctx, job, "ask", func() (fmt.Stringer, error) { return time.Second, nil })
		default:
			return "\xff", nil
		}
		return "the error was ignored", nil
	})
	for key, words := range reasons {
		a := attempts[key]
		if a.Outcome != client.AttemptParked || a.Number != 1 {
			t.Errorf("%s ended with %v", key, a)
		} else if reason := a.Err.Error(); !strings.Contains(reason, "JSON") || !strings.Contains(reason, words) {
			t.Errorf("%s has the reason %q", key, reason)
		}
	}
}

// toolCall is like a union in the SDKs of OpenAI and Anthropic, which cannot decode what encoding/json makes of it.
type toolCall struct {
	OfString string
	raw      string
}

func (c *toolCall) RawJSON() string { return c.raw }

func (c *toolCall) UnmarshalJSON(text []byte) error {
	c.raw = string(text)
	_ = json.Unmarshal(text, &c.OfString) // it may be another variant
	return nil
}

func TestAModelsAnswerIsStoredAsItWasSentUnlessTheJobHasChangedIt(t *testing.T) {
	t.Parallel()
	ctx, board := t.Context(), boardtest.New(t)
	answers := map[string]*toolCall{"claims/sent": {"a", `"a"`}, "claims/changed": {"b", `"a"`}, "claims/none": nil}
	for key := range answers {
		wantError(t, typed.Post(ctx, board, key, 0), nil)
	}
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, Strict: true, OnItem: func(a client.Attempt) {
		if parked := a.Outcome == client.AttemptParked; parked != (a.Key == "claims/changed") {
			t.Errorf("an attempt ended with %v", a)
		}
	}}
	_ = typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[int]) (*toolCall, error) {
		return typed.Step(ctx, job, "ask", func() (*toolCall, error) { return answers[job.Key], nil })
	})
	if got, err := typed.Get[toolCall](ctx, board, "claims/sent"); got.Value.OfString != "a" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestNoWriteGarblesAModelsAnswer(t *testing.T) {
	t.Parallel()
	ctx, board, answer := t.Context(), boardtest.New(t), &toolCall{"a", `"a"`}
	wantError(t, typed.Post(ctx, board, "claims/a", answer), nil)
	_, err := typed.Append(ctx, board, "findings/a", answer)
	wantError(t, err, nil)
	_, err = typed.Mutate(ctx, board, "draft", func(*toolCall) (*toolCall, error) { return answer, nil })
	wantError(t, err, nil)
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}
	wantError(t, typed.Work(ctx, board, opts, func(_ context.Context, job *typed.Job[*toolCall]) (*toolCall, error) {
		return job.Input, nil
	}), nil)
	for _, key := range []string{"claims/a", "findings/a", "draft"} {
		if got, err := typed.Get[toolCall](ctx, board, key); got.Value.OfString != "a" {
			t.Errorf("%s has %v, %v", key, got, err)
		}
	}
}

// It is not parallel, because it replaces the output of the default logger.
func TestWhatMayBeWrongButIsNoErrorIsLogged(t *testing.T) {
	ctx, board := t.Context(), boardtest.New(t)
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)

	lossy := draft{"a", 1}
	wantError(t, typed.Post(ctx, board, "claims/a", lossy), nil)
	_, err := typed.Append(ctx, board, "findings/a", lossy)
	wantError(t, err, nil)
	_, err = typed.Mutate(ctx, board, "draft", func(draft) (draft, error) { return lossy, nil })
	wantError(t, err, nil)
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true}
	wantError(t, typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[draft]) (draft, error) {
		for range 2 {
			_, err := typed.Step(ctx, job, "ask", func() (draft, error) { return lossy, nil })
			wantError(t, err, nil)
		}
		return lossy, nil
	}), nil)
	for result, err := range typed.Results[draft](ctx, board, "claims/*") {
		if err != nil || result.RepeatedStep != "ask" || len(result.Warnings) != 1 {
			t.Errorf("got %v, %v", result, err)
		}
	}

	loop, err := board.Client().OpenLoop(ctx, client.LoopOptions{})
	wantError(t, err, nil)
	var lock *client.Lock
	for range 2 {
		lock, _, err = loop.Lock(ctx, []string{"deploy"}, client.LockOptions{})
		wantError(t, err, nil)
	}
	_, err = board.Client().Unlock(ctx, []string{"deploy"}, client.UnlockOptions{Force: true})
	wantError(t, err, nil)
	<-lock.Context().Done()
	wantError(t, lock.Unlock(ctx), nil)

	for _, words := range []string{"the input of claims/a", "the value for findings/a", "the value for draft", "the result of the step",
		"the result: value.hidden", "has already run", "the result may be wrong", "holds already", "a lock was lost"} {
		if !strings.Contains(logged.String(), words) {
			t.Errorf("the log lacks %q", words)
		}
	}
}
