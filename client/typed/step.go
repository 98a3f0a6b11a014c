package typed

import (
	"context"
	"fmt"

	"raftboard/client"
	"raftboard/client/typed/internal/roundtrip"
	"raftboard/client/worker/steps"
)

// Step runs fn and stores its result under a name. If an attempt at this item has done that before, on any machine, Step
// returns that result and does not run fn. Give each step its own name, and return the error of Step from your job,
// so that the worker can act on it; see [client.Lease.Step]. Inside fn, report the cost with job.Lease.Add.
//
//	draft, err := typed.Step(ctx, job, "draft", func() (string, error) { return askModel(ctx, job.Input) })
//	if err != nil {
//		return "", err
//	}
//
// The result always passes through JSON, so every attempt sees the same. If that drops or changes a part of it, such as an
// unexported field or an int in an any, the item is parked.
// A field with the tag json:"-" is left out without a warning. An unchanged answer from the SDK of OpenAI or Anthropic
// is stored as the provider sent it, which is the text that the answer's method RawJSON returns.
func Step[T, In any](ctx context.Context, job *Job[In], name string, fn func() (T, error)) (result T, err error) {
	what := fmt.Sprintf("the result of the step %q", name)
	var readBack *T // the result as decoded from its JSON, if fn has just run and encodeStep has decoded it
	stored, err := job.Lease.Step(ctx, name, func(context.Context) ([]byte, error) {
		value, err := fn()
		if err != nil {
			return nil, err
		}
		var text []byte
		text, readBack, err = encodeStep(what, value)
		if err != nil {
			return nil, &steps.ValueError{Cause: err}
		}
		return text, nil
	})
	if err != nil {
		return result, err
	}
	if readBack != nil {
		return *readBack, nil
	}
	if result, err = decode[T](what, stored); err != nil {
		return result, client.Permanent(fmt.Errorf("%w; if the type has changed, retry the item with --forget-steps", err))
	}
	return result, nil
}

// encodeStep refuses a value that does not come back from its JSON unchanged.
// If it has decoded the encoding to check it, it returns that value too.
func encodeStep[T any](what string, value T) ([]byte, *T, error) {
	if text := roundtrip.Original(value); text != nil {
		return text, nil, nil
	}
	text, err := encode(what, value)
	if err != nil {
		return nil, nil, err
	}
	decoded, err := decode[T]("its JSON", text)
	if err != nil {
		return nil, nil, fmt.Errorf("%s cannot be read back, because %w; use a concrete type that JSON can decode", what, err)
	}
	if loss := roundtrip.Compare(value, decoded); loss != nil {
		return nil, nil, notKept(what, loss)
	}
	return text, &decoded, nil
}
