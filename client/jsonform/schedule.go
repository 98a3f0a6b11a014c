package jsonform

import (
	"raftboard/client/queuetext"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// TriggerAdded answers the adding, pausing or resuming of a trigger. The rows were read afterwards.
func TriggerAdded(name string, res *boardpb.Result, rows []*wirepb.TriggerRow) Object {
	o := TriggerChanged(name, res)
	o.addNextTimes(queuetext.TriggerNamed(rows, name))
	o.AddSet("warning", queuetext.TriggerWarning(rows, name))
	return o
}

// addSchedule adds the members that describe a schedule. It adds nothing for another kind of trigger.
func (o *Object) addSchedule(row *wirepb.TriggerRow) {
	s := row.GetTrigger().GetSchedule()
	o.AddSet("cron", s.GetCron())
	if s.GetCron() != "" { // the zone that an interval keeps has no bearing on its times
		o.AddSet("tz", s.GetTz())
	}
	o.AddSet("every_ms", s.GetEveryMs())
	o.AddSet("value", Raw(s.GetValue()))
	o.addNextTimes(row)
	o.AddSet("version", row.GetVersion())
	o.AddSet("last_item", row.GetTrigger().GetProgress().GetLastItem())
	o.AddSet("held_up", row.GetHeldUp())
	o.AddSet("held_up_since", Time(row.GetHeldUpSinceMs()))
	o.AddSet("reason", queuetext.TriggerHeldUp(row))
}

func (o *Object) addNextTimes(row *wirepb.TriggerRow) {
	by := row.GetTrigger().GetProgress().GetPausedBy()
	o.AddSet("next", row.GetNext())
	o.AddSet("paused", by != "")
	o.AddSet("paused_by", by)
}
