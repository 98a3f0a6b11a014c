package workload

import (
	"context"
	"errors"
	"fmt"

	"raftboard/client"
	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
)

// This file lets a worker of the workload "work" claim and finish several items in one call.

const (
	batchOneIn = 4 // one in so many of a worker's claims takes several items
	batchSize  = 3
	slots      = 8 // concurrent jobs in workInSlots; with few, the client would send each call alone and not in a batch
)

// takesSeveral decides whether the next claim is for a batch. A worker's planned crashes, pauses and failures happen only
// on single items. So it takes single items until the first of those faults, and even a short run has that fault.
func (p *process) takesSeveral() bool {
	hasFaults := p.crashes || p.pauses || p.fails
	// p.next is the number of the item at which the worker next crashes, pauses or fails. It is at most 2+early for the first
	// fault, and higher for all later ones.
	firstFaultAhead := hasFaults && p.next <= 2+early
	plainGRPCWorker := p.web == nil && p.lane == nil && !p.scripted
	return plainGRPCWorker && !firstFaultAhead && p.dice.IntN(batchOneIn) == 0
}

// severalItems claims and finishes one batch of items, or one time in four runs workInSlots. It returns false if its claim got no item.
func (p *process) severalItems(ctx, work context.Context) bool {
	if p.dice.IntN(4) == 0 {
		p.workInSlots(ctx)
		return true
	}
	var leases []*client.Lease
	op := history.Op{Client: p.name, Loop: p.loop.ID(), Kind: history.ClaimBatch, Args: history.Args{Pattern: p.claimPattern()}}
	err := p.env.callForLeases(work, op, func(ctx context.Context) (granted []string, res *boardpb.Result, err error) {
		// The parity of p.next serves only to try both values of RetriesAlone.
		opts := client.ClaimOptions{Duration: p.work.Lease, Timeout: shortly(p.dice), RetriesAlone: p.next%2 == 0}
		leases, res, err = p.loop.ClaimBatch(ctx, op.Args.Pattern, batchSize, opts)
		for _, lease := range leases {
			granted = append(granted, history.LeaseName(lease.Key(), lease.Generation()))
		}
		return granted, res, err
	})
	if errors.Is(err, client.ErrLoopEnded) {
		p.loop = nil
	}
	if len(leases) == 0 {
		return false
	}
	p.step(work)
	p.finishBatch(work, leases)
	for _, lease := range leases {
		lease.LetGo()
	}
	return true
}

func (p *process) doneWith(lease *client.Lease) client.Done {
	return client.Done{Result: fmt.Appendf(nil, `"%s %s under %d"`, p.name, lease.Key(), lease.Generation()),
		ResultsKey: p.resultsKey(grpcLease{lease}, "result")}
}

func (p *process) finishBatch(ctx context.Context, leases []*client.Lease) {
	op := history.Op{Client: p.name, Loop: p.loop.ID(), Kind: history.FinishBatch}
	for _, lease := range leases {
		p.out.write(p.name, lease.Key(), lease.Generation())
		op.Args.Parts = append(op.Args.Parts, history.Part{Do: history.Complete, Key: lease.Key(), Version: lease.Generation()})
	}
	finish := p.finishEach
	if p.dice.IntN(2) == 0 {
		finish = p.completeTwice
	}
	ctx, cancel := context.WithTimeout(ctx, shortly(p.dice))
	defer cancel()
	_ = p.env.callForLeases(ctx, op, func(ctx context.Context) (completed []string, _ *boardpb.Result, _ error) {
		for i, done := range finish(ctx, leases) {
			if done {
				completed = append(completed, history.LeaseName(leases[i].Key(), leases[i].Generation()))
			}
		}
		p.done.Add(int64(len(completed)))
		if len(completed) == 0 {
			return nil, nil, errors.New("no item is known to be completed")
		}
		return completed, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK}, nil
	})
}

// finishEach completes most items and fails some, and tells which are done.
func (p *process) finishEach(ctx context.Context, leases []*client.Lease) []bool {
	results, done := make([]client.ItemResult, len(leases)), make([]bool, len(leases))
	for i, lease := range leases {
		results[i] = (client.ItemResult{Lease: lease, Done: p.doneWith(lease)})
		if p.dice.IntN(failOneIn) == 0 {
			results[i].Err = errors.New("the dice said so")
		}
	}
	attempts, _ := p.loop.FinishBatch(ctx, results) // the attempts say what became of each
	for i, attempt := range attempts {
		done[i] = attempt.Outcome == client.AttemptDone
	}
	return done
}

// completeTwice repeats a batch under its idempotency key, as a caller does that has lost the answer.
func (p *process) completeTwice(ctx context.Context, leases []*client.Lease) []bool {
	var steps []*boardpb.WorkStep
	for _, lease := range leases {
		done := p.doneWith(lease)
		steps = append(steps, &boardpb.WorkStep{Op: &boardpb.WorkStep_Complete{Complete: &boardpb.Complete{
			Key: lease.Key(), Generation: lease.Generation(), Result: done.Result, ResultsKey: done.ResultsKey}}})
	}
	// callForLeases has put the id of the call into ctx. Both sends use it as their key.
	ctx = client.WithIdempotencyKey(ctx, ctx.Value(callID{}).(string))
	done := make([]bool, len(leases))
	for range 2 {
		for i, res := range p.c.Board(p.env.Board).DoBatch(ctx, p.loop.ID(), steps) {
			done[i] = done[i] || res.Outcome == boardpb.Outcome_OUTCOME_OK
		}
	}
	return done
}

// workInSlots runs Board.Work for a moment. Its concurrent jobs share batches, so one batch acts for several loops (client
// sessions). Its calls are not recorded, so only the checkers of the applied commands and of the feed judge them.
func (p *process) workInSlots(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, p.work.Step)
	defer cancel()
	opts := client.WorkOptions{Pattern: p.claimPattern(), Duration: p.work.Lease, Concurrency: slots, Abort: p.hard.Done()}
	// Work's error is ignored, because the end of ctx is what stops it.
	_ = p.c.Board(p.env.Board).Work(ctx, opts, func(_ context.Context, lease *client.Lease) (client.Done, error) {
		p.out.write(p.name, lease.Key(), lease.Generation())
		return p.doneWith(lease), nil
	})
}

// callForLeases runs and records an operation, like Env.call, whose answer names several leases.
func (e Env) callForLeases(ctx context.Context, op history.Op, do func(context.Context) ([]string, *boardpb.Result, error)) error {
	op.Board = e.Board
	rec := e.Log.Begin(op)
	leases, res, err := do(client.WithCallID(context.WithValue(ctx, callID{}, rec.CallID()), rec.CallID()))
	e.Log.End(rec, func(o *history.Op) {
		settle(o, res, err)
		o.Result.Leases = leases
	})
	return err
}
