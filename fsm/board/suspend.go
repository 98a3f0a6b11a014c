package board

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// A job can wait for other items, or sleep, without holding a worker. It sends WaitFor, and the board suspends it: the
// attempt ends without counting, and the item stays out of the queue until the wait is over. The job then runs again from
// the top and sends the same WaitFor, which now answers at once.

// constant: the operation wait_for. Like a heartbeat, it takes no rev unless it suspends the job.
var waitForOp = keyOp(operation[*boardpb.WaitFor]{level: state.Level6, role: writers, surface: leaseSurface, flags: needsLoop,
	check: checkWaitFor, apply: waitFor, usesLevel7: (*boardpb.WaitFor).GetAny,
	reach: func(o *boardpb.WaitFor) Reach { return Reach{Keys: append([]string{o.GetKey()}, o.GetItems()...)} }})

// The cases of refusals about waits and children, in Result.Field.
const (
	fieldCircle     = "circle"      // bad_request: the job would wait for itself
	fieldOtherWait  = "other_wait"  // wrong_state: an earlier attempt waited for something else under this name
	fieldNotAnItem  = "not_an_item" // wrong_state: the key was claimed by name, and nobody posted it
	fieldMoreToCome = "more_coming" // wrong_state: a trigger or an open queue feeds the pattern

	fieldUnreadWaits     = "unread_waits"     // wrong_state: the job does not come back to its waits
	fieldSupersededChild = "superseded_child" // wrong_state: a pattern matches a child of one run, and its replacement
)

func checkWaitFor(o *boardpb.WaitFor) *boardpb.Result {
	if r := firstBad(checkKey(o.Key), checkStepName("name", o.Name)); r != nil {
		return r
	}
	if ms := o.GetTimeoutMs(); ms < 0 || ms > state.MaxDelayMs {
		return bad("timeout_ms", "%d ms; a job can wait or sleep for 0 to %d (366 days)", ms, int64(state.MaxDelayMs))
	}
	if o.Sleep && (o.TimeoutMs == nil || len(o.Items) > 0) {
		return bad("sleep", "a sleep needs a time, and takes no items")
	}
	if o.Any && len(o.Items) == 0 {
		return bad("any", "a wait for the first of several items needs at least one key or pattern")
	}
	size, patterns := 0, 0
	for i, item := range o.Items {
		p, why := state.ParsePattern(item)
		size += len(item)
		switch {
		case why != "":
			return bad("items", "%+q is neither a key nor a pattern: %s", clip(item), why)
		case i > 0 && item <= o.Items[i-1]:
			return bad("items", "they must ascend, without repeats")
		case item == o.Key:
			return bad("items", "%s would wait for itself", item)
		case i == leaseinfo.MaxWaitItems || size > leaseinfo.MaxWaitBytes:
			return bad("items", "a wait takes at most %d keys of 1 MiB together; a pattern can stand for any number", leaseinfo.MaxWaitItems)
		case !p.Literal():
			patterns++
		}
	}
	if patterns > leaseinfo.MaxWaitPatterns {
		return bad("items", "%d patterns, at most %d", patterns, leaseinfo.MaxWaitPatterns)
	}
	return nil
}

func waitFor(x *state.Txn, o *boardpb.WaitFor) *boardpb.Result {
	if r := OtherFence(x, &boardpb.LeaseRef{Key: o.Key, Generation: o.Generation}); r != nil {
		if !planted.Bug("M72") || x.Lease(o.Key).GetState() != held { // tests can plant this bug: a former holder may suspend
			return r
		}
	}
	w, r := findOrBeginWait(x, o)
	if r != nil {
		return r
	}
	if len(w.Circle) > 0 {
		r = RefuseCycle(w.Circle)
		r.Field = fieldCircle
		return r
	}
	r = &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: o.Key, Generation: o.Generation, Field: leaseinfo.FieldOver}
	if w.State != boardpb.JobWait_STATE_OVER {
		suspend(x, w)
		r.Field = leaseinfo.FieldSuspended
		return r
	}
	x.NoteAnswer(w, o)
	renew(x, x.Lease(o.Key), nil)
	return r
}

// findOrBeginWait returns the job's wait of this name if that is over. Otherwise it begins or resumes the wait, or refuses it.
func findOrBeginWait(x *state.Txn, o *boardpb.WaitFor) (*boardpb.JobWait, *boardpb.Result) {
	w, sum := x.JobWait(o.Key, o.Name), sumOfTexts(o.Items...)
	isOver := w.GetState() == boardpb.JobWait_STATE_OVER
	isOtherKind := w.GetSleep() != o.Sleep || w.GetAny() != o.Any
	isOther := w != nil && (isOtherKind || !bytes.Equal(w.ItemsSum, sum))
	switch {
	case !x.Lease(o.Key).Posted:
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: o.Key, Field: fieldNotAnItem}
	// This run of the job differs from the one that began the wait. It waits for something else under the same name, or it has
	// posted a new child that the finished wait would have covered.
	case isOther, isOver && x.HasNewChildFor(w, o.Generation):
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: o.Key, Field: fieldOtherWait}
	case isOver:
		return w, nil
	}
	if r := refuseSupersededChild(x, o); r != nil {
		return nil, r
	}
	if w == nil && x.UnreadWaits(o.Key) > leaseinfo.MaxUnreadWaits {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: o.Key, Field: fieldUnreadWaits}
	}
	if w == nil || !resumedWaitsNeedNoRoom(x) {
		if r := RoomFor(x, o.Key, x.WaitGrowth(o)); r != nil {
			return nil, r
		}
	}
	w = x.BeginWait(x.Lease(o.Key), o, sum)
	if w.State == boardpb.JobWait_STATE_UNSPECIFIED { // it was interrupted at once, because the endings of its items did not fit
		return nil, fullBoard(x, o.Key, 0)
	}
	if pattern := x.UnfinishedPattern(w); pattern != "" {
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: pattern, Field: fieldMoreToCome}
	}
	return w, nil
}

