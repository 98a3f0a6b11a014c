package client

import (
	"context"
	"errors"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/partway"
)

// withLoop runs a job of many commands under a loop of its own, so that each command takes effect
// once without using up idempotency keys.
func (b *Board) withLoop(ctx context.Context, label string, job func(context.Context, *Loop) error) error {
	ctx = WithIdempotencyKey(partway.Track(ctx), "") // one key cannot identify several commands
	loop, err := b.OpenLoop(ctx, LoopOptions{Label: label})
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		_ = loop.Close(ctx) // the loop holds nothing, and it expires by itself
	}()
	return ofAllCommands(ctx, job(ctx, loop))
}

// ofAllCommands makes the error of one step true of the operation that ctx tracks.
func ofAllCommands(ctx context.Context, err error) error {
	if refused, is := errors.AsType[*Error](err); is {
		if res := partway.Correct(ctx, refused.Result); res != refused.Result {
			return &Error{Result: res, cause: refused.cause}
		}
	}
	return err
}

// requireOK turns an outcome other than ok, such as a hook's objection, into an error, because
// the job cannot go on after it.
func requireOK(res *boardpb.Result, err error) (*boardpb.Result, error) {
	if err == nil && res.GetOutcome() != boardpb.Outcome_OUTCOME_OK {
		return nil, &Error{Result: res}
	}
	return res, err
}
