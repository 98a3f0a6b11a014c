package job

import (
	"context"
	"fmt"
	"sync"
	"time"

	"raftboard/internal/concurrent"
)

// LongestSuspension is how long a command waits for the cluster. That covers a reboot. It is no longer, because a suspended command
// keeps what it has taken elsewhere, such as a lock in a database, from its successor.
const LongestSuspension = 5 * time.Minute

const (
	// wakeCheck is how soon a command is suspended after the machine has slept. Timers stand still meanwhile.
	wakeCheck = time.Second
	// confirmationCheck is how soon a suspended command goes on once its hold is confirmed.
	confirmationCheck = 50 * time.Millisecond
)

// Hold is the leases or locks under which one command runs. If their deadline passes without a renewal, nobody here knows whether
// the cluster is down or this machine is cut off. In the first case, stopping the command would waste its work. In the second, it
// must not run beside its successor. So it is suspended until the board answers, and never runs again unless the hold is confirmed.
type Hold struct {
	Name     string           // for messages, such as "the lease of claims/a"
	Deadline func() time.Time // until when the command may run
	// Keep, if set, keeps the hold from ending at its deadline, until stop is called.
	Keep func() (stop func())
	// GiveUp ends the hold without an answer from the board, and returns the cause for which the command is stopped.
	GiveUp func() error
	Warn   func(string)

	mu          sync.Mutex
	suspendedAt time.Time     // zero while the command runs
	suspended   time.Duration // in all earlier suspensions
}

func (h *Hold) inDoubt() bool { return !time.Now().Before(h.Deadline()) }

// nextCheck delivers when the deadline may have passed. A command without a hold needs no check.
func (h *Hold) nextCheck() <-chan time.Time {
	if h == nil {
		return nil
	}
	return time.After(min(time.Until(h.Deadline()), wakeCheck))
}

// awaitConfirmation is called while the command is suspended. It returns nil if the command may go on, and otherwise why not.
func (h *Hold) awaitConfirmation(ctx context.Context) error {
	h.Warn(fmt.Sprintf("warning: no node has renewed %s in time, so the command is suspended until one does, for up to %v", h.Name, LongestSuspension))
	began := time.Now()
	defer h.stopClock()()
	for h.inDoubt() {
		if time.Since(began) > LongestSuspension {
			return h.GiveUp()
		}
		if concurrent.Sleep(ctx, confirmationCheck) != nil {
			break
		}
	}
	if ctx.Err() == nil {
		h.Warn(fmt.Sprintf("the board has confirmed %s, so the command goes on after %v", h.Name, time.Since(began).Round(100*time.Millisecond)))
	}
	return context.Cause(ctx)
}

func (h *Hold) stopClock() (restart func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.suspendedAt = time.Now()
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.suspended += time.Since(h.suspendedAt)
		h.suspendedAt = time.Time{}
	}
}

// timeSuspended includes a suspension that still lasts.
func (h *Hold) timeSuspended() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.suspendedAt.IsZero() {
		return h.suspended
	}
	return h.suspended + time.Since(h.suspendedAt)
}

// WithTimeLimit is context.WithTimeoutCause, except that the time in which the command is suspended does not count. 0 is no limit.
func (h *Hold) WithTimeLimit(ctx context.Context, limit time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	if limit > 0 {
		began := time.Now()
		go func() {
			for left := limit; left > 0; left = limit + h.timeSuspended() - time.Since(began) {
				if concurrent.Sleep(ctx, max(left, confirmationCheck)) != nil {
					return
				}
			}
			stop(cause)
		}()
	}
	return ctx, func() { stop(nil) }
}
