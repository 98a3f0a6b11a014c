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
// Up to 256 items take one commit, unless their values are too large for one answer. Below feature level 3
// each item takes one. A retry under the same WithIdempotencyKey gets the same items.
func (l *Loop) ClaimBatch(ctx context.Context, pattern string, n int, opts ClaimOptions) ([]*Lease, *boardpb.Result, error) {
	if err := checkBatchSize(n); err != nil {
		return nil, nil, err
	}
	return l.claimBatch(ctx, ctx, opts, opts.next(pattern), n)
}

func (l *Loop) claimBatch(ctx, work context.Context, opts ClaimOptions, op *boardpb.ClaimNext, n int) ([]*Lease, *boardpb.Result, error) {
	if n == 1 {
		return l.claimAny(ctx, work, opts, claimNextCommand(op))
	}
	if err := checkWait(opts.Wait); err != nil {
		return nil, nil, err
	}
	if opts.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, opts.Timeout)
		defer cancel()
	}
	keys := keysFrom(ctx)
	leases, res, err := l.claimReady(ctx, work, keys, op, n)
	if len(leases) == 0 && err == nil && opts.Wait > 0 && passes(res) {
		leases, res, err = l.claimAny(keys.next(ctx), work, ClaimOptions{Wait: opts.Wait}, claimNextCommand(op))
		if len(leases) == 0 {
			return nil, res, err
		}
		more, _, _ := l.claimReady(ctx, work, keys, op, n-1) // the caller's next claim meets a refusal again
		leases = append(leases, more...)
	}
	switch {
	case len(leases) > 0:
		return leases, leases[0].claimed, nil
	case err != nil:
		return nil, nil, err
	}
	res, err = l.c.strict(refusal(res))
	return nil, res, err
}

// claimReady claims up to n items without waiting. The Result or the error says why it got no more.
func (l *Loop) claimReady(ctx, work context.Context, keys *keyChain, op *boardpb.ClaimNext, n int) (leases []*Lease, res *boardpb.Result, err error) {
	step := stepOf(claimNextCommand(op))
	send := func(ctx context.Context, cmd *boardpb.Command) (answer, error) { return l.submit(ctx, work, cmd) }
	for len(leases) < n {
		steps := slices.Repeat([]*boardpb.WorkStep{step}, min(n-len(leases), boardpb.MaxWorkSteps))
		ans, err := l.b.sendSteps(keys.next(ctx), steps, send)
		if errors.Is(err, errOneByOne) {
			break
		}
		if err != nil {
			return leases, nil, err
		}
		leases = append(leases, ans.leases...)
		res = ans.step(len(steps) - 1).result
		if len(ans.leases) == 0 || res.Outcome != boardpb.Outcome_OUTCOME_OK && res.Field != boardpb.FieldAnswerFull {
			l.check(res)
			return leases, res, nil
		}
	}
	for len(leases) < n {
		var one []*Lease
		one, res, err = l.claimAny(keys.next(ctx), work, ClaimOptions{}, claimNextCommand(op))
		if res, err = lenient(res, err); len(one) == 0 {
			break
		}
		leases = append(leases, one...)
	}
	return leases, res, err
}

func claimNextCommand(op *boardpb.ClaimNext) *boardpb.Command {
	return &boardpb.Command{Op: &boardpb.Command_ClaimNext{ClaimNext: op}}
}
