package attemptreads

import (
	"cmp"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const runsDefault, runsMax = 50, 1000

// Run is the items whose keys begin with the same two segments and have at least one more, such as claims/monday/**.
type Run struct {
	Counts *boardpb.NamespaceCounts // its pattern matches exactly these items
	Sums   []*boardpb.Count

	BeganWallMs, EndedWallMs int64  // 0: not yet, or not known
	Removed                  uint64 // a lower bound for how many of its items the board has removed
}

// RunsOf returns a page of runs in the order of their keys. It looks at each key that the page spans.
func RunsOf(b *state.Board, pattern, after string, limit uint32) (runs []Run, next string, r *boardpb.Result) {
	items, r := board.ItemPattern(b, cmp.Or(pattern, "**"))
	if r != nil && pattern != "" { // only a pattern that the caller gave can be refused
		return nil, "", r
	}
	rest := "**" // the pattern's part behind the first two segments, which applies within each run
	if segments := strings.SplitN(pattern, "/", 3); len(segments) == 3 {
		rest = segments[2]
	}
	for name := runAfter(b, items, after); name != ""; name = runAfter(b, items, after) {
		if len(runs) == cmp.Or(int(min(limit, runsMax)), runsDefault) {
			return runs, after, nil
		}
		run, why := state.ParsePattern(name + "/" + rest)
		if why != "" {
			return nil, "", &boardpb.Result{Code: boardpb.Code_CODE_BAD_REQUEST, Field: "pattern",
				Message: "pattern: for the run " + name + " it takes " + why + "; give a shorter one"}
		}
		counts := b.CountStatuses(run.Prefix(), run.Match)
		counts.Pattern = run.String()
		removedAtLeast, removedAtMost, _ := b.Removed(run)
		began, ended := timesOf(b, run, removedAtMost == 0)
		runs = append(runs, Run{counts, SumsOf(b, counts.Pattern), began, ended, removedAtLeast})
		after = name
	}
	return runs, "", nil
}

// timesOf returns when a run began and ended, or 0. It asks both the items and the board's history of the last day,
// because retention removes items, and not every run has a series in that history. hasAllItems says that no item of the run was removed.
func timesOf(b *state.Board, run state.Pattern, hasAllItems bool) (began, ended int64) {
	b.DayHistory(run, func(series *boardpb.DaySeries, _ []byte, within bool) {
		if within { // the series has counted only items of this run
			began, ended = series.BeganWallMs, series.EndedWallMs
		}
	})
	hasSeries := began > 0
	canKnowStart := hasSeries || hasAllItems // without a series, a removed item may have been the first
	pending := false
	b.ItemsUnder(run, nil, func(l *boardpb.Lease) bool {
		isEarliestGrant := l.AcquiredWallMs > 0 && (began == 0 || l.AcquiredWallMs < began)
		if canKnowStart && isEarliestGrant {
			began = l.AcquiredWallMs
		}
		ended = max(ended, l.EndedWallMs)
		pending = pending || l.Pending()
		// One pending item shows that the run has not ended. If the series has also given the start, the walk can stop.
		return !pending || !hasSeries
	})
	if pending {
		return began, 0
	}
	return began, ended
}

// runAfter returns the name (the first two segments) of the run that follows the run called name. The name "" asks for the first run,
// and the result "" means that none follows.
func runAfter(b *state.Board, items state.Pattern, name string) string {
	if name != "" {
		name += "/\xff"
	}
	key := b.FirstItem(items.Prefix(), name, func(key string) bool { return strings.Count(key, "/") >= 2 && items.Match(key) })
	if key == "" {
		return ""
	}
	return strings.Join(strings.SplitN(key, "/", 3)[:2], "/")
}
