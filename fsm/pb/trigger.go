package boardpb

import "strings"

// Word is the name of the event on the command line and in JSON. An unspecified event counts as a write.
func (e TriggerEvent) Word() string {
	return strings.ToLower(strings.TrimPrefix(max(e, TriggerEvent_TRIGGER_EVENT_WRITE).String(), "TRIGGER_EVENT_"))
}

// The default and the limit of the max_depth of a trigger.
const (
	DefaultTriggerDepth = 8 // after a longer chain of triggers, an item is posted as parked
	MaxTriggerDepth     = 1000
)

// SwitchesSchedule tells whether the command only pauses or resumes a schedule that exists.
func (o *TriggerAdd) SwitchesSchedule() bool {
	s := o.GetSchedule()
	if s == nil || s.Paused == nil {
		return false
	}
	setsNoTimes := s.Cron == "" && s.Tz == "" && s.EveryMs == 0
	setsNoItem := o.Post == "" && len(s.Value) == 0
	return setsNoTimes && setsNoItem
}

// Version changes whenever somebody replaces, changes, pauses or resumes a schedule, and not when it posts an item.
func (t *Trigger) Version() uint64 { return max(t.GetRev(), t.GetProgress().GetSetRev()) }

// WaitsFor tells whether l, the item under the key LastItem or nil, holds up the schedule. A later item under that key does not.
func (p *ScheduleProgress) WaitsFor(l *Lease) bool {
	return l.Pending() && (p.LastPostedPos == 0 || p.LastPostedPos == l.PostedPos)
}
