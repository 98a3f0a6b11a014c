package check

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/jepsen/history"
	"raftboard/jepsen/internal/terms"
)

// dueInKey is how a key spells its due time, after the schedule's prefix.
const dueInKey = "2006-01-02T15-04-05Z"

// modelSchedule is a schedule as its commands and the feed show it.
type modelSchedule struct {
	name, prefix string
	every        time.Duration // the workload's only cron expression is due every minute
	switches     []uint64      // the revs at which it was paused and resumed, in turn

	postedAt map[time.Time]uint64 // for each due time, the rev at which its item was posted
	last     *boardpb.Event       // the newest post
	lastDue  time.Time
	lastEnd  boardpb.Kind // how that item ended, if it has
	wentOn   bool         // the schedule has posted for a due time after the faults had ended
}

// scheduleCheck is the state of judgeSchedules.
type scheduleCheck struct {
	run         *history.Run
	clocksMoved bool
	schedules   []*modelSchedule
	inputs      map[string]string // by key, as workers got them
	met         map[State]int     // how often the run has reached each state that is worth testing
	found       []Finding
}

// judgeSchedules checks the rules Y1 to Y4: a schedule posts one item for each due time, or counts that time as missed.
// It judges the posts in the feed, and does not look at the due times that leaders proposed.
func judgeSchedules(h *history.History, a *Order) (map[State]int, []Finding) {
	c := &scheduleCheck{run: &h.Run, schedules: schedulesOf(a), inputs: map[string]string{}, met: map[State]int{},
		clocksMoved: slices.ContainsFunc(h.Faults, func(f history.Fault) bool { return f.Name == "clock" })}
	for i := range h.Ops {
		if op := &h.Ops[i]; op.Kind == history.ClaimNext && op.Outcome == history.OK {
			c.inputs[op.Result.Key] = cmp.Or(c.inputs[op.Result.Key], op.Result.Value)
		}
	}
	for _, e := range eventsOf(h) {
		at := slices.IndexFunc(c.schedules, func(s *modelSchedule) bool { return strings.HasPrefix(e.Key, s.prefix) })
		if at < 0 {
			continue
		}
		s := c.schedules[at]
		ends := e.Kind == boardpb.Kind_KIND_COMPLETE || e.Kind == boardpb.Kind_KIND_PARK
		if e.Kind == boardpb.Kind_KIND_POST {
			c.judgePost(s, e)
		} else if ends && e.Key == s.last.GetKey() {
			s.lastEnd = e.Kind
		}
	}
	for _, s := range c.schedules {
		wasAwaited := s.every < time.Minute // a run does not wait for a schedule that is due only once a minute
		if wasAwaited && !s.wentOn {
			c.say("Y4", "the schedule %s posted nothing for a time after the heal; its last item is %q", s.name, s.last.GetKey())
		}
	}
	return c.met, c.found
}

// schedulesOf lists the schedules that were added. It assumes that none is removed or gets other times.
func schedulesOf(a *Order) (all []*modelSchedule) {
	byName := map[string]*modelSchedule{}
	for i := range a.Records {
		r := &a.Records[i]
		add := r.Command.GetTriggerAdd()
		if add.GetSchedule() == nil || !r.OK() {
			continue
		}
		s := byName[add.Name]
		if s == nil {
			s = &modelSchedule{name: add.Name, prefix: add.Post, postedAt: map[time.Time]uint64{},
				every: cmp.Or(time.Duration(add.Schedule.EveryMs)*time.Millisecond, time.Minute)}
			byName[add.Name] = s
			all = append(all, s)
		}
		if paused := len(s.switches)%2 == 1; add.Schedule.Paused != nil && *add.Schedule.Paused != paused {
			s.switches = append(s.switches, r.Result.Rev)
		}
	}
	return all
}

// switchesBefore counts the pauses and resumptions before a rev. An odd count means that the schedule was paused.
func (s *modelSchedule) switchesBefore(rev uint64) int {
	n, _ := slices.BinarySearch(s.switches, rev)
	return n
}

func (c *scheduleCheck) say(checker, format string, args ...any) {
	c.found = append(c.found, violation(checker, format, args...))
}

func (c *scheduleCheck) judgePost(s *modelSchedule, e *boardpb.Event) {
	suffix := strings.TrimPrefix(e.Key, s.prefix)
	due, err := time.Parse(dueInKey, suffix[:min(len(suffix), len(dueInKey))])
	switch {
	case err != nil || due.UnixMilli()%s.every.Milliseconds() != 0:
		c.say("Y2", "%s names no time at which the schedule %s is due", e.Key, s.name)
	case s.postedAt[due] != 0:
		c.say("Y1", "%s was posted at rev %d, and its due time had an item at rev %d already", e.Key, e.Rev, s.postedAt[due])
	case s.switchesBefore(e.Rev)%2 == 1:
		c.say("Y3", "%s was posted at rev %d, while its schedule was paused", e.Key, e.Rev)
	case s.last != nil && s.lastEnd == boardpb.Kind_KIND_UNSPECIFIED:
		c.say("Y3", "%s was posted at rev %d, before %s had ended", e.Key, e.Rev, s.last.Key)
	case !c.clocksMoved && e.WallMs < due.UnixMilli():
		c.say("Y3", "%s was posted %d ms before its time", e.Key, due.UnixMilli()-e.WallMs)
	case c.inputs[e.Key] != "":
		c.judgeInput(s, e, due)
	}
	if s.lastEnd == boardpb.Kind_KIND_PARK {
		c.met[terms.ScheduledAfterParked]++
	}
	inRun := due.Sub(c.run.Began)
	s.wentOn = s.wentOn || c.run.Healed <= inRun && inRun <= c.run.Ended
	s.postedAt[due] = e.Rev
	s.last = e
	s.lastDue = due
	s.lastEnd = boardpb.Kind_KIND_UNSPECIFIED
}

// judgeInput checks Y2: an item's input names its schedule and due time, and counts the times missed since the last item.
// The count is not checked after a pause, which drops due times, or in a run whose clocks jumped.
func (c *scheduleCheck) judgeInput(s *modelSchedule, e *boardpb.Event, due time.Time) {
	var input terms.ScheduledInput
	err := json.Unmarshal([]byte(c.inputs[e.Key]), &input)
	switch between := int64(due.Sub(s.lastDue)/s.every) - 1; {
	case err != nil || input.Trigger != s.name || !input.Due.Equal(due):
		c.say("Y2", "%s of the schedule %s has the input %s", e.Key, s.name, c.inputs[e.Key])
	case s.switchesBefore(e.Rev) > s.switchesBefore(s.last.GetRev()):
		c.met[terms.ScheduledAfterPause]++
	case s.last != nil && !c.clocksMoved && input.Missed != between:
		c.say("Y2", "%s stands for %d missed times, and %d lie between it and %s", e.Key, input.Missed, between, s.last.Key)
	case input.Missed > 0:
		c.met[terms.MergedDueTimes]++
	}
}
