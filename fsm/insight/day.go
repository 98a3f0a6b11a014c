package insight

import (
	"cmp"
	"slices"

	"raftboard/fsm/dayhistory"
	boardpb "raftboard/fsm/pb"
)

// readDay computes the points, newest first, from the counts per minute that the board keeps for the last day. Those counts
// come in series, each for a pattern of keys. readDay yields no points if a series mixes the selected items with others,
// because the caller may have no right to count the others.
func (a *Activity) readDay(items selection, d *depth) {
	var rows []dayhistory.Row
	since := dayhistory.MinuteOf(a.NowMs) // the first minute that a selected series covers
	mixed := false
	// within says that a series counts only selected items. Any other series is mixed, but that matters only if its newest row
	// lies in the window.
	items.b.DayHistory(items.pattern, func(series *boardpb.DaySeries, earlier []byte, within bool) {
		if within {
			rows = slices.AppendSeq(rows, dayhistory.Rows(earlier, series.Newest))
			since = min(since, dayhistory.MinuteOf(series.SinceWallMs))
		}
		mixed = mixed || !within && series.Newest[dayhistory.Minute]*dayhistory.MinuteMs > a.FromMs
	})
	if mixed || len(rows) == 0 {
		return
	}
	asked := dayhistory.MinuteOf(a.FromMs + 1)
	// The window begins no earlier than the series do, and at most a day ago.
	first := max(asked, since, dayhistory.MinuteOf(a.NowMs)-dayhistory.Minutes)
	a.FromMs = (first - 1) * dayhistory.MinuteMs // a minute's number stands for its end
	a.Truncated = first > asked
	a.Points = []Point{d.point(a.NowMs)}
	slices.SortFunc(rows, func(a, b dayhistory.Row) int { return cmp.Compare(b[dayhistory.Minute], a[dayhistory.Minute]) })
	// d begins with the present numbers of waiting and held items. Going back in time, each row's change is taken off them.
	for _, row := range rows {
		if endMs := row[dayhistory.Minute] * dayhistory.MinuteMs; endMs > a.FromMs {
			a.stepAt(endMs, d).add(row)
			d.waiting, d.held = d.waiting-row[dayhistory.Waiting], d.held-row[dayhistory.Held]
		}
	}
	a.stepAt(a.FromMs+1, d) // this adds the remaining points, back to the start of the window
}
