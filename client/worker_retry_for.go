package client

import (
	"fmt"
	"time"

	boardpb "raftboard/fsm/pb"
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
