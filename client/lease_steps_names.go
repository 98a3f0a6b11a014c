package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"raftboard/client/worker/steps"
	boardpb "raftboard/fsm/pb"
)

// The board finds a step by its name alone, so a name that an attempt uses twice would get the wrong result.
// Each attempt therefore has a ledger of the names that it has used. This file keeps the ledgers, and parks the item for a repeat.

// stepLedger makes the ledger at its first use, so that a job without steps pays nothing for it.
func (l *Lease) stepLedger() *steps.Memory {
	if l.steps.Load() == nil {
		l.steps.CompareAndSwap(nil, &steps.Memory{})
	}
	return l.steps.Load()
}

// stepFault returns the error that overrides what the job returns, or nil. It is the reason for which the worker must park the
// item, or it says that a wait has suspended the job.
func (l *Lease) stepFault() error {
	if ledger := l.steps.Load(); ledger != nil {
		return ledger.Fault()
	}
	return nil
}

func (l *Lease) stepAttempt() steps.Attempt {
	return steps.Attempt{Ledger: l.stepLedger(), Note: l.note, Warn: l.warn}
}

func (l *Lease) note(text string) { _, _ = fmt.Fprintln(l.Stderr(), text) }

// warn tells the attempt's log and the worker's user.
func (l *Lease) warn(text string) {
	l.note(text)
	l.loop.worker.warn(l.Key() + ": " + text)
}

// stepAttempt describes an attempt whose lease another process holds.
func (l *Loop) stepAttempt(ctx context.Context, ref *boardpb.LeaseRef) steps.Attempt {
	if attempt, given := steps.AttemptIn(ctx); given {
		return attempt
	}
	return steps.Attempt{
		Ledger: l.stepLedger(ref),
		Note:   func(string) {},
		Warn:   func(text string) { slog.Warn("raftboard: " + ref.GetKey() + ": " + text) },
	}
}

func (l *Loop) stepLedger(ref *boardpb.LeaseRef) *steps.Memory {
	id := leaseID{ref.GetKey(), ref.GetGeneration()}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stepLedgers == nil {
		l.stepLedgers = map[leaseID]*steps.Memory{}
	}
	if l.stepLedgers[id] == nil {
		l.stepLedgers[id] = &steps.Memory{}
	}
	return l.stepLedgers[id]
}

// park sees to it that the item is parked, even if the job ignores the error.
func (s jobStep) park(ctx context.Context, cause error) error {
	cause = Permanent(cause)
	if s.lease != nil {
		s.lease.stepLedger().SetFault(cause)
		return cause
	}
	op := &boardpb.Fail{Key: s.ref.GetKey(), Generation: s.ref.GetGeneration(), Park: true, Reason: s.loop.c.secrets().Mask(cause.Error())}
	return errors.Join(cause, s.insist(ctx, func() error {
		_, err := s.loop.Do(WithIdempotencyKey(ctx, ""), &boardpb.Command{Op: &boardpb.Command_Fail{Fail: op}})
		return err
	}))
}

// forget removes the stored result of a name whose calls have overlapped. Otherwise, in a later attempt, each of these calls would
// take that result for its own.
func (s jobStep) forget(ctx context.Context) error {
	if err := s.send(ctx, &boardpb.StoreSteps{Steps: []*boardpb.StepValue{{Name: s.name}}}); err != nil {
		return fmt.Errorf("the step %q shares its name, and its stored result could not be removed: %w", s.name, err)
	}
	return nil
}