// refuseSupersededChild refuses a wait for a pattern that matches both a child which the job no longer posts and the children
// of a later run.
func refuseSupersededChild(x *state.Txn, o *boardpb.WaitFor) *boardpb.Result {
	for _, item := range o.Items {
		if !strings.Contains(item, "*") {
			continue
		}
		if child := x.SupersededChild(x.Lease(o.Key), item); child != "" {
			return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: o.Key, Field: fieldSupersededChild, Missing: []string{child}}
		}
	}
	return nil
}

// suspend ends the attempt without counting it, and keeps the item out of the queue until its wait is over.
func suspend(x *state.Txn, w *boardpb.JobWait) {
	next := x.CloneLease(endLease(x, refunded(x, x.Lease(w.Key)), free, boardpb.EndedBy_ENDED_BY_RELEASED, leaseinfo.SuspendedAt+w.Name))
	next.Wait, next.Sleeping = w.Name, w.Sleep
	// The item is normally free now. But if its limit on attempts was lowered meanwhile, endLease may have parked it, which
	// interrupts the wait.
	if next.State == free {
		next.Reason, next.FreeTMs = "", w.UntilTMs
	}
	x.PutLease(next)
	emitEnd(x, boardpb.Kind_KIND_RELEASE, next, next.Previous[0])
}

// isAnswered tells whether l is a question that a job waits for, and the command claims it only to complete it at once with the
// answer. No job runs for that claim, so no queue rule holds it back.
func isAnswered(x *state.Txn, l *boardpb.Lease) bool {
	completes := func(op *boardpb.TxnOp) bool { return op.GetComplete().GetKey() == l.Key }
	return l.Assignee != "" && x.IsAwaited(l.Key) && slices.ContainsFunc(x.Command().GetTxn().GetOps(), completes)
}

func sumOfTexts(texts ...string) []byte {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return bytes.Clone(sum[:16])
}

// explainSuspension words the refusals above. The message is empty for any other answer.
func explainSuspension(r *boardpb.Result) (message, hint string) {
	switch r.Field {
	case fieldCircle:
		return r.Key + " would wait for itself" + cycleText(r), "leave that item out of the wait, or narrow the pattern"
	case fieldOtherWait:
		return fmt.Sprintf("the job of %s has waited for something else under this name", r.Key),
			"every run must post the same children, and a list in the same order: give a child a name or make what varies in a step of its own, let parallel posts differ in their values, " +
				"give each wait its own name, and let parallel waits name keys; then start it afresh: {retry-afresh $key}"
	case fieldNotAnItem:
		return r.Key + " is only claimed by name, so no worker would run its job again after a wait", "post it as an item first: {post $key}"
	case fieldMoreToCome:
		return fmt.Sprintf("a job cannot wait for %s, because a trigger or an open queue may still add items to it", r.Key),
			"wait for keys or for the job's children, or post an item that comes after this pattern and wait for that"
	case leaseinfo.FieldNotOwnChild:
		return fmt.Sprintf("%s cannot be a child of this job, because that key is taken by other work", r.Key),
			"post children without keys, or put the key of the job's own item into theirs; {why $key} shows the item in the way"
	case leaseinfo.FieldChangedChild:
		return fmt.Sprintf("this job has posted its child %s before, with another value, assignee or file", r.Key),
			"every run must post the same children: give the child a name or make what varies in a step of its own, and give each child its own key; " +
				"then retry the parent and forget its steps; {why $key} names it"
	case leaseinfo.FieldDifferingRun:
		return fmt.Sprintf("this run of %s differs from the earlier ones: it would post a new child %s, so that post was refused", r.Key, inPlaceOf(r)),
			"a child with a name keeps its first value, whatever later runs pass; for this job, restore the earlier code and {retry $key}, " +
				"or run its children again: {retry-afresh $key}"
	case leaseinfo.FieldCatchingUp:
		return fmt.Sprintf("%s cannot be posted yet, because this run of the job has still to repeat its post of %s", r.Key, strings.Join(r.Missing, "")),
			"send the post again in a moment, as a new request"
	case leaseinfo.FieldUsedChild:
		return fmt.Sprintf("this job has already waited for its child %s, so another wait would return the same result", r.Key),
			"give each round's child its own key, or post it without a key"
	case leaseinfo.FieldMixedPattern:
		return fmt.Sprintf("a child cannot come after %s, which matches the child %s, because it would also get the children of other nights and starts",
				r.Key, strings.Join(r.Missing, "")),
			"wait for that pattern in the job, which gets only its own children; or let the child come after their keys"
	case fieldUnreadWaits:
		return fmt.Sprintf("more than %d waits of %s have ended without any run reading their answer, so its job might never end", leaseinfo.MaxUnreadWaits, r.Key),
			"call every wait in every run and under the same name, or wait once for all children; then start the job afresh: {retry-afresh $key}"
	case fieldSupersededChild:
		return fmt.Sprintf("an earlier run of %s posted the child %s, which a later run has left out, so the wait would mix the children of both",
				r.Key, strings.Join(r.Missing, "")),
			"give the child a name, or make what varies in a step of its own and post after that step, or wait for the children's keys; then start the job afresh: {retry-afresh $key}"
	}
	return "", ""
}

func inPlaceOf(r *boardpb.Result) string {
	if len(r.Missing) == 0 {
		return "for a wait that is over"
	}
	return "in place of " + r.Missing[0]
}
