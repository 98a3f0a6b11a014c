package client

import (
	"context"
	"errors"
	"slices"

	boardpb "raftboard/fsm/pb"
)

// ClaimBatch is ClaimNext for up to n items, which it returns in the order of the queue. It takes what is
// ready and does not wait for the batch to fill: opts.Wait waits for the first item only. The Result is the
// grant of the first item, or says why there is none. Once it has an item, ClaimBatch returns no error.
//
// Up to 256 items take one commit, unless their values are too large for one answer.
// A retry under the same WithIdempotencyKey gets the same items.
func (l *Loop) ClaimBatch(ctx context.Context, pattern string, n int, opts ClaimOptions) ([]*Lease, *boardpb.Result, error) {
	if err := checkBatchSize(n); err != nil {
		return nil, nil, err
	}
	work := ctx // the parent of the leases' contexts
	return l.claimUpTo(ctx, work, opts, batchClaim{op: opts.next(pattern), size: n, retriesAlone: opts.RetriesAlone})
}

// claimBatch claims up to n items for a worker. An item that is being retried ends the batch. Usually it is the only item of its
// batch. It can follow other items only if they had to be claimed with one command each.
func (l *Loop) claimBatch(ctx, work context.Context, opts ClaimOptions, op *boardpb.ClaimNext, n int) ([]*Lease, *boardpb.Result, error) {
	return l.claimUpTo(ctx, work, opts, batchClaim{op: op, size: n, retriesAlone: true})
}

// batchClaim says which items make up a batch.
type batchClaim struct {
	op   *boardpb.ClaimNext
	size int
	// retriesAlone ends the batch at an item that is past its first attempt.
	retriesAlone bool
}

func (c batchClaim) wantsMore(have []*Lease) bool {
	return len(have) < c.size && (!c.retriesAlone || !endsInRetry(have))
}

func endsInRetry(leases []*Lease) bool { return len(leases) > 0 && leases[len(leases)-1].Attempt() > 1 }

// steps returns the claims for one WorkBatch command, which calls its parts steps. There is one claim for each missing item, as far
// as they fit. A claim with Joins refuses to put a retried item together with others. The first claim of a batch never has it.
func (c batchClaim) steps(have int) []*boardpb.WorkStep {
	op := &boardpb.WorkStep_ClaimNext{ClaimNext: c.op}
	steps := slices.Repeat([]*boardpb.WorkStep{{Op: op, Joins: c.retriesAlone}}, min(c.size-have, boardpb.MaxWorkSteps))
	if have == 0 {
		steps[0] = &boardpb.WorkStep{Op: op}
	}
	return steps
}

// claimUpTo takes the items that are ready. If there are none, it waits for one, and then takes those that are ready by then.
// ctx bounds the call, and work is the parent of the leases' contexts.
func (l *Loop) claimUpTo(ctx, work context.Context, opts ClaimOptions, c batchClaim) ([]*Lease, *boardpb.Result, error) {
	if c.size == 1 {
		return l.claimAny(ctx, work, opts, claimNextCommand(c.op))
	}
	if err := checkWait(opts.Wait); err != nil {
		return nil, nil, err
	}
	if opts.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, opts.Timeout)
		defer cancel()
	}
	keys := keysFrom(ctx) // if the caller gave an idempotency key, this derives one for each command below
	leases, res, err := l.claimReady(ctx, work, keys, c, nil)
	nothingReady := len(leases) == 0 && err == nil
	// passes tells that what is in the claim's way may go by itself, so that waiting helps.
	if nothingReady && opts.Wait > 0 && passes(res) {
		leases, res, err = l.claimAny(keys.next(ctx), work, ClaimOptions{Wait: opts.Wait}, claimNextCommand(c.op))
		if len(leases) == 0 {
			return nil, res, err
		}
		// A refusal can be ignored here, because the caller's next claim meets it again.
		leases, _, _ = l.claimReady(ctx, work, keys, c, leases)
	}
	switch {
	case len(leases) > 0:
		return leases, leases[0].claimed, nil
	case err != nil:
		return nil, nil, err
	}
	res, err = settled(refusal(res))
	return nil, res, err
}

// claimReady adds items to leases without waiting. The Result or the error says why it got no more.
func (l *Loop) claimReady(ctx, work context.Context, keys *keyChain, c batchClaim, leases []*Lease) (_ []*Lease, res *boardpb.Result, err error) {
	send := func(ctx context.Context, cmd *boardpb.Command) (answer, error) { return l.submit(ctx, work, cmd) }
	// Claim many items with each command. If the board refuses that, the second loop claims them one by one.
	for c.wantsMore(leases) {
		steps := c.steps(len(leases))
		ans, err := l.b.sendBatch(keys.next(ctx), steps, send)
		if errors.Is(err, errOneByOne) {
			break
		}
		if err != nil {
			return leases, nil, err
		}
		leases = append(leases, ans.leases...)
		res = ans.step(len(steps) - 1).result
		// Stop if nothing was granted, or if the last claim failed for another reason than lack of room in the answer.
		if len(ans.leases) == 0 || res.Outcome != boardpb.Outcome_OUTCOME_OK && res.Field != boardpb.FieldAnswerFull {
			l.check(res)
			return leases, res, nil
		}
	}
	for c.wantsMore(leases) {
		var one []*Lease
		one, res, err = l.claimAny(keys.next(ctx), work, ClaimOptions{}, claimNextCommand(c.op))
		res, err = SplitOutcome(res, err) // claimUpTo acts on the outcome itself
		if len(one) == 0 {
			break
		}
		leases = append(leases, one...)
	}
	return leases, res, err
}

func claimNextCommand(op *boardpb.ClaimNext) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: op}}
}
