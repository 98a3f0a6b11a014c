package state

import (
	"encoding/json"
	"slices"

	"google.golang.org/protobuf/proto"

	"raftboard/fsm/limits"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/triggerinfo"
)

// A schedule is a trigger that posts an item at fixed intervals, or by a cron expression. This file checks, prices and
// lists the stored ones.

const onSchedule = boardpb.TriggerEvent_TRIGGER_EVENT_SCHEDULE

// scheduleMemory is what the memory budget counts for a schedule, on top of what it counts for any trigger. It covers the largest
// allowed texts, and the longest list of time spans for which items were posted.
const scheduleMemory = limits.MaxScheduleValueBytes + 2*limits.MaxScheduleTextBytes + 80*limits.MaxDueSpans

// pausedBy returns a trigger as a fork or an import of its board gets it. A schedule is paused there, because the original may
// still be running, and both would post. Only a schedule has a Progress.
func pausedBy(cause string, t *boardpb.Trigger) *boardpb.Trigger {
	if t.Progress == nil || t.Progress.PausedBy != "" {
		return t
	}
	t = proto.CloneOf(t)
	t.Progress.PausedBy = cause
	return t
}

// hasSoundCause checks what fires a trigger: a pattern or a schedule. It does not parse a cron expression or look up a time zone,
// because only the leader does that.
func hasSoundCause(t *boardpb.Trigger) bool {
	if t.Event != onSchedule {
		_, why := ParsePattern(t.On)
		return why == "" && t.Schedule == nil && t.Progress == nil
	}
	watchesKeys := t.On != "" || t.Existing || t.CatchingUp
	return !watchesKeys && isSoundSchedule(t.Schedule) && isSoundProgress(t.Progress)
}

func isSoundSchedule(s *boardpb.Schedule) bool {
	switch {
	case s == nil, s.Paused != nil:
		return false
	case len(s.Value) > limits.MaxScheduleValueBytes, len(s.Value) > 0 && !json.Valid(s.Value):
		return false
	case max(len(s.Cron), len(s.Tz)) > limits.MaxScheduleTextBytes:
		return false
	case s.Cron == "":
		return limits.IsInterval(s.EveryMs)
	}
	return s.EveryMs == 0
}

// isIntervalWithZone tells whether a schedule keeps the zone of an earlier expression. A node of level 6 takes that for damage.
func isIntervalWithZone(s *boardpb.Schedule) bool { return s.GetEveryMs() != 0 && s.GetTz() != "" }

func isSoundProgress(p *boardpb.ScheduleProgress) bool {
	switch {
	case p == nil, len(p.Posted) > limits.MaxDueSpans:
		return false
	case p.MarkMs < 0, p.MarkMs > limits.MaxDueMs:
		return false
	case p.LastItem != "" && CheckKey(p.LastItem) != "":
		return false
	}
	var before int64
	for _, span := range p.Posted {
		if span.FirstMs <= before || span.LastMs < span.FirstMs || span.LastMs > limits.MaxDueMs {
			return false
		}
		before = span.LastMs
	}
	return slices.Contains([]string{"", triggerinfo.PausedByRequest, triggerinfo.PausedByFork, triggerinfo.PausedByImport}, p.PausedBy)
}

// Schedules calls each for the schedules that are neither paused nor on a closed board. Callers must not change them.
func (v *View) Schedules(each func(board string, t *boardpb.Trigger)) {
	boardsOf(v).Scan(func(name string, b *published) bool {
		return b.head.closedRev > 0 || triggerTable.all(b, func(t *boardpb.Trigger) bool {
			if t.Event == onSchedule && t.Progress.PausedBy == "" {
				each(name, t)
			}
			return true
		})
	})
}
