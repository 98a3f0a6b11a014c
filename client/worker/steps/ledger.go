package steps

import (
	"context"
	"errors"
	"time"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
)

// Grace is how long running steps may go on after their job has failed.
const Grace = time.Minute

// KeptPrefix begins the name of a step that only notes that a machine has kept the value of another step.
const KeptPrefix = leaseinfo.KeptStepPrefix

// ErrJobFailed refuses a step that would begin after its job has failed.
var ErrJobFailed = errors.New("its job has already failed")

// ErrNotStored is how a step's function says that it has done its work, but that its result must not be stored.
var ErrNotStored = errors.New("is not stored")

// Ledger keeps the names of the steps that one attempt has called.
type Ledger interface {
	// Begin notes a call of the step with this name. The caller must call End and then Close on the returned Call.
	Begin(name string) (Call, Use, error)
}

// Call is a call of a step that is under way.
type Call interface {
	// Shared tells whether calls of the name have overlapped so far.
	Shared() bool
	// End notes the outcome: returned is true if the step returned a value, and false if it failed. After End, the answer of
	// Shared is final for this call.
	End(returned bool)
	// Close tells the worker that it need not wait for this call any longer.
	Close()
}

// Attempt is what a step needs from its worker.
type Attempt struct {
	Ledger Ledger
	Note   func(text string) // for the attempt's log
	Warn   func(text string) // for that log and for the worker's user

	// Command is the step's command line, if it has one. A value that was kept for another one is not used.
	Command string

	// Unsent, if set, returns the totals of the job's counts, such as its cost, that other processes of the job have recorded and
	// that the board may still lack.
	Unsent func() []*boardpb.Count
}

type attemptKey struct{}

// WithAttempt hands an Attempt to a step whose worker is another process.
func WithAttempt(ctx context.Context, a Attempt) context.Context {
	return context.WithValue(ctx, attemptKey{}, a)
}

// AttemptIn returns what WithAttempt was given.
func AttemptIn(ctx context.Context) (Attempt, bool) {
	a, found := ctx.Value(attemptKey{}).(Attempt)
	return a, found
}

// ValueError is how a step's function says that JSON cannot keep its value. The step then parks the item.
type ValueError struct{ Cause error }

func (e *ValueError) Error() string { return e.Cause.Error() }
func (e *ValueError) Unwrap() error { return e.Cause }
