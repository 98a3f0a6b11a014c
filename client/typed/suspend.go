package typed

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"raftboard/client"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// WaitOptions give a wait a timeout, let it go on with partial results, or end it at the first result.
type WaitOptions = client.WaitOptions

// Waited is what a wait came to.
type Waited[T any] struct {
	Results map[string]T         // of the done items, by key
	Done    []Result[T]          // the same in the order of the keys given, and with who made each
	Failed  []*wirepb.AwaitedRow // the other items, each with its status and reason
	Items   []*wirepb.AwaitedRow // all of them, with their inputs and files
}

// WaitFor returns the results of other items, given as keys or patterns. Return its error from your job. While the items have not
// ended, that error is client.ErrSuspended, and the worker is free for other jobs. The job later runs again from the top, and the call with
// this name then returns the results. So put the work before it into a [Step], and post the items with [PostChild] or [PostChildren].
//
//	key, err := typed.PostChild(ctx, board, "claims/pages", url)
//	...
//	pages, err := typed.WaitFor[int](ctx, job, "pages", []string{key}, typed.WaitOptions{})
//	if err != nil {
//		return 0, err
//	}
//	return pages.Results[key], nil
//
// A result that is lacking gives client.ErrWaitFailed, unless opts.Partial is set. That parks the item, as does a result
// that does not fit T. [client.Lease.WaitFor] has the details.
func WaitFor[T, In any](ctx context.Context, job *Job[In], name string, keys []string, opts WaitOptions) (Waited[T], error) {
	raw, failure := job.Lease.WaitFor(ctx, name, keys, opts)
	if raw == nil {
		return Waited[T]{}, failure
	}
	got := Waited[T]{Results: make(map[string]T, len(raw.Results)), Failed: raw.Failed, Items: raw.Items}
	for _, row := range raw.Items {
		if _, done := raw.Results[row.Key]; !done {
			continue
		}
		value, err := decode[T]("the result of "+row.Key, row.Result)
		if err != nil {
			return Waited[T]{}, client.Permanent(fmt.Errorf("the wait %q: %w", name, err))
		}
		r := Result[T]{Key: row.Key, Ref: row.ResultRef, Worker: row.By, Value: value}
		if row.ResultMark != nil {
			r.Warnings = []string{"the result " + marktext.Sentence(row.ResultMark)}
		}
		got.Results[row.Key], got.Done = value, append(got.Done, r)
	}
	return got, failure
}

// Sleep returns nil once d has passed since its first call in any attempt. Until then it suspends the job as [WaitFor] does,
// so return its error.
func Sleep[In any](ctx context.Context, job *Job[In], name string, d time.Duration) error {
	return job.Lease.Sleep(ctx, name, d)
}

// PostChild is [PostTo] for an item that the calling job will wait for. Pass the job's context.
// The board does not remove the finished child until the job's own item has ended.
func PostChild[T any](ctx context.Context, b *Board, queue string, input T) (key string, err error) {
	posted, err := postTo(ctx, b, queue, input, &boardpb.Item{}, client.PostToOptions{Child: true})
	return posted.GetKey(), err
}

// Ask is [PostChild] for a question to a person, who answers in the dashboard or with [Answer]. No worker takes it.
// Wait for its key with [WaitFor].
func Ask[T any](ctx context.Context, b *Board, queue, person string, question T) (key string, err error) {
	posted, err := postTo(ctx, b, queue, question, &boardpb.Item{Assignee: person, Question: true}, client.PostToOptions{Child: true})
	return posted.GetKey(), err
}

// PostChildren is [PostAll] for items that the calling job will wait for, and returns their keys.
// The call need not be inside a step, because a job that runs again may repeat it.
func PostChildren[T any](ctx context.Context, b *Board, items []Item[T]) (keys []string, err error) {
	if err := postAll(ctx, b, items, client.PostAllOptions{Child: true}); err != nil {
		return nil, err
	}
	for _, item := range items {
		keys = append(keys, item.Key)
	}
	return keys, nil
}

// PostNamed is [PostChild] for one or more children with a name. As with a [Step], the first post of that name stands: a later run
// gets the same keys, whatever it passes. If queue is "", the items have their own keys. [client.Board.PostNamed] has the details.
func PostNamed[T any](ctx context.Context, b *Board, name, queue string, items ...Item[T]) (keys []string, err error) {
	list, err := encodeItems(items)
	if err != nil {
		return nil, err
	}
	keys, _, err = b.board.PostNamed(ctx, name, queue, list)
	return keys, b.explainUndeclared(ctx, err, undeclaredKey(err), asItem)
}

// Signal posts an item that is done at once, for a job that waits for its key with a timeout. See [client.Board.Signal].
func Signal[T any](ctx context.Context, b *Board, key string, value T) error {
	text, err := encodeValue("the signal "+key, value)
	if err != nil {
		return err
	}
	_, err = b.board.Signal(ctx, key, text)
	return b.explainUndeclared(ctx, err, undeclaredKey(err), asItem)
}

// Answer completes an item that was posted for the caller. It logs a warning if no job is going to use the answer.
// See [client.Board.Answer] for repeats, and for a question that changes.
func Answer[T any](ctx context.Context, b *Board, key string, value T) error {
	text, err := encodeValue("the answer to "+key, value)
	if err != nil {
		return err
	}
	res, err := b.board.Answer(ctx, key, text)
	if err == nil && res.Message != "" {
		slog.Warn("raftboard: "+res.Message, "item", key)
	}
	return err
}
