package client

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"raftboard/client/worker/joblog"
	"raftboard/client/worker/workerlimit"
	boardpb "raftboard/fsm/pb"
)

// This file sends the error of a job to the board. A failed attempt stores the error as its reason, which is a short text.
// If the error is too long for a reason, or the attempt does not end as a failure, the error goes to the attempt's log or progress.

const (
	maxReason = 512     // bytes of valid UTF-8 that a failure may carry
	maxCause  = 8 << 10 // bytes of an error or a stack in a log; more could push the job's own output out of the log
)

// safeText masks the secrets in a text. It also removes NUL bytes and invalid UTF-8, which the board refuses.
func (c *Client) safeText(text string) string {
	return c.secrets().Mask(strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", ""), ""))
}

func cutText(text string, bytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), bytes)], "")
}

// fitReasons cleans and shortens the reason of each failure and release in cmd, so that the board accepts it.
// A program may pass any error as a reason. If the board refused the command for that text, the item would stay held.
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

// withoutRedraws shortens a text that is too long for a reason. An error may quote a command's output, with many states of
// a progress bar. Only the last state of each such row is kept.
func withoutRedraws(text string) string {
	if len(text) <= maxReason {
		return text
	}
	return joblog.LastDrawn(text)
}

// wordsOf returns the text of an error for the board. If the text is huge, it keeps both ends, because wrapping puts the root cause last.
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

// addsNothing tells whether an error only repeats what the board already knows, such as that the lease is lost.
// It does not unwrap errors for that comparison, because a wrapper has a text of its own, which does add something.
func addsNothing(err error) bool {
	// A RetryAfter without a cause adds nothing, unless a wrapper has changed its text.
	if later, ok := errors.AsType[retryAfterError](err); ok && later.cause == nil {
		return err.Error() == later.Error()
	}
	return slices.Contains([]error{nil, context.Canceled, ErrLost, ErrItemCancelled, ErrTimeLimit, ErrWorkEnded, errNoResult}, err)
}

// logCause writes an error to the attempt's log. It is used when the attempt's reason will not hold the whole error.
func (l *Lease) logCause(err error) {
	if !addsNothing(err) && l.sendsOutput() {
		words := l.loop.c.wordsOf(err)
		// The usual text says that the item is cancelled. That may be untrue, because the item may be back in the queue.
		if words == ErrItemCancelled.Error() {
			words = "this attempt was cancelled, with its item or by a retry of a prerequisite"
		}
		l.openLog().Explain(words)
	}
}

// preserveCause is logCause for an error that will not appear in any reason. If the attempt has no log, the error goes into
// the attempt's progress text.
func (l *Lease) preserveCause(err error) {
	l.logCause(err)
	// The known errors stay out of the progress text, because the job's own progress text says more than they do.
	known := []error{l.overdue(), ErrTimeLimit, ErrItemCancelled, ErrAborted, ErrStopWork}
	if !addsNothing(err) && !slices.ContainsFunc(known, func(e error) bool { return e.Error() == err.Error() }) {
		l.openLog().Keep(l.loop.c.wordsOf(err), l.sendsOutput())
	}
}

// needsLog tells whether a function's error must go into the log, because no failure will have all of it as its reason.
func (w *worker) needsLog(lease *Lease, err error) bool {
	if addsNothing(err) || !lease.sendsOutput() {
		return false
	}
	if w.givesNoReason(lease, err) {
		return true
	}
	reasonIsCut := len(err.Error()) > maxReason
	return reasonIsCut && lease.ownContext().Err() == nil
}

// givesNoReason tells whether the attempt is going to end without a failure that has err as its reason.
func (w *worker) givesNoReason(lease *Lease, err error) bool {
	if e := lease.Ended(); e.Cause == boardpb.EndedBy_ENDED_BY_TIME_LIMIT && e.OwnClock {
		return false // the attempt fails at its time limit, and overdueWith puts err into that failure's reason
	}
	_, postpones := errors.AsType[retryAfterError](err)
	if postpones || blameless(err) || errors.Is(err, ErrStopWork) { // the item is given back, not failed
		return true
	}
	return lease.ownContext().Err() != nil || w.working.Err() != nil // the lease has ended, or the work is aborted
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

// logBatchCauses stores the log and the errors of a batch in which some items are not done. The batch has one log, which belongs
// to its first item. A purge of the done items removes their logs too, so the log is copied to the first item that is not done,
// the carrier. The other items that are not done refer to the carrier's log, so an error that they have in common is stored once.
func (w *worker) logBatchCauses(leases []*Lease, results []ItemResult) {
	first := slices.IndexFunc(results, func(r ItemResult) bool { return r.Err != nil })
	if first < 0 {
		return
	}
	carrier, cause := leases[first], results[first].Err
	batchLog := leases[0].log.Load() // nil if the batch has logged nothing
	if batchLog != nil && first > 0 {
		carrier.openLog().Copy(batchLog)
	}
	causeIsLogged := w.needsLog(carrier, cause)
	if causeIsLogged {
		carrier.logCause(cause)
	}
	for i := first + 1; i < len(leases); i++ {
		err := results[i].Err
		if err == nil {
			continue
		}
		if batchLog != nil || causeIsLogged && err.Error() == cause.Error() {
			leases[i].openLog().Share(carrier.openLog())
		}
	}
}

var errNoReturn = errors.New("the work function panicked or called runtime.Goexit")

// abandon ends the attempts of a job that panicked or called runtime.Goexit, and then lets the panic go on.
// The goroutine that ran the job can take no further items, so the whole worker stops.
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
		if leases[i].ownContext().Err() != nil { // the lease has ended already, so it cannot be failed
			return w.lookUp(leases[i], cause)
		}
		return w.fail(leases[i], workerlimit.AsCrash(cause))
	}
	w.attemptsEnded(w.endAll(leases, end))
	w.flushLogs()
	if panicked != nil {
		panic(panicked)
	}
}
