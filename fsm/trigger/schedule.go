package trigger

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/board"
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/triggerinfo"
)

// A schedule is a trigger that posts an item at set times. This file adds, changes, pauses and resumes schedules. Their
// progress has a mark (MarkMs): all due times up to the mark are dealt with.

const onSchedule = boardpb.TriggerEvent_TRIGGER_EVENT_SCHEDULE

// addSchedule adds a schedule, or changes the one of that name. Settings that the command leaves out keep their values. So a
// new cron expression keeps the time zone, and a program that adds its schedules at every start does not resume a paused one.
func addSchedule(x *state.Txn, t *boardpb.Trigger, o *boardpb.TriggerAdd) *boardpb.Result {
	s, old := o.Schedule, x.Trigger(t.Name)
	if old != nil && (old.Event != onSchedule || old.Post != t.Post) {
		return refuse(boardpb.Code_CODE_EXISTS, t.Name)
	}
	t.Progress = new(boardpb.ScheduleProgress)
	if old != nil {
		t = proto.CloneOf(old)
		t.MaxDepth = cmp.Or(o.MaxDepth, t.MaxDepth)
	}
	was, next := t.Schedule, proto.CloneOf(s)
	// A pause is stored in the progress and not in the schedule. putSchedule applies it.
	next.Paused = nil
	if next.Cron != "" {
		next.Tz = cmp.Or(next.Tz, was.GetTz(), "UTC")
	} else if !state.IntervalsForgetZone(x) {
		next.Tz = was.GetTz() // an interval only keeps it for a later expression
	}
	if len(next.Value) == 0 {
		next.Value = was.GetValue()
	}
	t.Schedule = next
	// If the times are new or have changed, they count only from now on.
	if was.GetCron() != next.Cron || was.GetTz() != next.Tz || was.GetEveryMs() != next.EveryMs {
		beginNow(x, t.Progress)
	}
	size := len(scheduledInput(t, &boardpb.ScheduleDue{}))
	limit := inputLimit(x.Settings(), board.SpaceOfItems(x.Schema(), t))
	if uint64(size) > limit {
		return &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "value",
			Message: fmt.Sprintf("value: each item would have %d bytes, and those of %s* may have %d; shorten it", size, t.Post, limit)}
	}
	return putSchedule(x, t, s.Paused)
}

// switchSchedule pauses or resumes.
func switchSchedule(x *state.Txn, o *boardpb.TriggerAdd) *boardpb.Result {
	t := x.Trigger(o.Name)
	switch {
	case t == nil:
		return refuse(boardpb.Code_CODE_NOT_FOUND, o.Name)
	case !board.ReachesTrigger(x, t):
		// The caller's rights do not cover this trigger. Asking for the whole board yields the usual refusal.
		return board.Admit(x.Cluster(), x.Command().Actor, board.Reach{Board: x.BoardName(), Whole: true})
	case t.Event != onSchedule:
		return refuse(boardpb.Code_CODE_WRONG_MODE, o.Name)
	case o.IfVersion != nil && *o.IfVersion != t.Version():
		return &boardpb.Result{Code: boardpb.Code_CODE_WRONG_STATE, Field: board.FieldScheduleVersion, Key: o.Name, Version: t.Version()}
	}
	return putSchedule(x, proto.CloneOf(t), o.Schedule.Paused)
}

// putSchedule stores a schedule if it differs from the stored one. paused says whether to pause or to resume it, and nil does
// neither.
func putSchedule(x *state.Txn, t *boardpb.Trigger, paused *bool) *boardpb.Result {
	switch p := t.Progress; {
	case paused == nil:
	case *paused:
		p.PausedBy = triggerinfo.PausedByRequest
	case p.PausedBy != "":
		p.PausedBy = ""
		beginNow(x, p)
	}
	r := &boardpb.Result{Outcome: boardpb.Outcome_OUTCOME_OK, Key: t.Post + "*", Tally: &boardpb.Tally{}}
	if old := x.Trigger(t.Name); !proto.Equal(t, old) {
		t.Progress.ChangedRev = x.Rev()
		if old != nil && !schedulesLackSetRev(x) {
			t.Progress.SetRev = x.NextSetRev(old.Version())
		}
		r.Tally.Changed = 1
		x.PutTrigger(t)
		emit(x, boardpb.Kind_KIND_TRIGGER_ADD, t)
	}
	return r
}

// beginNow moves the mark to the present, so that only future times are due. A leader whose clock is behind may later move the
// mark back. beginNow therefore also records the present as a posted time, so that earlier times stay dealt with even then.
func beginNow(x *state.Txn, p *boardpb.ScheduleProgress) {
	markNow(x, p)
	if p.MarkMs > 0 && !wasPosted(p, p.MarkMs) {
		const followsMark = false // the present gets a span of its own, and extends no earlier one
		remember(p, p.MarkMs, followsMark)
	}
}

func markNow(x *state.Txn, p *boardpb.ScheduleProgress) {
	p.MarkMs = min(x.Wall(), limits.MaxDueMs)
	p.NoRoom = false
}
