package insight

import (
	"slices"

	"raftboard/fsm/dayhistory"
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

// ActivityOf cuts a window of time into steps, and returns a point for each. The steps end at multiples of their length, so a
// plot keeps its shape between two reads. If the board's events do not cover the window and a step is a whole number of
// minutes, ActivityOf also tries the counts per minute that the board keeps for the last day. It uses the source that reaches
// further back.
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
	stepMs := (w.NowMs - w.FromMs + steps - 1) / steps // rounded up
	out := readActivity(b, items, w, stepMs)
	slices.Reverse(out.Points)
	out.setSpans()
	return out, nil
}

// readActivity reads the points, newest first, from the source that reaches further back: the events or the counts per minute.
func readActivity(b *state.Board, items selection, w Window, stepMs int64) Activity {
	present := countItems(b, items.pattern)
	fromEvents := Activity{Window: w, StepMs: stepMs}
	fromEvents.readEvents(items, newDepth(b, present))
	if !fromEvents.Truncated || stepMs%dayhistory.MinuteMs != 0 {
		return fromEvents
	}
	fromDay := Activity{Window: w, StepMs: stepMs}
	fromDay.readDay(items, newDepth(b, present))
	if fromDay.Points != nil && fromDay.FromMs < fromEvents.FromMs {
		return fromDay
	}
	return fromEvents
}

// setSpans makes each point begin where the one before it ends. The points must be oldest first.
func (a *Activity) setSpans() {
	start := a.FromMs
	for i := range a.Points {
		p := &a.Points[i]
		p.SpanMs = p.WallMs - start
		start = p.WallMs
	}
}

// readEvents computes the points from the board's events, newest first. It winds d, the number of waiting and held items, back
// as it goes.
func (a *Activity) readEvents(items selection, d *depth) {
	a.Points = []Point{d.point(a.NowMs)}
	a.walk(items.b, func(ev *boardpb.Event) bool {
		if items.pattern.Match(ev.Key) {
			var row dayhistory.Row
			row[dayhistory.ColumnOf(ev.Kind)] = 1
			a.stepAt(ev.WallMs, d).add(row)
			d.undo(ev)
		}
		return true
	})
	a.stepAt(a.FromMs+1, d) // appends the empty points between the oldest event and the start of the window
}

// stepAt returns the point whose step contains wallMs, and appends older points until there is one. If a clock was set back,
// wallMs may be later than the oldest step so far. The event then counts in that step.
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

func (p *Point) add(row dayhistory.Row) {
	p.Posted += uint64(row[dayhistory.Posted])
	p.Done += uint64(row[dayhistory.Done])
	p.Failed += uint64(row[dayhistory.Failed])
	p.Parked += uint64(row[dayhistory.Parked])
	p.Cancelled += uint64(row[dayhistory.Cancelled])
}
