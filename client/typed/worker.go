package typed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"raftboard/client"
	"raftboard/client/typed/internal/roundtrip"
	"raftboard/fsm/marktext"
	"raftboard/internal/platform"
)

// WorkOptions are those of package client. Without OnError and OnItem, outages and failed attempts are logged with slog.
// Set RetryFor, so that an outage of a service that the jobs call parks nothing.
type WorkOptions = client.WorkOptions

// Job is one attempt at an item.
type Job[T any] struct {
	Key      string
	Input    T
	Attempt  int      // from 1
	Needs    []string // the items that it needed; [Results] reads what they have made
	Note     string   // the note that was given when the item was retried
	Warnings []string // set if a part of its input is missing, outdated or invalidated
	Dir      string   // has its files until the function returns, with those of prerequisites in needs/KEY; "" if there are none

	Lease *client.Lease // for its log, progress, counts and locks

	outer *Board // the worker's
}

// Board returns the board for the job's reads, posts and tools. With WorkOptions.Scope, it reaches only the job's group and those
// keys, until the attempt ends. Otherwise it reaches what the worker's board does.
func (j *Job[T]) Board(ctx context.Context) (*Board, error) {
	own, err := j.Lease.Board(ctx)
	if err != nil {
		return nil, err
	}
	return &Board{board: own, quietWait: j.outer.quietWait, warned: j.outer.warned}, nil
}

// Work runs fn for each item of a pattern, and stores what it returns as the item's result. An error fails the attempt.
// Wrap it in client.Permanent to park the item, or in client.RetryAfter to postpone it. An input that does not fit In
// parks the item, as does a result that is too large or cannot be encoded. So does a result of which JSON would drop a part,
// and a [Step] that could give a wrong value.
//
//	opts := typed.WorkOptions{Pattern: "claims/*", Concurrency: 4}
//	err := typed.Work(ctx, board, opts, func(ctx context.Context, job *typed.Job[string]) (int, error) {
//		return len(job.Input), nil
//	})
//
// With UntilEmpty, Work also waits for the items that other workers hold, and logs that after 10 s without a job.
//
// When ctx ends, Work lets the running jobs finish and returns nil. The context of fn ends only when the job must stop.
// [client.Board.Work] has the details.
func Work[In, Out any](ctx context.Context, b *Board, opts WorkOptions, fn func(context.Context, *Job[In]) (Out, error)) error {
	if opts.OnError == nil {
		opts.OnError = func(err error) { slog.Warn("raftboard: the worker goes on after a problem", "error", err) }
	}
	if opts.OnItem == nil {
		opts.OnItem = func(a client.Attempt) {
			if a.RetryAfter > 0 {
				slog.Warn("raftboard: an attempt did not succeed", "item", a.Key, "outcome", a.Outcome, "error", a.Err, "again_in", a.RetryAfter)
			} else if a.Err != nil {
				slog.Warn("raftboard: an attempt did not succeed", "item", a.Key, "outcome", a.Outcome, "error", a.Err)
			}
		}
	}
	err := b.board.Work(ctx, opts, func(ctx context.Context, lease *client.Lease) (client.Done, error) {
		result, err := attempt(ctx, b, lease, fn)
		return client.Done{Result: result}, err
	})
	return b.explainUndeclared(ctx, err, opts.Pattern, asItem)
}

func isOutage(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrReadTimeout) || errors.Is(err, client.ErrLimitRequests)
}

func attempt[In, Out any](ctx context.Context, b *Board, lease *client.Lease, fn func(context.Context, *Job[In]) (Out, error)) ([]byte, error) {
	job := &Job[In]{Key: lease.Key(), Attempt: int(lease.Attempt()), Note: lease.Retried().GetNote(),
		Warnings: marktext.InputWarnings(lease.InputNotes()), Lease: lease, outer: b}
	if warning := lease.ScopeWarning(); warning != "" {
		job.Warnings = append(job.Warnings, warning)
	}
	for _, need := range lease.Needs() {
		job.Needs = append(job.Needs, need.Key)
	}
	input, err := lease.Input(ctx)
	if isOutage(err) {
		return nil, client.RetryAfter(time.Second, err)
	} else if err != nil {
		return nil, err
	}
	if job.Input, err = decodeInput[In](input); err != nil {
		return nil, client.Permanent(err)
	}
	for _, warning := range job.Warnings {
		lease.Logger().Warn(warning)
	}
	if lease.HasAttachments() {
		if job.Dir, err = os.MkdirTemp("", "raftboard-input-"); err != nil {
			return nil, fmt.Errorf("%w: %w", client.ErrStopWork, err)
		}
		defer func(dir string) { _ = platform.RemoveAll(dir) }(job.Dir)
		if err := lease.Download(ctx, job.Dir, client.TransferOptions{}); err != nil {
			return nil, err
		}
	}
	value, err := fn(context.WithValue(ctx, inJobKey{}, true), job)
	if err != nil {
		return nil, err
	}
	if text := roundtrip.Original(value); text != nil { // an answer from a model's SDK is stored as the provider sent it
		return text, nil
	}
	text, err := encodeValue("the result", value)
	return text, client.Permanent(err)
}
