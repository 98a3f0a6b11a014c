package insight

import (
	"slices"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const pointsDefault, pointsMax = 120, 1000

// Activity is a time series of what happened to the items of a pattern.
type Activity struct {
	Window
	StepMs int64
	Points []Point // oldest first
}

// Point counts the events of the SpanMs that end at WallMs.
type Point struct {
	WallMs, SpanMs                          int64
	Posted, Done, Failed, Parked, Cancelled uint64
	Waiting, Held                           uint64 // items at WallMs
}

// ActivityOf cuts a window into steps. They end at multiples of their length, so a plot keeps its shape between two reads.
func ActivityOf(b *state.Board, pattern string, windowMs int64, points uint32, nowMs int64) (Activity, *boardpb.Result) {
	items, r := selectItems(b, pattern)
	if r != nil {
		return Activity{}, r
	}
	w, r := newWindow(b, windowMs, nowMs)
	if r != nil {
		return Activity{}, r
	}
	steps := int64(bounded(points, pointsDefault, pointsMax))
	out := Activity{Window: w, StepMs: (w.NowMs - w.FromMs + steps - 1) / steps}
	d := newDepth(b, countItems(b, items.pattern))
	out.Points = []Point{d.point(w.NowMs)}
	out.walk(b, func(ev *boardpb.Event) bool {
		if items.pattern.Match(ev.Key) {
			out.stepAt(ev.WallMs, d).count(ev.Kind)
			d.undo(ev)
		}
		return true
	})
	out.stepAt(out.FromMs+1, d)
	slices.Reverse(out.Points)
	start := out.FromMs
	for i := range out.Points {
		p := &out.Points[i]
		p.SpanMs, start = p.WallMs-start, p.WallMs
	}
	return out, nil
}

// stepAt adds older steps until one contains the time. If a clock was set back, an event counts in the step that is open.
func (a *Activity) stepAt(wallMs int64, d *depth) *Point {
	for {
		last := &a.Points[len(a.Points)-1]
		start := (last.WallMs - 1) / a.StepMs * a.StepMs
		if wallMs > start {
			return last
		}
		a.Points = append(a.Points, d.point(start))
	}
}

func (p *Point) count(kind boardpb.Kind) {
	switch kind {
	case boardpb.Kind_KIND_POST:
		p.Posted++
	case boardpb.Kind_KIND_COMPLETE:
		p.Done++
	case boardpb.Kind_KIND_FAIL, boardpb.Kind_KIND_LEASE_EXPIRED:
		p.Failed++
	case boardpb.Kind_KIND_PARK:
		p.Parked++
	case boardpb.Kind_KIND_CANCEL:
		p.Cancelled++
	}
}
