package client

import (
	"context"
	"errors"
	"time"

	boardpb "raftboard/fsm/pb"
)

// NextOptions are the options of Lease.CompleteAndClaimNext.
type NextOptions struct {
	Duration time.Duration // of the next lease; 0: the namespace's default
	Timeout  time.Duration // bounds the call; 0: Config.Timeout, or the deadline of ctx

	MaxAttempts uint32        // of the next item, as in ClaimOptions
	TimeLimit   time.Duration // of the next item, as in ClaimOptions
}

// CompleteAndClaimNext is Complete and then Loop.ClaimNext, in one commit. The claim does not wait, and
// claims that wait are served before it.
//
// The Result and the error are those of the completion, and a refused completion claims nothing. After
// an accepted one, Results[0] is the answer to the claim. The Lease is nil if the claim has the outcome timeout or is refused; the
// item is done all the same.
//
// As in Loop.Claim, ctx is the context of the next item's work. Do not pass this lease's Context, which
// ends with the completion. If the outcome is unknown, the client finds out and gives the next item back.
//
// Many calls of one Board at the same time share a commit, and each keeps its own answer.
func (l *Lease) CompleteAndClaimNext(ctx context.Context, done Done, pattern string, opts NextOptions) (*Lease, *boardpb.Result, error) {
	l.noteResult(done)
	work := ctx // the next item's work must not get the timeout of this call
	if opts.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, opts.Timeout)
		defer cancel()
	}
	claim := &boardpb.ClaimNext{Pattern: pattern, DurationMs: millis(opts.Duration), MaxAttempts: opts.MaxAttempts,
		TimeLimitMs: wholeMillis(opts.TimeLimit)}
	next, res, err := l.completeWith(ctx, work, done, claim)
	if err != nil || len(res.Results) > 0 {
		return next, res, err
	}
	// The completion has succeeded, but no claim came with it, so the claim is sent separately.
	next, claimed, err := l.loop.claim(ctx, work, ClaimOptions{}, claimNextCommand(claim))
	if err != nil {
		claimed = resultOf(err)
	}
	res.Results = []*boardpb.Result{claimed}
	return next, res, nil
}

// completeWith completes the item and claims the next one in the same command. work is the parent of the next lease's context. If
// the board has no idempotency key left for that, completeWith only completes, and the Result has no Results.
func (l *Lease) completeWith(ctx, work context.Context, done Done, claim *boardpb.ClaimNext) (next *Lease, res *boardpb.Result, err error) {
	b := l.loop.b
	ownKey := stringFrom(ctx, identityKey) != "" // the caller has given an idempotency key, which can cover only one command
	if ownKey || !b.keysShort.lasts() {
		next, res, err = l.completeAndClaim(ctx, work, done, claim)
		if ownKey || !errors.Is(err, ErrLimitKeys) {
			return next, res, err
		}
		b.keysShort.note() // at that limit, an attached loop may still complete
	}
	res, err = l.complete(ctx, done)
	return nil, res, err
}

func (l *Lease) completeAndClaim(ctx, work context.Context, done Done, claim *boardpb.ClaimNext) (next *Lease, res *boardpb.Result, err error) {
	m := &struct { // the command and its two parts share one allocation
		cmd boardpb.Command
		arm boardpb.Command_Complete
		op  boardpb.Complete
	}{op: boardpb.Complete{Key: l.id.key, Generation: l.id.generation, Result: done.Result, ResultsKey: done.ResultsKey, Attachments: done.Attachments, Cites: done.Cites, Next: claim}}
	m.arm.Complete = &m.op
	m.cmd.Op = &m.arm
	ans, err := l.submitLast(ctx, work, &m.cmd)
	if err != nil {
		return nil, nil, err
	}
	if ans.result.Outcome == boardpb.Outcome_OUTCOME_OK {
		l.finish()
	}
	if len(ans.leases) > 0 {
		next = ans.leases[0]
	}
	res, err = settled(l.written(ans))
	l.loop.flushLogs(ctx, l)
	return next, res, err
}
