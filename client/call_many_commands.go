package client

import (
	"context"
	"errors"
	"time"

	"raftboard/client/partway"
)

// Some calls, such as Purge and PostAll, send many commands. This file has what they share.

// withLoop runs a function that sends many commands, and gives it a Loop of its own. The loop's sequence numbers make each
// command take effect once, without using up idempotency keys.
func (b *Board) withLoop(ctx context.Context, label string, run func(context.Context, *Loop) error) error {
	ctx = WithIdempotencyKey(partway.Track(ctx), "") // one key cannot identify several commands
	loop, err := b.OpenLoop(ctx, LoopOptions{Label: label})
	if errors.Is(err, ErrForbidden) {
		// The credential of a job opens no loop. It may use its worker's, with idempotency keys.
		if about, _, _ := b.Describe(ctx, ReadOptions{}); about.GetJob() != nil {
			return ofAllCommands(ctx, run(ctx, b.AttachLoop(about.Job.Loop)))
		}
	}
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		_ = loop.Close(ctx) // the loop holds nothing, and it expires by itself
	}()
	return ofAllCommands(ctx, run(ctx, loop))
}

// ofAllCommands corrects the error of one command so that it is true of the whole call, which ctx tracks with
// partway.Track. For example, "nothing was done" is false if an earlier command has succeeded.
func ofAllCommands(ctx context.Context, err error) error {
	if refused, is := errors.AsType[*Error](err); is {
		if res := partway.Correct(ctx, refused.Result); res != refused.Result {
			return &Error{Result: res, cause: refused.cause}
		}
	}
	return err
}
