package schedule

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/fsm/triggerinfo"
)

const timesShown = 3

// Status says when a schedule is due next, and why its item is late, if it is.
type Status struct {
	Next          []string
	HeldUp        string
	HeldUpSinceMs int64
}

// StatusOf is empty for another kind of trigger, and for a schedule that does not run.
func StatusOf(b *state.Board, t *boardpb.Trigger, nowMs int64) (s Status) {
	p := t.Progress
	if p == nil || p.PausedBy != "" || b.Closed() {
		return s
	}
	due, refusal := parse(t.Schedule)
	if refusal != nil {
		return Status{HeldUp: triggerinfo.HeldUpUnreadable, HeldUpSinceMs: p.MarkMs}
	}
	from := handledThrough(p, nowMs)
	switch oldest := due.next(from); {
	// Nothing is due yet, so nothing is held up.
	case oldest > nowMs:
	case p.WaitsFor(b.Lease(p.LastItem)):
		s.HeldUp, s.HeldUpSinceMs = triggerinfo.HeldUpByLastItem, oldest
	case p.NoRoom:
		s.HeldUp, s.HeldUpSinceMs = triggerinfo.HeldUpByFullBoard, oldest
	}
	for at := due.next(max(from, nowMs)); at != never && len(s.Next) < timesShown; at = due.next(at) {
		// A time that was already posted under a wrong clock will not be posted again, so its whole span is skipped.
		if i := slices.IndexFunc(p.Posted, func(span *boardpb.DueSpan) bool { return span.FirstMs <= at && at <= span.LastMs }); i >= 0 {
			at = p.Posted[i].LastMs
		} else {
			s.Next = append(s.Next, triggerinfo.DueText(at, due.offsetSeconds(at)))
		}
	}
	return s
}
