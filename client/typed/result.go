package typed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"raftboard/client"
	"raftboard/client/worker/resultwait"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
)

// inJobKey marks the context of a job.
type inJobKey struct{}

// PostAndWait posts an item as [PostTo] does, and waits for its result as [WaitForResult] does.
// Once the item is posted, Result.Key is set even with an error, so you can wait again.
//
//	result, err := typed.PostAndWait[int](ctx, board, "claims/words", "apple") // int is the type of the result
func PostAndWait[Out, In any](ctx context.Context, b *Board, queue string, input In) (Result[Out], error) {
	posted, err := postTo(ctx, b, queue, input, &boardpb.Item{}, client.PostToOptions{RepostRemoved: true})
	if err != nil {
		return Result[Out]{}, err
	}
	return waitForResult[Out](ctx, b, posted.Key, posted.Rev)
}

// WaitForResult waits until an item is done, through failed attempts and outages. It logs with slog why an item does not start,
// and any reason to doubt the result. An item that is done without a result gives the zero value.
// In a job, use [WaitFor] instead, which lets the worker run another job during the wait.
//
// The error is client.ErrWrongState if the item or a prerequisite is parked or cancelled, and client.ErrNotFound if the item
// does not exist or is removed. If ctx ends first, the error wraps the context's, and the item stays in the queue.
func WaitForResult[T any](ctx context.Context, b *Board, key string) (Result[T], error) {
	return waitForResult[T](ctx, b, key, 0)
}

func waitForResult[T any](ctx context.Context, b *Board, key string, since uint64) (Result[T], error) {
	inJob := ctx.Value(inJobKey{}) != nil || os.Getenv("RAFTBOARD_KEY") != "" || os.Getenv("RAFTBOARD_BATCH_ITEM") != ""
	item, err := resultwait.For(ctx, b.board, key, resultwait.Options{Since: since, InJob: inJob, Waiting: b.logHindrance})
	if refused, is := errors.AsType[*client.Error](err); is && refused.Result.Key == key {
		refused.Result.Hint = b.onThisBoard(refused.Result.Hint)
	}
	if err != nil {
		return Result[T]{Key: key}, fmt.Errorf("waiting for the result of %s: %w", key, b.explainUndeclared(ctx, err, key, asItem))
	}
	r := Result[T]{Key: key, Ref: item.ResultRef, Worker: item.Worker, Warnings: resultwait.Warnings(item), RepeatedStep: item.RepeatedStep,
		Incomplete: marktext.IsIncomplete(item, item.Gaps)}
	r.setSums(item)
	for _, warning := range r.Warnings {
		slog.Warn("raftboard: "+warning, "item", key)
	}
	r.Value, err = decode[T]("the result of "+key, item.Result)
	return r, err
}

func (b *Board) logHindrance(why *boardpb.Result) {
	advice := b.onThisBoard(why.Hint)
	if why.Field == "unserved" {
		advice = "run typed.Work in another goroutine or program"
	}
	slog.Warn("raftboard: waiting: " + why.Message + "; " + advice)
}
