package query

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	wirepb "raftboard/transport/pb"
)

// This file words the failure of a job's wait for other items: which result it lacks, why, and what to do about it.

// presentJobWait returns the row of a wait. forJob says that the reader is the waiting job itself. That job is always answered as
// if it had not gone on without the result, because it may end with this failure, and a plain retry is then the right advice.
func presentJobWait(b *state.Board, w *boardpb.JobWait, forJob bool) *wirepb.JobWaitRow {
	row := &wirepb.JobWaitRow{Wait: proto.CloneOf(w)}
	// The reader may see only some keys, and these fields could reveal others.
	if b.Scope() != nil {
		row.Wait.Circle, row.Wait.Patterns, row.Wait.OfChildren = nil, nil, 0
	}
	if w.State == boardpb.JobWait_STATE_OVER && leaseinfo.HasFirstResult(w) { // its other items no longer count
		row.Wait.Pending, row.Wait.Done, row.Wait.Failed = 0, 1, 0
	}
	// The waiting job needs the counts, and has no such items unless it has changed its credential.
	hidesCounts := !forJob && board.AwaitsBeyondScope(b, w)
	if hidesCounts {
		row.Wait.Pending, row.Wait.Done, row.Wait.Failed, row.Wait.Doubtful = 0, 0, 0, 0
	}
	if w.State == boardpb.JobWait_STATE_OVER {
		hasGoneOn := w.GoneOnAt > 0 && !forJob
		row.Failure = failureOfWait(b, w, hasGoneOn, hidesCounts)
	} else if w.UntilTMs > 0 {
		row.EndsInMs = max(1, w.UntilTMs-b.T())
	}
	return row
}

// failureOfWait is "" if a wait has all its results. Otherwise it describes only the first item that lacks a result. The text must
// be short, because it is stored as the reason if the waiting item is parked. hasGoneOn says that the job has continued after this
// failure.
func failureOfWait(b *state.Board, w *boardpb.JobWait, hasGoneOn, hidesCounts bool) string {
	if len(w.Circle) > 0 {
		return fmt.Sprintf("the wait %q was refused, because the job would wait for itself", w.Name)
	}
	lacking := w.Pending + w.Failed
	if !leaseinfo.LacksResults(w) {
		return ""
	}
	text := fmt.Sprintf("the wait %q lacks %d of %d results", w.Name, lacking, lacking+w.Done)
	switch {
	case w.Any:
		text = fmt.Sprintf("the wait %q has no result from any of its items", w.Name)
	case hidesCounts:
		text = fmt.Sprintf("the wait %q lacks results", w.Name)
	}
	b.AwaitedItems(w.Key, w.Name, "", func(a *boardpb.Awaited) bool {
		if a.Status == boardpb.Awaited_STATUS_DONE || !b.Scope().Reaches(a.Item) {
			return true
		}
		remedy := remedyFor(b, a)
		if w.Partial || hasGoneOn {
			remedy = remedyAfterGoingOn(w, b.Lease(a.Item))
		}
		text += fmt.Sprintf(": %s is %s (%s); %s", a.Item, statusInSentence(a), shortened(lackOf(a)), remedy)
		return false
	})
	return text
}

// remedyAfterGoingOn is the advice for a job that has gone on without the result of an item. The item may be nil.
func remedyAfterGoingOn(w *boardpb.JobWait, item *boardpb.Lease) string {
	isUnfinished := item.GetPosted() && item.State != boardpb.LeaseState_LEASE_STATE_DONE
	switch mayBeginAnew := leaseinfo.MayBeginAnew(w); {
	// Mended means that an item whose result was lacking has since been retried, answered or done.
	case mayBeginAnew && w.Mended:
		return "retry " + w.Key + " to wait anew"
	case mayBeginAnew && isUnfinished:
		return "the job has gone on without it; to wait anew, first finish, answer or retry it, and then retry " + w.Key
	}
	return "the job has gone on from this answer, so it waits anew only if you retry " + w.Key + " and forget its steps"
}

func recordedStatus(a *boardpb.Awaited) string {
	if a.Expected {
		return "missing"
	}
	if a.Status == boardpb.Awaited_STATUS_UNSPECIFIED {
		return "timed_out"
	}
	return strings.ToLower(strings.TrimPrefix(a.Status.String(), "STATUS_"))
}

func statusInSentence(a *boardpb.Awaited) string {
	if a.Expected {
		return recordedStatus(a)
	}
	switch a.Status {
	case boardpb.Awaited_STATUS_UNSPECIFIED:
		return "late"
	case boardpb.Awaited_STATUS_REMOVED:
		return "incomplete"
	case boardpb.Awaited_STATUS_WRONG_PERSON:
		return "unanswered"
	}
	return recordedStatus(a)
}

// lackOf says why a wait that is over has no result of an item, or is "".
func lackOf(a *boardpb.Awaited) string {
	switch a.Status {
	case boardpb.Awaited_STATUS_UNSPECIFIED:
		if a.Expected {
			return "nothing was posted under this key by the timeout"
		}
		if a.Assignee != "" {
			return a.Assignee + " had not answered by the timeout"
		}
		return "it had not ended at the timeout"
	case boardpb.Awaited_STATUS_MISSING:
		if strings.Contains(a.Item, "*") {
			return "it matches no item, or children of other jobs"
		}
		return "no such item was posted, or it has been removed"
	case boardpb.Awaited_STATUS_REMOVED:
		return "keep_done, keep_ms, an erasure or a purge may have removed some of its items before the wait began"
	case boardpb.Awaited_STATUS_WRONG_PERSON:
		return fmt.Sprintf("%s was asked, but %s completed it", a.Assignee, a.By)
	case boardpb.Awaited_STATUS_INVALIDATED:
		return "its result was invalidated"
	}
	return a.Reason
}

// shortened keeps both ends of a reason, because a traceback names its error last.
func shortened(reason string) string {
	const each = 80
	if text := []rune(reason); len(text) > 2*each {
		return string(text[:each]) + "…" + string(text[len(text)-each:])
	}
	return reason
}

func remedyFor(b *state.Board, a *boardpb.Awaited) string {
	isNoItem := a.Status == boardpb.Awaited_STATUS_MISSING || a.Expected
	if isNoItem && b.FirstItem(a.Item+"/", "", b.Scope().Reaches) != "" {
		return "to wait for the items of that queue, write " + a.Item + "/*"
	}
	if a.Status == boardpb.Awaited_STATUS_MISSING && strings.Contains(a.Item, "*") {
		return "check the pattern; if a job may have no children, let it wait for the list of their keys"
	}
	switch a.Status {
	case boardpb.Awaited_STATUS_UNSPECIFIED:
		return "retry " + a.Key + " to wait again, or let the job ask for partial results"
	case boardpb.Awaited_STATUS_MISSING:
		return "check the key; post the job's own items with the option child, which keeps them; to await a key that comes later, give a timeout"
	case boardpb.Awaited_STATUS_REMOVED:
		return "check the key, and let the job post its items with the option child, which keeps them"
	case boardpb.Awaited_STATUS_INVALIDATED:
		return "retry it with the status done and with its dependents, or let the job ask for partial results"
	case boardpb.Awaited_STATUS_WRONG_PERSON:
		return "assign it to " + a.Assignee + " again, and retry it and then " + a.Key
	}
	return "retry it and then " + a.Key + ", or let the job ask for partial results"
}
