package insight

import (
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

const runsDefault, runsMax = 50, 1000

// Run is the items of a pattern that have more than two segments, and agree in the first two.
type Run struct {
	Counts *boardpb.NamespaceCounts // its pattern matches exactly these items
	Sums   []*boardpb.Count
}

// RunsOf returns a page of runs in the order of their keys. It looks once at each key that the page spans.
func RunsOf(b *state.Board, pattern, after string, limit uint32) (runs []Run, next string, r *boardpb.Result) {
	items, r := selectItems(b, pattern)
	if r != nil {
		return nil, "", r
	}
	rest := "**"
	if segments := strings.SplitN(pattern, "/", 3); len(segments) == 3 {
		rest = segments[2]
	}
	for name := items.runAfter(after); name != ""; name = items.runAfter(after) {
		if len(runs) == bounded(limit, runsDefault, runsMax) {
			return runs, after, nil
		}
		run, why := state.ParsePattern(name + "/" + rest)
		if why != "" {
			return nil, "", badField("pattern", "for the run "+name+" it takes "+why+"; give a shorter one")
		}
		counts := b.CountStatuses(run.Prefix(), run.Match)
		counts.Pattern = run.String()
		runs, after = append(runs, Run{counts, SumsOf(b, counts.Pattern)}), name
	}
	return runs, "", nil
}

// runAfter gives the two segments of the run that follows another. "" stands before the first and after the last.
func (s selection) runAfter(name string) string {
	if name != "" {
		name += "/\xff"
	}
	key := s.b.FirstItem(s.prefix, name, func(key string) bool { return strings.Count(key, "/") >= 2 && s.pattern.Match(key) })
	if key == "" {
		return ""
	}
	return strings.Join(strings.SplitN(key, "/", 3)[:2], "/")
}
