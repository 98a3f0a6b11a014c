package board

import (
	"fmt"

	"raftboard/fsm/attempts"
	"raftboard/fsm/leaseinfo"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// This file puts items that have ended back into the queue. Doing so with a done item "sends back" its result.

// itemToRequeue returns the item under a key, or a refusal unless it has the given status. If generation is not nil, the item
// must also still have that generation.
func itemToRequeue(x *state.Txn, key string, status boardpb.ItemStatus, generation *uint64) (*boardpb.Lease, *boardpb.Result) {
	if _, r := leasedSpace(x, key); r != nil {
		return nil, r
	}
	switch l := x.Lease(key); {
	case l == nil:
		return nil, &boardpb.Result{Code: boardpb.Code_CODE_NOT_FOUND, Key: key}
	case l.Status() != status:
		return nil, wrongState(l)
	case generation != nil && *generation != l.Generation:
		r := wrongState(l)
		r.Field = fmt.Sprintf("at generation %d", l.Generation)
		return nil, r
	default:
		return l, nil
	}
}

// Unpark makes a parked item claimable again and resets its count of attempts, or ends the delay of a delayed item. The
// HTTP gateway sends it for the latter. For a parked item, retry has replaced it.
func Unpark(x *state.Txn, o *boardpb.Unpark) *boardpb.Result {
	if o.Delayed {
		return requeueOne(x, o.Key, boardpb.ItemStatus_ITEM_STATUS_DELAYED, o.IfGeneration)
	}
	return requeueOne(x, o.Key, boardpb.ItemStatus_ITEM_STATUS_PARKED, o.IfGeneration)
}

func requeueOne(x *state.Txn, key string, status boardpb.ItemStatus, generation *uint64) *boardpb.Result {
	l, r := itemToRequeue(x, key, status, generation)
	if r == nil {
		r = CheckRequeue(x, l, new(state.CycleSearch))
	}
	if r != nil {
		return r
	}
	if l.State == done {
		ForgetChildren(x, l)
	}
	Requeue(x, l, "")
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: key, Generation: l.Generation}
}

// CheckRequeue refuses to bring back an item that could not run: it has lost its input or a prerequisite, or would
// wait for itself. It also refuses a job's retry of an item that max_rounds has parked, and an item that the board would at once
// park or cancel again for its input.
func CheckRequeue(x *state.Txn, l *boardpb.Lease, cycles *state.CycleSearch) *boardpb.Result {
	if isSignal(x, l) {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: fieldIsSignal}
	}
	if inputHeader(x, l).GetErased() {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: fieldErasedInput}
	}
	if l.State == done && lostInput(x, l) {
		return &boardpb.Result{Code: boardpb.Code_CODE_COMPACTED, Key: l.Key, Field: fieldInput}
	}
	if lost := lostNeed(x, l); lost != "" {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: fieldLostNeed, Missing: []string{lost}}
	}
	if r := refuseRound(x, l); r != nil {
		return r
	}
	if lineage.IsForgotten(l) {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: FieldForgottenChild}
	}
	if x.WouldEndAgain(l) {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: fieldStillLacks}
	}
	if l.State == free || len(l.Needs)+len(l.After) == 0 || requeueIgnoresCycles(x) {
		return nil
	}
	// Look for a cycle as if the item were back in the queue.
	back := state.CloneLease(l)
	back.State, back.Cancelled = free, false
	return RefuseCycle(cycles.Cycle(x, back))
}

// Requeue makes a done, parked or cancelled item claimable again, or ends the delay of a delayed one. Only a
// delayed item keeps its count of attempts. An item that jobs have sent back too often is parked instead.
func Requeue(x *state.Txn, l *boardpb.Lease, note string) {
	rounds := nextRounds(x, l)
	mayHaveReviewer := x.HasJobWaits() || x.HasTriggers() && !reviewersNeedJobWaits(x)
	if l.State == done && mayHaveReviewer {
		x.SendBackFor(OriginOfWork(x).Item, l.Key, func() { requeue(x, l, note, rounds) })
	} else {
		requeue(x, l, note, rounds)
	}
	if l.State == done && exceedsRounds(x, rounds) {
		parkForRounds(x, l.Key)
	}
}

