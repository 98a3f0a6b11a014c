package board

import (
	"fmt"

	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A signal is an item that is done as it is posted, with its value as its result. It tells a waiting job of something that has
// happened elsewhere. Nobody claims it, so no queue rule applies to it.

// The cases of refusals about signals, in Result.Field.
const (
	fieldNoSignal    = "no_signal"    // conflict: the key is that of other work, or of a question
	fieldOtherSignal = "other_signal" // conflict: the key has a signal with another value
	fieldIsSignal    = "is_signal"    // wrong_state: a signal cannot be retried
)

// checkSignal refuses the options that only an item which is going to run can have.
func checkSignal(o *boardpb.Enqueue, item *boardpb.Item) *boardpb.Result {
	isOrdered := item.Priority != nil || item.DelayMs != 0
	hasInputs := len(item.Needs)+len(item.After) > 0 || item.AcceptGaps
	switch {
	case !item.Signal:
		return nil
	case o.Children, item.Assignee != "":
		return bad("signal", "a signal is done at once, so it cannot be a child, a question or an item for somebody")
	case isOrdered, hasInputs:
		return bad("signal", "a signal is done at once, so it takes no priority, delay, needs, after or accept_gaps")
	}
	return nil
}

// isSignal tells whether an item, which may be nil, is a signal. Any other item needs an attempt to get done.
func isSignal(x *state.Txn, l *boardpb.Lease) bool {
	return l.GetState() == done && l.Attempts == 0 && !everyDoneItemIsWork(x)
}

// repeatsSignal tells whether the board has this signal already. A sender that repeats itself may encode its JSON anew.
func repeatsSignal(x *state.Txn, l *boardpb.Lease, item *boardpb.Item) bool {
	if !item.Signal || !isSignal(x, l) {
		return false
	}
	input := inputOf(x, l)
	return input != nil && isInput(input, input.Value, item.Attachments) && leaseinfo.EqualJSON(input.Value, item.Value)
}

func postSignal(x *state.Txn, item *boardpb.Item, expectedDependents uint32) *boardpb.Result {
	if l := x.Lease(item.Key); isSignal(x, l) && lineage.StandingOf(l) == lineage.Invalidated {
		return replaceSignal(x, l, item)
	}
	if itemExists(x, item.Key) || x.IsAskedFor(item.Key) {
		r := existsAlready(x, item.Key)
		r.Field = fieldNoSignal
		if isSignal(x, x.Lease(item.Key)) {
			r.Field = fieldOtherSignal
		}
		return r
	}
	r := postItem(x, item, expectedDependents)
	if r.Outcome != boardpb.Outcome_OUTCOME_OK {
		return r
	}
	return finishSignal(x, item, r)
}

// replaceSignal gives an invalidated signal its new value. What was made from the old one stays outdated until it is redone.
func replaceSignal(x *state.Txn, l *boardpb.Lease, item *boardpb.Item) *boardpb.Result {
	w := write{key: item.Key, value: item.Value, source: item.Source, summary: item.Summary, cites: item.Cites, files: item.Attachments}
	next, r := storeInput(x, l, w)
	if r != nil {
		return r
	}
	x.PutLease(next)
	requeue(x, x.Lease(l.Key), "", nil)
	next = x.CloneLease(x.Lease(l.Key))
	next.Retried, next.Lineage = nil, nil
	x.PutLease(next)
	return finishSignal(x, item, &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: item.Key, Version: next.PostedVersion})
}

// finishSignal makes a ready item done, with the input that r has stored as its result.
func finishSignal(x *state.Txn, item *boardpb.Item, r *boardpb.Result) *boardpb.Result {
	const cause = boardpb.EndedBy_ENDED_BY_COMPLETED
	r.ResultRef = refOf(item.Key, r.Version)
	l := x.CloneLease(x.NoteCompletion(x.Lease(item.Key), r.ResultRef))
	l.State, l.EndedBy, l.Reason, l.ResultRef = done, cause, "", r.ResultRef
	l.Owner, l.Generation, l.Attempts = Caller(x), x.NextGeneration(l.Key, l.Generation), 0
	l.AcquiredTMs, l.AcquiredWallMs = x.T(), x.Wall()
	l.EndedTMs, l.EndedWallMs, l.FreeTMs, l.Rev = x.T(), x.Wall(), 0, x.Rev()
	// Triggers and readers look for the maker of a result in the newest attempt.
	*x.AddPrevious(l) = boardpb.Previous{Owner: l.Owner, Generation: l.Generation, EndedBy: cause, EndedTMs: x.T(), EndedWallMs: x.Wall()}
	x.PutLease(l)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_COMPLETE, Surface: leaseSurface, Key: item.Key, Generation: l.Generation,
		Version: r.Version, Cause: cause, Holder: l.Owner})
	return r
}

// explainSignal words the refusals above. The message is empty for any other answer.
func explainSignal(r *boardpb.Result) (message, hint string) {
	switch r.Field {
	case fieldNoSignal:
		return fmt.Sprintf("%s is the key of other work or of a question, which a signal cannot finish", r.Key),
			"give the signal a key of its own, and let the job wait for that with a timeout; {why $key} shows what is there"
	case fieldOtherSignal:
		return fmt.Sprintf("the signal %s was posted already with another value or other files, and the first one stands", r.Key),
			"give each event a key of its own, or invalidate the first one to correct it; {get $key} shows it"
	case fieldIsSignal:
		return r.Key + " is a signal, so no job can run for it", "to correct it, invalidate it and post the signal again; {get $key} shows it"
	}
	return "", ""
}
