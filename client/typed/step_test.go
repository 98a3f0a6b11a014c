package typed_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"raftboard/client"
	"raftboard/client/typed"
	"raftboard/client/typed/boardtest"
)

func TestAWorkerParksAfterOneRunWhatJSONDoesNotKeep(t *testing.T) {
	t.Parallel()
	ctx, board, attempts := t.Context(), boardtest.New(t), map[string]client.Attempt{}
	reasons := map[string]string{"claims/step": "value.hidden", "claims/interface": "concrete type", "claims/result": "UTF-8"}
	for key := range reasons {
		wantError(t, typed.Post(ctx, board, key, 0), nil)
	}
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, OnItem: func(a client.Attempt) { attempts[a.Key] = a }}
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
	opts := typed.WorkOptions{Pattern: "claims/*", UntilEmpty: true, OnItem: func(a client.Attempt) {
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
	_, err = typed.MutateOrCreate(ctx, board, "draft", nil, func(*toolCall) (*toolCall, error) { return answer, nil })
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

func TestNoWriteDropsAPartOfItsValue(t *testing.T) {
	t.Parallel()
	ctx, board, lossy := t.Context(), boardtest.New(t), draft{"a", 1}
	_, postTo := typed.PostTo(ctx, board, "claims/q", lossy)
	_, appended := typed.Append(ctx, board, "findings/a", lossy)
	_, mutated := typed.MutateOrCreate(ctx, board, "draft", draft{}, func(draft) (draft, error) { return lossy, nil })
	posted := typed.PostAll(ctx, board, []typed.Item[draft]{{Key: "claims/a"}, {Key: "claims/b", Input: lossy}})
	for _, err := range []error{postTo, appended, mutated, posted, typed.Answer(ctx, board, "claims/a", lossy)} {
		wantWords(t, err, "value.hidden", "is not exported")
	}
	for _, key := range []string{"claims/a", "findings/a", "draft"} {
		_, err := typed.Get[draft](ctx, board, key)
		wantError(t, err, client.ErrNotFound)
	}
}
