package board

import (
	"raftboard/fsm/limits"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// A triggered item's job may write something that fires another trigger, and so on without end. To stop that, each item
// has a depth: how many triggers in a row have led to it. A write inherits the depth of the item for which it is made,
// its "origin". This file finds that item, and posts the items of triggers.

// originSample bounds how many items the search for an origin looks at, among those that a loop (a client's session) holds.
const originSample = 16

// OriginOfWork finds the item for which the Txn's command is sent, and returns it with its depth. If the command names items,
// that is the deepest of them. Otherwise it is the shallowest item that the command's loop holds, so that holding an unrelated
// deep item adds no depth. An agent may also write after it has finished its item. So an item that the caller has finished and
// the command cites is taken instead, if it is deeper.
func OriginOfWork(x *state.Txn) (origin state.Origin) {
	c := x.Command()
	named := false // the command names an item
	consider := func(key string) {
		if x.Lease(key).GetPosted() {
			if o := x.OriginOf(key); o.Depth >= origin.Depth {
				origin, named = o, true
			}
		}
	}
	consider(c.GetUnderItem())
	consider(c.GetComplete().GetKey())
	for _, ref := range namedLeases(c) {
		if ref.GetGeneration() > 0 {
			consider(ref.Key)
		}
	}
	if named {
		return origin
	}
	for i, key := range itemsOfLoop(x, originSample) {
		if o := x.OriginOf(key); i == 0 || o.Depth < origin.Depth {
			origin = o
		}
	}
	if !depthIgnoresCitations(x) && x.HasTriggers() {
		if o := x.OriginOfCited(func(l *boardpb.Lease) bool { return wasFinishedByCaller(x, l) }); o.Depth > origin.Depth {
			return o
		}
	}
	return origin
}

// wasFinishedByCaller tells whether an item has ended, and the command comes from the agent that made its last attempt. The
// command must come from the loop of that attempt, or have no loop. Without a loop it does not count if a worker made the
// attempt, because the commands of a worker's jobs always name their items.
func wasFinishedByCaller(x *state.Txn, l *boardpb.Lease) bool {
	if l.Pending() || len(l.Previous) == 0 || l.Previous[0].Owner != Caller(x) {
		return false
	}
	commandLoopID := x.Command().GetLoop()
	attemptLoop := x.Loop(l.Previous[0].Loop)
	if attemptLoop == nil || attemptLoop.State == ended {
		return false
	}
	return commandLoopID == attemptLoop.Id || commandLoopID == "" && attemptLoop.Process.GetWorkerId() == ""
}

// inheritDepth is called when the item l is retried. It gives l, which must be a copy, the depth of the item whose job retries
// it.
func inheritDepth(x *state.Txn, l *boardpb.Lease) {
	if retriesKeepDepth(x) || !x.HasTriggers() && l.Lineage == nil {
		return
	}
	origin := OriginOfWork(x)
	if origin.Depth == 0 && x.Command().GetUnderItem() == "" {
		origin = originOfReview(x, l)
	}
	if origin.Depth+l.Lineage.GetDepth() > 0 {
		lineage.Change(l, func(v *boardpb.Lineage) { v.Depth, v.Chain = origin.Depth, origin.Chain })
	}
}

// originOfReview returns the origin of the item that has reviewed l, or the zero value. That is an item which a trigger has
// posted for the latest result of l, and which the caller has finished.
func originOfReview(x *state.Txn, l *boardpb.Lease) state.Origin {
	for _, walk := range x.WaitersOf(l) {
		for key := walk.Next(); key != "" && walk.Link == lineage.Trigger && !x.Budget().Overdrawn(); key = walk.Next() {
			x.Budget().Spend(limits.ReadWork)
			if review := x.Lease(key); review.GetLineage().GetCauseGeneration() == l.Generation && wasFinishedByCaller(x, review) {
				return x.OriginOf(key)
			}
		}
	}
	return state.Origin{}
}

// isRemovedSource tells whether the caller may cite ref although the board no longer has that record. It may also change ref:
// if ref has no version and names the key that triggered the caller's item, it gets the version that fired the trigger.
func isRemovedSource(x *state.Txn, ref *state.Ref) bool {
	origin := OriginOfWork(x)
	cause, why := state.ParseRef(origin.Cause)
	namesCause := why == "" && cause.Kind == ref.Kind && cause.Key == ref.Key
	if namesCause && ref.Number == 0 && !causeNeedsVersion(x) {
		*ref = cause
	}
	return x.MayCiteRemoved(*ref, origin.Item)
}

// deletedCause returns the ref of the version that triggered an item, if that version has since been deleted. Otherwise it
// returns "". The item's input is a copy of that version.
func deletedCause(x *state.Txn, origin state.Origin) string {
	if origin.Cause == "" || grantsOmitDeletedCause(x) {
		return ""
	}
	if cause, _ := state.ParseRef(origin.Cause); cause.Kind == state.RefKey && CauseWasDeleted(x.Key(cause.Key), x.Space(cause.Key), cause.Number) {
		return refOf(cause.Key, cause.Number)
	}
	return ""
}

// PostTriggered posts a trigger's item. The key must be unused, and the caller must have made room for the input. If parkReason
// is not empty, the item is parked at once.
func PostTriggered(x *state.Txn, input *boardpb.Entry, parkReason string) {
	const keepAll = false
	x.PutEntry(input, keepAll)
	followPost(x, input.Key, nil, nil)
	x.Counters().Sets++
	ev := x.NewEvent()
	ev.Kind, ev.Surface, ev.Key, ev.Version = boardpb.Kind_KIND_POST, kvSurface, input.Key, input.Version
	x.Emit(ev)
	if parkReason == "" {
		return
	}
	l := x.CloneLease(x.Lease(input.Key))
	l.State = parked
	l.Reason = parkReason
	l.EndedTMs, l.EndedWallMs = x.T(), x.Wall()
	x.PutLease(l)
	x.Counters().Parks++
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_PARK, Surface: leaseSurface, Key: l.Key, Generation: l.Generation, Reason: parkReason, To: orchestratorRole})
}