// requeue is Requeue without the limit on rounds. rounds is the item's new count of how often jobs have sent its result back.
func requeue(x *state.Txn, l *boardpb.Lease, note string, rounds *boardpb.Rounds) {
	next, ev := x.CloneLease(l), x.NewEvent()
	ev.Kind = boardpb.Kind_KIND_UNPARK
	ev.Surface = leaseSurface
	ev.Key, ev.Generation = l.Key, l.Generation
	ev.Reason = note
	next.Rounds = rounds
	switch l.State {
	case free: // the item is delayed
		next.FreeTMs = 0
		ev.Reason = Because("delay ended early", note)
		next.Retries = attempts.RetriesAfterCutPause(l, x.T())
	case done:
		next.State = free
		next.EndedBy = boardpb.EndedBy_ENDED_BY_REOPENED
		next.Owner, next.Loop, next.ResultRef = "", "", ""
		ev.Kind = boardpb.Kind_KIND_REOPEN
		ev.Holder = l.Owner
	default: // the item is parked or cancelled
		attempts.RestartWaitForKeeper(x, l, note)
		next.State = free
		next.EndedBy = boardpb.EndedBy_ENDED_BY_REOPENED
		next.Cancelled = false
		next.Reason = ""
		next.Attempts = 0
	}
	if !requeueLeavesNoRecord(x) {
		next.Retried = retried(x, l, note)
		next.DelayMs = 0
		ev.To = ev.Holder
	}
	next.Rev = x.Rev()
	next.LostNeed = 0
	if l.State != free {
		inheritDepth(x, next)
	}
	x.PutLease(next)
	x.Emit(ev)
}

// retried returns what the item's next claimants are told about this retry. A result that was sent back stays in that record
// until the item is done again. So does the note that came with it, unless a new note replaces it.
func retried(x *state.Txn, l *boardpb.Lease, note string) *boardpb.Retried {
	switch {
	case l.State == done && l.Posted:
		return &boardpb.Retried{By: Caller(x), Note: note, ResultRef: l.ResultRef, Worker: l.Owner, Rev: x.Rev(), InputRef: leaseinfo.ReplacedInput(l)}
	case note != "":
		return &boardpb.Retried{By: Caller(x), Note: note, ResultRef: l.Retried.GetResultRef(), Worker: l.Retried.GetWorker(), Rev: l.Retried.GetRev(),
			InputRef: l.Retried.GetInputRef()}
	}
	return l.Retried
}

// Redo puts a done or held item back into the queue, because it has used another item's result that was since sent back. If the
// item is held, its attempt ends as cancelled, because every worker stops its job for that cause. That attempt does not count
// towards the item's limit.
func Redo(x *state.Txn, l *boardpb.Lease, note string) {
	if l.State == done {
		requeue(x, l, note, l.Rounds) // nobody has rejected its own result, so this is no further round
	} else {
		endLease(x, refunded(x, l), free, boardpb.EndedBy_ENDED_BY_CANCELLED, Because(leaseinfo.StoppedBy+Caller(x), note))
		x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_RELEASE, Surface: leaseSurface, Key: l.Key, Generation: l.Generation,
			Holder: l.Owner, To: l.Owner, Cause: boardpb.EndedBy_ENDED_BY_CANCELLED, Reason: note})
		lastLease(x, l.Loop)
	}
	next := x.CloneLease(x.Lease(l.Key))
	next.Reason = ""
	// Keep the record of an earlier retry, because its note still says what to do better.
	if next.Retried == nil {
		next.Retried = retried(x, next, note)
	}
	state.OutdateWork(next)
	if l.State != done && !redoOnlyCancelsAttempt(x) {
		if !x.GoesBack(l.Key) {
			x.ForgetSteps(next)
		}
		next.Previous[0].Stopped = true
		inheritDepth(x, next)
	}
	x.PutLease(next)
}

// isOutdated tells whether an ended attempt worked from an input or a result that has since been replaced. Whatever that
// attempt still writes is then outdated too.
func isOutdated(p *boardpb.Previous) bool {
	return p.InputRef != "" || len(p.OutdatedRefs) > 0 || leaseinfo.WasStopped(p)
}
