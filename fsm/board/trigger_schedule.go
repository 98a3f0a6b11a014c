package board

import (
	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const scheduleEvent = boardpb.TriggerEvent_TRIGGER_EVENT_SCHEDULE

// constant: the operation schedule_due, whose function is in fsm/trigger.
var scheduleDueOp = newOp(operation[*boardpb.ScheduleDue]{level: state.Level6, role: nodesOnly, check: checkScheduleDue})

func checkScheduleDue(o *boardpb.ScheduleDue) *boardpb.Result {
	const day = 24 * 3600
	switch {
	case o.DueMs < 0 || o.DueMs > limits.MaxDueMs:
		return bad("due_ms", "%d is not between the years 1970 and 9999", o.DueMs)
	case o.UtcOffsetS <= -day || o.UtcOffsetS >= day:
		return bad("utc_offset_s", "%d is a day or more", o.UtcOffsetS)
	}
	return checkTriggerName(o.Name)
}

func isSchedule(o *boardpb.TriggerAdd) bool {
	return o.GetSchedule() != nil || o.GetEvent() == scheduleEvent
}

// checkSchedule checks the form of a trigger that posts items at certain times. It does not parse the cron expression or look
// up the time zone. Only the leader does that, because the nodes may know different zones and must all decide alike here.
func checkSchedule(o *boardpb.TriggerAdd) *boardpb.Result {
	switch s := o.Schedule; {
	case s.GetCron() == "" && s.GetEveryMs() == 0:
		return bad("cron", "a schedule needs either an expression, such as '0 22 * * *', or an interval")
	case s.Cron != "" && s.EveryMs != 0:
		return bad("cron", "a schedule needs either an expression, such as '0 22 * * *', or an interval, but not both")
	case o.Event != 0 && o.Event != scheduleEvent:
		return bad("event", "leave it out, because only the clock fires a schedule")
	case o.On != "":
		return bad("on", "leave it out, because only the clock fires a schedule")
	case o.Existing:
		return bad("existing", "leave it out, because a schedule begins with its next time")
	case s.Cron == "" && !limits.IsInterval(s.EveryMs):
		return bad("every_ms", "give whole seconds, from 1 second to 366 days")
	case s.Cron == "" && s.Tz != "":
		return bad("tz", "an interval has no time zone; for a time of day, give an expression such as '0 22 * * *'")
	case len(s.Cron) > limits.MaxScheduleTextBytes:
		return bad("cron", "%d bytes; give at most %d, as in '0 22 * * *'", len(s.Cron), limits.MaxScheduleTextBytes)
	case len(s.Tz) > limits.MaxScheduleTextBytes:
		return bad("tz", "%d bytes; give a name such as Europe/Oslo", len(s.Tz))
	case len(s.Value) > limits.MaxScheduleValueBytes:
		return bad("value", "%d bytes; give at most %d, or store it under a key that the job reads", len(s.Value), limits.MaxScheduleValueBytes)
	case len(s.Value) > 0:
		return checkValue("value", s.Value)
	}
	return nil
}
