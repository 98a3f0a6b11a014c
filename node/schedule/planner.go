package schedule

import (
	"maps"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/testing/planted"
)

// Each schedule has a mark (Progress.MarkMs): the time up to which its due times have been handled. The leader proposes an item
// when a due time lies between the mark and now. A wrong clock can put the mark into the future, and the leader then proposes to
// rewind it.

const (
	// skewMs is how far a mark may lie ahead before it is rewound. Ordinary differences between clocks are waited out.
	skewMs = 60_000
	// fullRetryMs is how long a schedule waits after its item did not fit, since each try costs a log entry.
	fullRetryMs = 10_000
)

// A Planner makes the schedules' commands for one leadership. Its fields are only a cache. The zero value is ready for use.
type Planner struct {
	plans map[name]*plan
	round uint64

	// Nothing is due while the state stays at this index and the clock between these times.
	applied               uint64
	quietFrom, quietUntil int64
}

type name struct{ board, trigger string }

type plan struct {
	trigger *boardpb.Trigger
	times   times  // the due times; nil if this node cannot parse the schedule
	nextMs  int64  // the first due time after the mark
	triedMs int64  // when an item was last proposed
	round   uint64 // the last call of Due that saw the schedule

	repeats bool // only under a planted bug
}

// Due returns a command for each schedule that has an item to post or a mark to rewind.
func (p *Planner) Due(v *state.View, nowMs int64) (commands []*boardpb.Command) {
	if v.Applied() == p.applied && p.quietFrom <= nowMs && nowMs < p.quietUntil {
		return nil
	}
	p.applied = v.Applied()
	p.quietFrom, p.quietUntil = nowMs, never
	p.round++
	v.Schedules(func(boardName string, t *boardpb.Trigger) {
		due, wakeMs := p.planFor(boardName, t).due(v, boardName, nowMs)
		p.quietUntil = min(p.quietUntil, wakeMs)
		if due != nil {
			due.Name, due.ChangedRev, due.MarkMs = t.Name, t.Progress.ChangedRev, t.Progress.MarkMs
			commands = append(commands, &boardpb.Command{Board: boardName, Incarnation: v.Board(boardName).Incarnation(),
				Actor: board.SystemActor(), Op: &boardpb.Command_ScheduleDue{ScheduleDue: due}})
		}
	})
	maps.DeleteFunc(p.plans, func(_ name, one *plan) bool { return one.round != p.round })
	return commands
}

func (p *Planner) planFor(boardName string, t *boardpb.Trigger) *plan {
	if p.plans == nil {
		p.plans = map[name]*plan{}
	}
	one := p.plans[name{boardName, t.Name}]
	if one == nil {
		one = &plan{repeats: planted.Bug("M71") && t.Posted > 0}
		p.plans[name{boardName, t.Name}] = one
	}
	one.round = p.round
	// A stored trigger is never changed in place, so another pointer is the only sign that the cached times may be wrong.
	if one.trigger != t {
		one.trigger = t
		one.nextMs = never
		one.times, _ = parse(t.Schedule)
		if one.times != nil {
			one.nextMs = one.times.next(t.Progress.MarkMs)
		}
	}
	return one
}

// due returns what to propose now, if anything, and when to look again even if the state has not changed.
func (p *plan) due(v *state.View, boardName string, nowMs int64) (due *boardpb.ScheduleDue, wakeMs int64) {
	progress := p.trigger.Progress
	switch {
	case isAhead(progress, nowMs):
		return &boardpb.ScheduleDue{Rewind: true}, nowMs
	case nowMs < p.nextMs:
		return nil, p.nextMs
	// The last item has not ended. Only a change of the state can end it, so no time to wake is needed.
	case progress.WaitsFor(v.Board(boardName).Lease(progress.LastItem)):
		return nil, never
	case progress.NoRoom && p.triedMs <= nowMs && nowMs < p.triedMs+fullRetryMs:
		return nil, p.triedMs + fullRetryMs
	case p.repeats: // the bug: a new leader does not know that the newest time was posted
		p.repeats = false
		return &boardpb.ScheduleDue{DueMs: progress.MarkMs, UtcOffsetS: p.times.offsetSeconds(progress.MarkMs)}, nowMs
	}
	from := handledThrough(progress, nowMs)
	count, newest := p.times.between(from, nowMs)
	if count == 0 {
		return nil, p.times.next(from)
	}
	p.triedMs = nowMs
	return &boardpb.ScheduleDue{DueMs: newest, Missed: count - 1, UtcOffsetS: p.times.offsetSeconds(newest)}, nowMs
}

func isAhead(p *boardpb.ScheduleProgress, nowMs int64) bool { return p.MarkMs > nowMs+skewMs }

// handledThrough is the time after which due times still need an item. It differs from the mark only after a wrong clock.
// p.Posted lists the spans of due times that were posted before the mark was rewound. They must not be posted again. So once the
// clock reaches such a span again, all times up to its end count as handled.
func handledThrough(p *boardpb.ScheduleProgress, nowMs int64) int64 {
	through := p.MarkMs
	if isAhead(p, nowMs) {
		through = nowMs
	}
	for _, span := range p.Posted {
		if span.FirstMs <= nowMs {
			through = max(through, span.LastMs)
		}
	}
	return through
}
