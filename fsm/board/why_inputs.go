package board

import (
	"fmt"
	"slices"
	"strings"

	"raftboard/fsm/lineage"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
)

// These rows of `raftboard why` concern the sources of an item: those that it needs, comes after, or was triggered by. An
// item is outdated if it has used a result that has since been sent back or invalidated.

// whyInputs says what the input of an item lacked, and why retention keeps the item.
func whyInputs(b *state.Board, l *boardpb.Lease) []WhyRow {
	rows := whyOutdated(b, l)
	for _, gap := range marktext.Missing(lineage.Gaps(l)) {
		rows = append(rows, WhyRow{What: whatOfGaps(l), About: gap})
	}
	mayLackInput := lineage.Gaps(l).GetGone()+lineage.Gaps(l).GetPerhapsGone() > 0 || marktext.LacksInput(l)
	if mayLackInput && setsKeepMs(b.Head().GetSettings()) {
		rows = append(rows, WhyRow{What: "expiry", About: "an input that is gone may have expired by keep_ms", Wording: hint.New("{schema}")})
	}
	rows = append(rows, whyDoubtfulInput(b, l)...)
	if entry := l.Lineage.GetSparedFor(); entry != "" {
		rows = append(rows, WhyRow{What: "kept", About: "retention keeps its files for an item that comes after " + entry})
	}
	return rows
}

// whyResultIsGone is the row of a done item whose result the board has removed.
func whyResultIsGone(b *state.Board, l *boardpb.Lease) []WhyRow {
	ref, _ := state.ParseRef(l.ResultRef)
	hadResult := l.State == done && l.ResultRef != ""
	if !hadResult || !b.Scope().Reaches(ref.Key) || hasVersion(b, l.ResultRef) {
		return nil
	}
	about := "the board no longer has " + l.ResultRef
	if space := b.Schema().Find(ref.Key); space != nil && space.GetKeepMs() > 0 {
		about += ", which has expired by keep_ms or was deleted"
	}
	return []WhyRow{{What: "result", About: about}}
}

// whatOfGaps heads the rows about what an item's input lacks.
func whatOfGaps(l *boardpb.Lease) string {
	if l.State == done {
		return marktext.WordIncomplete
	}
	return "input"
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
	row := WhyRow{What: whatOfGaps(l), About: marktext.Doubtful(name)}
	b.ItemsOf(l, source, "", func(used *boardpb.Lease) bool {
		found := b.Scope().Reaches(used.Key) && lineage.HasDoubtfulResult(used)
		if found {
			row.Wording = hint.New("{why $key}", strings.Clone(used.Key))
		}
		return !found
	})
	return []WhyRow{row}
}

// whyOutdated says that an item's result or saved work no longer stands, and how to redo it. It goes only by the stored marks,
// because an item that somebody has accepted is good, whatever it was made from.
func whyOutdated(b *state.Board, l *boardpb.Lease) []WhyRow {
	// The cause of an unfinished job's mark is in the record of its waits.
	if by := b.JobWait(l.Key, "").GetOutdatedBy(); by != "" && l.Lineage.GetHeldUpBy() == l.Key {
		l = state.CloneLease(l)
		lineage.Change(l, func(v *boardpb.Lineage) { v.Gaps.OutdatedBy = by })
	}
	l = WithinScope(b, l)
	row := WhyRow{What: marktext.Standing(l), About: marktext.Cause(l)}
	switch standing, source := lineage.StandingOf(l), lineage.Gaps(l).GetOutdatedBy(); {
	case row.What == "" && (source == "" || l.Cancelled):
		return nil
	case row.What == "": // the attempt that has the outdated input has not completed the item
		row.What, row.About = marktext.WordOutdated, marktext.Outdated(source)
	case standing == lineage.Moot:
	case NeedsNewInput(b, l):
		row.About += "; give it a new input before you redo it"
		row.Wording = hint.New("{edit-value $key}", l.Key)
	case outdatedJobOf(b, l) != nil && b.Scope().Reaches(l.Lineage.OutdatedJob):
		row.About += "; it follows when you mend that job"
		row.Wording = hint.New("{why $key}", l.Lineage.OutdatedJob)
	case lineage.MayBeOrigin(b.Lease(l.Lineage.OutdatedJob), l) && b.Scope().Reaches(l.Lineage.OutdatedJob):
		row.About += "; accept it as it is, or bring back that job, which is cancelled"
		row.Wording = hint.New("{retry-cancelled $key}", l.Lineage.OutdatedJob)
	case l.Lineage.OutdatedJob != "":
		row.About += "; that job is gone or beyond this token, so you can only use the result as it is"
		row.Wording = hint.New("{accept $key}", l.Key)
	case l.Lineage.GetBeganEarly():
		row.About += "; accept it as it is, or redo it; next time, name that job in its after, or let it accept gaps"
		row.Wording = hint.New("{retry-outdated $key}", l.Key)
	case standing == lineage.Invalidated, handsOnOutdatedResults(b):
		row.Wording = hint.New("{retry-done $key}", l.Key)
	case b.JobWait(l.Key, "").GetLost():
		row.About += "; accept it as it is, or run it and all its children again"
		row.Wording = hint.New("{retry-done $key}", l.Key)
	default:
		row.About += "; accept it as it is, or redo it"
		row.Wording = hint.New("{retry-outdated $key}", l.Key)
	}
	return []WhyRow{row}
}

// whyForgotten names the steps that a job dropped when it last went back to an earlier wait or step.
func whyForgotten(b *state.Board, l *boardpb.Lease) []WhyRow {
	job := b.JobWait(l.Key, "")
	if len(job.GetForgotten()) == 0 || l.State == done {
		return nil
	}
	var names []string
	for _, name := range job.Forgotten {
		names = append(names, fmt.Sprintf("%+q", name))
	}
	return []WhyRow{{What: marktext.WhyForgot, About: "its job has gone back, and forgot these steps: " + SomeOf(names, job.ForgottenCount)}}
}

// whyLacksInput is the row of an item that the board has parked without a run. The board has written the reason, so it needs no quotes.
func whyLacksInput(l *boardpb.Lease) WhyRow {
	return WhyRow{What: "parked", Since: l.EndedWallMs, About: l.Reason + "; redo an invalidated input by a retry of this item as outdated, or let it run without",
		Wording: hint.New("{accept $key}", l.Key)}
}
