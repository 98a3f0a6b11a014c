package client

import (
	"fmt"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/transport/advice"
)

// checkRetryFor refuses a RetryFor that is out of range, or that another option contradicts.
func checkRetryFor(opts WorkOptions) error {
	var problem, fix string
	switch {
	case opts.RetryFor == 0:
		return nil
	case opts.RetryFor < 0 || opts.RetryFor > 24*time.Hour:
		problem, fix = fmt.Sprintf("RetryFor %v is not between 0 and 24h", opts.RetryFor), "use a time such as 30 * time.Minute"
	case opts.MaxAttempts == 1:
		problem, fix = "RetryFor tries a failed item again, and MaxAttempts 1 forbids that", "leave out MaxAttempts, or use 2 or more"
	case opts.RetryAfter > 0:
		problem, fix = "with RetryFor the board chooses the pauses, so RetryAfter cannot fix them", "leave out RetryAfter"
	default:
		return nil
	}
	return &Error{Result: &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "retry_for", Message: problem, Hint: fix}}
}

// openRetryingLoop opens a loop, which is a session on the board, for a worker with RetryFor. If the board refuses the options,
// it does not try again without them, because the board would then park items in the first outage.
func (w *worker) openRetryingLoop(opts LoopOptions) (*Loop, error) {
	// Only the worker's first slot checks the namespaces, and only once, so that each warning appears once.
	if opts.Process.GetSlot() == 0 && !w.knowsNamespaces {
		if err := w.warnOfNamespaceLimits(); err != nil {
			return nil, err
		}
		w.knowsNamespaces = true
	}
	return w.b.OpenLoop(w.claiming, opts)
}

// warnOfNamespaceLimits warns of each namespace whose max_attempts would park an item before the item's pauses add up to RetryFor.
func (w *worker) warnOfNamespaceLimits() error {
	described, _, err := w.b.Describe(w.claiming, ReadOptions{})
	// Only an error that passes with time is returned, so that the caller tries again. Other errors are ignored: a missing board
	// may be created by the first write, and the refusal of that write explains any other problem better.
	if survivable(err) {
		return err
	}
	for _, ns := range advice.Namespaces(w.opts.Pattern, described.GetHead().GetSettings()) {
		var paused time.Duration
		for attempt := uint32(1); attempt < ns.MaxAttempts && paused < w.opts.RetryFor; attempt++ {
			paused += RetryAfterAttempts(attempt)
		}
		if ns.MaxAttempts > 0 && paused < w.opts.RetryFor {
			text := fmt.Sprintf("the namespace %s has max_attempts %d, which parks a failing item after %v of pauses instead of %v; "+
				"set it to 0 to retry for the whole time", ns.Pattern, ns.MaxAttempts, paused, w.opts.RetryFor)
			w.warnOf(explained{text, &Error{Result: &boardpb.Result{Field: "retry_for", Message: text}}})
		}
	}
	return nil
}

// sharedFailure turns the error of a batch's function into the error for each of the items that have no result.
// If there are several such items, a permanent error does not tell which of them is bad. So under RetryFor the error loses its
// permanence: no item is parked, and each is tried again in a call of its own.
func (w *worker) sharedFailure(failure error, items int) error {
	if w.opts.RetryFor > 0 && items > 1 && isPermanent(failure) {
		return sharedError{failure}
	}
	return failure
}

// sharedError wraps an error so that a Permanent inside it no longer parks the item.
type sharedError struct{ error }

func (e sharedError) Unwrap() error { return e.error }
