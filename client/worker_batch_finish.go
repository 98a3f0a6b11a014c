package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	boardpb "raftboard/fsm/pb"
)

// ItemResult is what became of one item of a batch. Without an Err, the item is completed with Done. Err is treated like the error
// of a function of Board.Work, so it may come from Permanent or RetryAfter.
type ItemResult struct {
	Lease *Lease
	Done  Done
	Err   error
}

// FinishBatch is [Lease.Finish] for several items of this loop, and returns an Attempt for each result, in
// their order. A failed item is free again after its [Lease.RetryAfter]. What the board refuses for one item
// leaves the others standing, and the error is the first such refusal. If a result names no lease of this
// loop, or a lease has two, nothing is sent.
//
// Up to 256 results take one commit, unless they are too large for one command.
// Under WithIdempotencyKey, a retry must pass the same results in the same order.
func (l *Loop) FinishBatch(ctx context.Context, results []ItemResult) ([]Attempt, error) {
	leases, seen := make([]*Lease, len(results)), make(map[*Lease]bool, len(results))
	for i, r := range results {
		if r.Lease == nil || r.Lease.loop != l || seen[r.Lease] {
			return nil, &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "results",
				Message: fmt.Sprintf("result %d names no lease of this loop, or the same one as an earlier result", i),
				Hint:    "pass one result for each lease that this loop has claimed"}}
		}
		leases[i] = r.Lease
		seen[r.Lease] = true
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys := keysFrom(ctx)
	// Under WithIdempotencyKey, each context from keys.next has an idempotency key of its own.
	batchCtx := keys.next(ctx)                       // for the next command of the batch
	itemCtx := make([]context.Context, len(results)) // for the commands that an item sends alone
	for i := range itemCtx {
		itemCtx[i] = keys.next(ctx)
	}
	refusals := make([]error, len(results))
	end := func(i int) (ended Attempt) {
		ended, _, refusals[i] = leases[i].finishAttempt(itemCtx[i], results[i].Done, results[i].Err, leases[i].RetryAfter())
		return ended
	}
	send := func(part []*boardpb.WorkStep, report *boardpb.Report) (answer, error) {
		ans, err := l.sendFinishBatch(batchCtx, part, report)
		batchCtx = keys.next(ctx)
		if errors.Is(err, ErrRequestIDReused) {
			cancel() // the results are not at fault, so no item may be failed for this refusal
		}
		return ans, err
	}
	attempts := endInOneBatch(leases, end, send)
	l.flushLogs(ctx, leases...)
	return attempts, cmp.Or(refusals...)
}

// sendFinishBatch sends steps that claim nothing and fit into one command.
func (l *Loop) sendFinishBatch(ctx context.Context, part []*boardpb.WorkStep, report *boardpb.Report) (answer, error) {
	return l.b.sendBatch(ctx, part, func(ctx context.Context, cmd *boardpb.Command) (answer, error) {
		cmd.WithReport = report
		return l.submit(ctx, ctx, cmd)
	})
}

// A ticket is the place of one lease in the batch that endInOneBatch sends. While a lease has one, Lease.submit puts
// its command into the ticket instead of sending it, and waits for the answer there.
type ticket struct {
	taken    func()            // tells endInOneBatch that step is final
	step     *boardpb.WorkStep // nil if the item needs no command
	report   *boardpb.Report   // the log and counts that go with the step
	answered chan struct{}
	ans      answer
	err      error
}

// endInOneBatch runs the function end for all leases in parallel. It collects the first command with which each call ends its lease,
// and sends those as one work batch. So every item goes through the same code as a single item does. Any further command, such as
// the failure after a refused result, is sent alone.
func endInOneBatch(leases []*Lease, end func(i int) Attempt, send func([]*boardpb.WorkStep, *boardpb.Report) (answer, error)) []Attempt {
	attempts, tickets := make([]Attempt, len(leases)), make([]ticket, len(leases))
	var undecided, running sync.WaitGroup
	undecided.Add(len(leases))
	taken := undecided.Done
	for i, lease := range leases {
		tickets[i] = ticket{taken: taken, answered: make(chan struct{})}
		// If the lease has a ticket already, another batch is ending it too, so this batch does not wait for its command.
		if !lease.ticket.CompareAndSwap(nil, &tickets[i]) {
			taken()
		}
		running.Go(func() {
			growStack(i)
			attempts[i] = end(i)
			// The ticket is unused, so this item needed no command.
			if lease.ticket.CompareAndSwap(&tickets[i], nil) {
				taken()
			}
		})
	}
	undecided.Wait()
	var steps []*boardpb.WorkStep
	var waiting []*ticket
	for i := range tickets {
		if s := &tickets[i]; s.step != nil {
			steps, waiting = append(steps, s.step), append(waiting, s)
		}
	}
	for len(steps) > 0 {
		part := firstPart(steps)
		part = part[:fitWithCounts(waiting[:len(part)])]
		ans, err := send(part, reportOf(waiting[:len(part)]))
		for i, s := range waiting[:len(part)] {
			s.err = err
			if err == nil {
				s.ans = ans.step(i)
			}
			close(s.answered)
		}
		steps, waiting = steps[len(part):], waiting[len(part):]
	}
	running.Wait()
	return attempts
}

// growStack gives a new goroutine the stack that is needed to end a lease, while the stack is still small and cheap to copy. Growing
// it a dozen calls deep would take a tenth of a batch worker's time. The index keeps the compiler from dropping the array.
//
//go:noinline
func growStack(i int) byte {
	var frame [5 << 10]byte
	return frame[i%len(frame)]
}

// submit sends a command under this lease, as a step of a batch if the lease has a ticket for one.
func (l *Lease) submit(ctx, work context.Context, cmd *boardpb.Command) (answer, error) {
	if l.ticket.Load() == nil || grants(cmd) {
		return l.loop.submit(ctx, work, cmd)
	}
	if step := stepOf(cmd); step != nil {
		if s := l.ticket.Swap(nil); s != nil {
			s.step, s.report = step, cmd.WithReport
			s.taken()
			<-s.answered
			if s.err == nil {
				l.loop.answeredInBatch(s.ans.result)
			}
			if !errors.Is(s.err, errOneByOne) {
				cmd.WithReport = s.report
				return s.ans, s.err
			}
			// errOneByOne says that the batch could not be used, so the command is sent alone.
		}
	}
	return l.loop.submit(ctx, work, cmd)
}

// answeredInBatch takes from the answer to a step what it says about the loop.
func (l *Loop) answeredInBatch(res *boardpb.Result) {
	l.b.told(l.id, res.Ended)
	l.check(res)
}
