package board

import (
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/errors/hint"
	"raftboard/internal/format/marktext"
	"raftboard/internal/fsm/attempts"
	"raftboard/internal/fsm/lineage"
)

// These rows of `raftboard why` concern the sources of an item: those that it needs, comes after, or was triggered by. An
// item is outdated if it has used a result that a retry has since sent back.

// whyInputs says what the input of an item lacked, and why retention keeps the item.
func whyInputs(b *state.Board, l *boardpb.Lease) []WhyRow {
	rows := whyOutdated(b, l)
	for _, gap := range marktext.Missing(lineage.Gaps(l)) {
		rows = append(rows, WhyRow{What: "input", About: gap})
	}
	rows = append(rows, whyDoubtfulInput(b, l)...)
	if entry := l.Lineage.GetSparedFor(); entry != "" {
		rows = append(rows, WhyRow{What: "kept", About: "retention keeps its files for an item that comes after " + entry})
	}
	return rows
}

// whyDoubtfulInput names the source from which the item got a result that carried a warning. A source may be a pattern, so the
// hint points to the first of its items whose result still carries a warning.
func whyDoubtfulInput(b *state.Board, l *boardpb.Lease) []WhyRow {
	name := lineage.Gaps(l).GetDoubtfulSource()
	if name == "" {
		return nil
	}
	source := lineage.Source{Link: lineage.After, Name: name}
	switch {
	case lineage.CauseIsDoubtful(l):
		source.Link = lineage.Trigger
	case slices.Contains(l.Needs, name):
		source.Link = lineage.Needs
	}
	row := WhyRow{What: "input", About: marktext.Doubtful(name)}
	b.ItemsOf(l, source, "", func(used *boardpb.Lease) bool {
		found := b.Scope().Reaches(used.Key) && lineage.HasDoubtfulResult(used)
		if found {
			row.Wording = hint.New("{why $key}", strings.Clone(used.Key))
		}
		return !found
	})
	return []WhyRow{row}
}

// whyOutdated names the first few sources whose results the item has used, and which have since been sent back or become
// outdated.
func whyOutdated(b *state.Board, l *boardpb.Lease) (rows []WhyRow) {
	hasBegun := b.AtLevel(state.Level4) && (l.State == done || l.State == held)
	named := map[string]bool{} // the keys that have a row
	// marked is the source that the board has recorded as making this item outdated, or "".
	marked := lineage.Gaps(l).GetOutdatedBy()
	// add makes a row for the item used if its result was sent back, or is outdated itself. It tells whether more rows fit.
	add := func(used *boardpb.Lease, sentBack bool) bool {
		isOutdatedItself := marked != "" && used.State == done && lineage.OutdatedBy(used) != ""
		mayAdd := len(rows) < whyWaiting && !named[used.Key] && b.Scope().Reaches(used.Key)
		if mayAdd && (sentBack || isOutdatedItself) {
			key := strings.Clone(used.Key)
			row := WhyRow{What: "outdated", About: "it rests on the result of " + key + ", which is outdated", Wording: hint.New("{why $key}", key)}
			if sentBack {
				row.About = "it rests on a result of " + key + " that was sent back"
				row.Wording = hint.New("{retry-dependents $key}", key)
			}
			named[key] = true
			rows = append(rows, row)
		}
		return len(rows) < whyWaiting
	}
	for source := range lineage.Sources(l) {
		// If the item has begun, check each item that it needs or comes after. Otherwise, and for the item that triggered it,
		// only the recorded source counts.
		if source.Link != lineage.Trigger && hasBegun {
			b.ItemsOf(l, source, "", func(used *boardpb.Lease) bool {
				const aboutToBeRetried = false
				sentBack := used.Generation > 0 && attempts.Outdates(used, l, aboutToBeRetried, source.Link == lineage.After)
				return add(used, sentBack)
			})
		} else if cause := b.Lease(source.Name); cause != nil && source.Name == marked && !l.Cancelled {
			sentBack := cause.State != done || !source.Includes(l, cause)
			add(cause, sentBack)
		}
	}
	if len(rows) == 0 && marked != "" { // the recorded source has been removed from the board, or the reader may not see it
		rows = append(rows, WhyRow{What: "outdated", About: marktext.Outdated(marked)})
	}
	return rows
}
