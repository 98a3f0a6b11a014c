package insight

import (
	"cmp"
	"strings"

	"raftboard/fsm/board"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const runsDefault, runsMax = 50, 1000

// Run is the items whose keys begin with the same two segments and have at least one more, such as claims/monday/**. A flat run is
// the items whose shorter keys differ only in the last segment, such as claims/*.
type Run struct {
	Counts *boardpb.NamespaceCounts // its pattern matches exactly these items
	Sums   []*boardpb.Count

	BeganWallMs, EndedWallMs int64  // 0: not yet, or not known
	Removed, PerhapsRemoved  uint64 // the board has removed at least so many of its items, and up to so many more
}

// RunsOf returns a page of runs in the order of their keys. If the flat ones are asked for, they come first. It looks at each key
// that the page spans.
func RunsOf(b *state.Board, pattern, after string, limit uint32, withFlat bool) (runs []Run, next string, r *boardpb.Result) {
	items, r := itemsOrAll(b, pattern)
	if r != nil {
		return nil, "", r
	}
	for name := runAfter(b, items, after, withFlat); name != ""; name = runAfter(b, items, after, withFlat) {
		if len(runs) == cmp.Or(int(min(limit, runsMax)), runsDefault) {
			return runs, after, nil
		}
		run, why := state.ParsePattern(partOfRun(name, pattern))
		if why != "" {
			return nil, "", badField("pattern", "for the run "+name+" it takes "+why+"; give a shorter one")
		}
		counts := b.CountStatuses(run.Prefix(), run.Match)
		counts.Pattern = run.String()
		removedAtLeast, removedAtMost, _ := b.Removed(run)
		began, ended := timesOf(b, run, removedAtMost == 0)
		runs = append(runs, Run{counts, SumsOf(b, counts.Pattern), began, ended, removedAtLeast, removedAtMost - removedAtLeast})
		after = name
	}
	return runs, "", nil
}

// itemsOrAll parses a pattern of items. "" means all, and is accepted even on a board that has no queue.
func itemsOrAll(b *state.Board, pattern string) (state.Pattern, *boardpb.Result) {
	items, r := board.ItemPattern(b, cmp.Or(pattern, "**"))
	if pattern == "" {
		return items, nil
	}
	return items, r
}

// partOfRun returns the pattern for those items of a run that the caller's pattern matches.
func partOfRun(name, pattern string) string {
	segments := strings.SplitN(pattern, "/", 3)
	if folder, isFlat := strings.CutSuffix(name, "*"); isFlat {
		if last := strings.Count(folder, "/"); last < len(segments) && segments[last] != "**" {
			return folder + cmp.Or(segments[last], "*")
		}
		return name
	}
	if len(segments) == 3 {
		return name + "/" + segments[2]
	}
	return name + "/**"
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

// runAfter returns the name of the run that follows the run called name. The name of a run is its first two segments, and that of a
// flat one is its pattern. The name "" asks for the first run, and the result "" means that none follows.
func runAfter(b *state.Board, items state.Pattern, name string, withFlat bool) string {
	if isAmongFlat := name == "" || strings.HasSuffix(name, "*"); withFlat && isAmongFlat {
		if flat := flatRunAfter(b, items, name); flat != "" {
			return flat
		}
		name = "" // the nested runs follow, from their start
	}
	return nestedRunAfter(b, items, name)
}

func flatRunAfter(b *state.Board, items state.Pattern, name string) string {
	firstWith := func(slashes int, from string) string {
		return b.FirstItem(items.Prefix(), from, func(key string) bool { return strings.Count(key, "/") == slashes && items.Match(key) })
	}
	if name == "" && firstWith(0, "") != "" {
		return "*"
	}
	from := ""
	if folder := strings.TrimSuffix(name, "*"); folder != "" {
		from = folder + "\xff"
	}
	if first, _, found := strings.Cut(firstWith(1, from), "/"); found {
		return first + "/*"
	}
	return ""
}

func nestedRunAfter(b *state.Board, items state.Pattern, name string) string {
	if name != "" {
		name += "/\xff"
	}
	key := b.FirstItem(items.Prefix(), name, func(key string) bool { return strings.Count(key, "/") >= 2 && items.Match(key) })
	if key == "" {
		return ""
	}
	return strings.Join(strings.SplitN(key, "/", 3)[:2], "/")
}
