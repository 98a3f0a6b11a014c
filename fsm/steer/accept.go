package steer

import (
	"raftboard/fsm/board"
	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// To accept an item is to decide that what is wrong with its input does not matter. An outdated result then counts as good, and an
// item that the board has kept from running runs.

func accept(x *state.Txn, op *boardpb.EditItems) *boardpb.Result {
	s := newStep(x, op.Items)
	if l := x.Lease(op.Items.Pattern); s.single() && lineage.IsForgotten(l) && s.mayChange(l) {
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: board.FieldForgottenChild}
	}
	return s.runWhere(s.mayAccept, board.FieldNothingToAccept, func(l *boardpb.Lease) (bool, *boardpb.Result) { return s.acceptOne(l, op.Reason) })
}

// runWhere is run for a command that selects its items by a test instead of by their statuses. field is the refusal for a single
// key that fails the test.
func (s *step) runWhere(test func(*boardpb.Lease) bool, field string, visit change) *boardpb.Result {
	s.statuses, s.anyStatus = nil, true
	isWanted := func(l *boardpb.Lease) bool {
		return test(l) && !s.changedSince(l) && s.isAsShown(l)
	}
	if r := s.refuseIfChanged(); r != nil {
		return r
	}
	if l := s.x.Lease(s.items.Pattern); s.single() && s.items.From == "" && l.GetPosted() {
		if s.mayChange(l) && !isWanted(l) {
			return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: field}
		}
	}
	return s.run(visit, boardpb.ItemStatus_ITEM_STATUS_UNSPECIFIED, func(l *boardpb.Lease) bool {
		// The step before may have changed the item at which it stopped, and left some of its work.
		isResumed := l.Key == s.items.From && (s.isAsShown(l) || !test(l))
		wanted := isWanted(l) || isResumed
		if wanted && !s.mayChange(l) && test(l) {
			s.tally.Forbidden++
		}
		return wanted && s.mayChange(l)
	})
}

func (s *step) mayAccept(l *boardpb.Lease) bool {
	isMoot := l.Lineage.GetWithdrawn() == boardpb.Lineage_WITHDRAWN_CAUSE
	// The trigger posts another item when the cause is redone, and the next stage would get both. Accepting the cause accepts this one.
	if lineage.CauseIsOutdated(l.Lineage) && (isMoot || lineage.OutdatedBy(s.x.Lease(l.Lineage.CauseItem)) != "") {
		return false
	}
	// Its job no longer knows what it was made from, so no later withdrawal would reach it.
	if lineage.IsForgotten(l) {
		return false
	}
	// A pattern leaves alone the items that a trigger has posted for invalidated records.
	if isMoot {
		return l.Status() != held && (s.single() || len(s.items.Keys) > 0)
	}
	hasOutdatedCopy := l.Status() == blocked && lineage.OutdatedOrigin(l) != ""
	return lineage.IsOutdated(l) || l.Lineage.GetLacksInput() || hasOutdatedCopy
}

func (s *step) acceptOne(l *boardpb.Lease, reason string) (finished bool, refused *boardpb.Result) {
	x := s.x
	if !s.mayAccept(l) {
		return true, nil
	}
	if l.Status() == done && x.Invalidation("kv:"+l.ResultRef) != nil {
		return s.skip(&boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Key: l.Key, Field: board.FieldNothingToAccept})
	}
	next := state.CloneLease(l)
	lineage.Change(next, func(v *boardpb.Lineage) {
		v.Gaps.OutdatedBy, v.OutdatedRev, v.Withdrawn, v.LacksInput, v.OutdatedJob = "", 0, 0, false, ""
		// Whoever accepts the saved work of a job has not accepted gaps in its input.
		if l.Status() == done || l.Lineage.LacksInput {
			v.AcceptedRev = x.Rev()
		}
	})
	goesBack := l.State == boardpb.LeaseState_LEASE_STATE_PARKED
	if goesBack {
		if refused = board.CheckRequeue(x, next, new(state.CycleSearch)); refused != nil {
			return s.skip(refused)
		}
	}
	s.count(l, boardpb.ListedItem_EFFECT_CHANGED)
	if l.Status() == done {
		s.tally.Done++
	}
	if s.items.DryRun {
		return true, nil
	}
	s.changes += weight(len(l.Needs) + len(l.After))
	if !goesBack {
		x.AcceptWork(l.Key)
	}
	next.Rev = x.Rev()
	x.PutLease(next)
	x.Emit(&boardpb.Event{Kind: boardpb.Kind_KIND_EDIT, Surface: boardpb.Surface_SURFACE_LEASE, Key: l.Key, Generation: l.Generation,
		Reason: board.Because("accepted", reason)})
	if goesBack {
		board.Requeue(x, x.Lease(l.Key), "")
	}
	return true, nil
}
