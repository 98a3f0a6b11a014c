package trigger

import (
	"cmp"

	"raftboard/fsm/board"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// Apply runs a command of this package. It returns nil for any other.
func Apply(x *state.Txn, c *boardpb.Command) *boardpb.Result {
	switch o := c.Op.(type) {
	case *boardpb.Command_TriggerAdd:
		if o.TriggerAdd.SwitchesSchedule() {
			return switchSchedule(x, o.TriggerAdd)
		}
		return add(x, o.TriggerAdd)
	case *boardpb.Command_ScheduleDue:
		return applyDue(x, o.ScheduleDue)
	case *boardpb.Command_TriggerRemove:
		return remove(x, o.TriggerRemove.Name)
	}
	return nil
}

// add adds a trigger, or updates the one of that name. Adding the same trigger again succeeds and changes nothing, so that a
// script which sets up a board can run twice.
func add(x *state.Txn, o *boardpb.TriggerAdd) *boardpb.Result {
	t := &boardpb.Trigger{Name: o.Name, On: o.On, Post: board.ItemPrefix(o.Post), Event: cmp.Or(o.Event, onWrite),
		MaxDepth: cmp.Or(o.MaxDepth, boardpb.DefaultTriggerDepth), Author: board.Caller(x), Rev: x.Rev(), WallMs: x.Wall()}
	if o.Schedule != nil {
		t.Event = onSchedule
	}
	if t.Event == onStalled {
		t.StalledForMs = cmp.Or(o.StalledForMs, defaultStalledForMs)
	}
	if r := board.CheckTrigger(x, t); r != nil {
		return r
	}
	added := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: t.Post + "*", Tally: &boardpb.Tally{}}
	switch old := x.Trigger(t.Name); {
	case old == nil && x.TriggerCount() >= limits.MaxTriggers:
		r := refuse(boardpb.Code_CODE_TOO_LARGE, t.Name)
		r.Got, r.Limit = limits.MaxTriggers, limits.MaxTriggers
		return r
	case t.Event == onSchedule:
		return addSchedule(x, t, o)
	case old == nil:
		x.PutTrigger(t)
	case conflicts(x, old, t):
		return refuse(boardpb.Code_CODE_EXISTS, t.Name)
	case o.StalledForMs > 0 && o.StalledForMs != old.StalledForMs:
		t = x.EditTrigger(t.Name)
		t.StalledForMs = o.StalledForMs
		t.MaxDepth = cmp.Or(o.MaxDepth, t.MaxDepth)
		// If the board is waiting to see whether a stall begins, the time of that check moves with the new duration.
		if t.Stall != nil && t.Stall.Cause == "" {
			t.Stall.CheckTMs += t.StalledForMs - old.StalledForMs
		}
	case o.MaxDepth > 0 && o.MaxDepth != old.MaxDepth:
		x.EditTrigger(t.Name).MaxDepth = o.MaxDepth
	// Nothing changes: the settings are the same, and Existing was either set before or is not asked for.
	case old.Existing || !o.Existing:
		return added
	}
	// Existing asks the trigger to post items also for the records that the board already has. Later log entries post those.
	if o.Existing && !x.Trigger(t.Name).Existing {
		t = x.EditTrigger(t.Name)
		t.Existing, t.CatchingUp = true, true
		x.FollowUpTriggers(true)
	}
	// An item that waits for this trigger's items must now also wait for the feeders: the items that can fire the trigger.
	x.RecheckFeeders(t.Post)
	emit(x, boardpb.Kind_KIND_TRIGGER_ADD, t)
	added.Tally.Changed = 1
	return added
}

// conflicts tells whether a new trigger differs from the one of its name in a way that adding it again cannot change.
func conflicts(x *state.Txn, old, t *boardpb.Trigger) bool {
	if old.On != t.On || old.Post != t.Post || old.Event != t.Event {
		return true
	}
	return old.MaxDepth != t.MaxDepth && maxDepthIsFixed(x)
}

func remove(x *state.Txn, name string) *boardpb.Result {
	t := x.Trigger(name)
	switch {
	case t == nil:
		return refuse(boardpb.Code_CODE_NOT_FOUND, name)
	case !board.ReachesTrigger(x, t):
		return refuse(boardpb.Code_CODE_FORBIDDEN, name)
	}
	x.DropTrigger(name)
	x.RecheckFeeders()
	emit(x, boardpb.Kind_KIND_TRIGGER_REMOVE, t)
	return &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: t.Post + "*"}
}

func refuse(code boardpb.Code, name string) *boardpb.Result {
	return &boardpb.Result{Code: code, Field: board.FieldTrigger, Key: name}
}

func emit(x *state.Txn, kind boardpb.Kind, t *boardpb.Trigger) {
	x.Emit(&boardpb.Event{Kind: kind, Surface: boardpb.Surface_SURFACE_BOARD, Key: t.Post + "*", Reason: t.Name})
}
