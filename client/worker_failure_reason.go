package client

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/worker/failkind"
	"raftboard/internal/worker/redraw"
	"raftboard/internal/worker/workerlimit"
)

// This file gets the error of a job to the board. A failed attempt stores it as its reason, which is short. An error that
// is too long for that, or whose attempt does not end as a failure, goes to the attempt's log or progress instead.

const (
	maxReason = 512     // bytes of valid UTF-8 that a failure may carry
	maxCause  = 8 << 10 // bytes of an error or a stack in a log, so that the job's own output stays
)

// safeText masks a text and makes it one that the board takes.
func (c *Client) safeText(text string) string {
	return c.secrets().Mask(strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", ""), ""))
}

func cutText(text string, bytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), bytes)], "")
}

// fitReasons makes the reasons of a command's failures and releases ones that the board takes. A program passes on whatever error it
// met, and a refusal of that text would leave the item held.
func fitReasons(cmd *boardpb.Command) {
	for _, op := range failuresIn(cmd) {
		if reason := fitReason(op.GetReason()); reason != op.GetReason() {
			op.Reason = reason
		}
	}
	for _, op := range workerlimit.Releases(cmd) {
		if reason := fitReason(op.Reason); reason != op.Reason {
			op.Reason = reason
		}
	}
}

func fitReason(text string) string {
	return cutText(withoutRedraws(strings.ReplaceAll(text, "\x00", "")), maxReason)
}

// withoutRedraws shortens an error that quotes a command's output and does not fit into a reason.
func withoutRedraws(text string) string {
	if len(text) <= maxReason {
		return text
	}
	return redraw.Last(text)
}

// wordsOf is the text of an error for the board. Of a huge one it keeps both ends, because wrapping puts the root cause last.
func (c *Client) wordsOf(err error) string {
	text := withoutRedraws(c.safeText(err.Error()))
	switch {
	case strings.TrimSpace(text) == "":
		for errors.Unwrap(err) != nil {
			err = errors.Unwrap(err)
		}
		return fmt.Sprintf("an error of type %T without a message", err)
	case len(text) > maxCause:
		return strings.ToValidUTF8(text[:maxCause/2]+" … "+text[len(text)-maxCause/2:], "")
	}
	return text
}

// addsNothing tells whether an error only repeats what the board knows. An error that wraps such a one has words of its own, and does add something.
func addsNothing(err error) bool {
	if later, ok := errors.AsType[retryAfterError](err); ok && later.cause == nil {
		return err.Error() == later.Error()
	}
	return slices.Contains([]error{nil, context.Canceled, ErrLost, ErrItemCancelled, ErrTimeLimit, ErrWorkEnded, errNoResult}, err)
}

// logCause writes an error to the attempt's log, for a case in which the reason does not have all of it.
func (l *Lease) logCause(err error) {
	if !addsNothing(err) && l.sendsOutput() {
		words := l.loop.c.wordsOf(err)
		if words == ErrItemCancelled.Error() { // the item may be back in the queue
			words = "this attempt was cancelled, with its item or by a retry of a prerequisite"
		}
		l.openLog().Explain(words)
	}
}

// preserveCause is logCause for an error that gets into no reason at all. If the attempt has no log, the error goes into its progress.
func (l *Lease) preserveCause(err error) {
	l.logCause(err)
	known := []error{l.overdue(), ErrTimeLimit, ErrItemCancelled, ErrAborted, ErrStopWork} // the job's own progress says more
	if !addsNothing(err) && !slices.ContainsFunc(known, func(e error) bool { return e.Error() == err.Error() }) {
		l.openLog().Keep(l.loop.c.wordsOf(err), l.sendsOutput())
	}
}

// needsLog tells whether a function's error will not become the reason of a failure, or not all of it.
func (w *worker) needsLog(lease *Lease, err error) bool {
	if addsNothing(err) || !lease.sendsOutput() {
		return false
	}
	return w.givesNoReason(lease, err) || len(err.Error()) > maxReason && lease.Context().Err() == nil
}

// givesNoReason tells whether the attempt is going to end without a failure that has err as its reason.
func (w *worker) givesNoReason(lease *Lease, err error) bool {
	if e := lease.Ended(); e.Cause == boardpb.EndedBy_ENDED_BY_TIME_LIMIT && e.OwnClock {
		return false // see overdueWith
	}
	_, postpones := errors.AsType[retryAfterError](err)
	if postpones || blameless(err) || errors.Is(err, ErrStopWork) { // the item is given back, not failed
		return true
	}
	return lease.Context().Err() != nil || w.working.Err() != nil // the lease has ended, or the work is aborted
}

// overdueWith is the failure of an attempt that ran out of time, and whose function returned err. It keeps only the
// text of err, so that a Permanent or RetryAfter in err cannot park or postpone the item.
func (l *Lease) overdueWith(err error) error {
	switch {
	case addsNothing(err), err.Error() == ErrTimeLimit.Error():
		return l.overdue()
	case errors.Is(err, ErrTimeLimit):
		return explained{err.Error(), ErrTimeLimit}
	}
	return fmt.Errorf("%w: %s", l.overdue(), l.loop.c.wordsOf(err))
}

// logBatchCauses moves the log of a batch to its first item that is not done, because a purge of the done items
// takes their logs too. A cause that the others have in common with that item is stored once.
func (w *worker) logBatchCauses(leases []*Lease, results []ItemResult) {
	first := slices.IndexFunc(results, func(r ItemResult) bool { return r.Err != nil })
	if first < 0 {
		return
	}
	carrier, cause, shared := leases[first], results[first].Err, leases[0].log.Load()
	if shared != nil && first > 0 {
		carrier.openLog().Copy(shared)
	}
	logged := w.needsLog(carrier, cause)
	if logged {
		carrier.logCause(cause)
	}
	for i := first + 1; i < len(leases); i++ {
		err := results[i].Err
		if err == nil {
			continue
		}
		if shared != nil || logged && err.Error() == cause.Error() {
			leases[i].openLog().Share(carrier.openLog())
		}
	}
}

var errNoReturn = errors.New("the work function panicked or called runtime.Goexit")

// abandon ends the attempts of a function that did not return, and then lets its panic go on. Its slot is gone, so the worker stops.
func (w *worker) abandon(panicked any, leases ...*Lease) {
	cause := errNoReturn
	if panicked != nil {
		cause = fmt.Errorf("%w: %v", errNoReturn, panicked)
	}
	w.stop(fmt.Errorf("%s: %w", leases[0].Key(), cause))
	_, _ = fmt.Fprintln(leases[0].Stderr(), cutText(strings.TrimSpace(string(debug.Stack())), maxCause))
	leases[0].logCause(cause)
	w.logBatchCauses(leases, slices.Repeat([]ItemResult{{Err: cause}}, len(leases)))
	end := func(i int) Attempt {
		defer leases[i].endLog()
		if ended, over := w.endIfCancelledOrOverdue(leases[i], cause); over {
			return ended
		}
		if leases[i].Context().Err() != nil {
			return w.lookUp(leases[i], cause)
		}
		return w.fail(leases[i], failkind.Crash(cause))
	}
	w.attemptsEnded(leases, w.endAll(leases, end))
	if w.flushLogs(); panicked != nil {
		panic(panicked)
	}
}
