package marktext

import (
	"strings"

	"raftboard/fsm/lineage"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

// The words for a result that no longer stands, and for one that was made without some of its input.
const (
	WordOutdated    = "outdated"
	WordInvalidated = "invalidated"
	WordIncomplete  = "incomplete"
)

// ResultErased says why a done item has no result.
const ResultErased = "its result was erased"

// WhyForgot heads the row of `raftboard why` that names the steps which a job has forgotten.
const WhyForgot = "forgot"

// Standing is the word for an item whose result or saved work no longer stands, and "" for any other. The item may be nil.
func Standing(l *boardpb.Lease) string {
	switch standing := lineage.StandingOf(l); {
	case standing == lineage.Invalidated:
		return WordInvalidated
	case standing == lineage.Moot, lineage.IsOutdated(l):
		return WordOutdated
	}
	return ""
}

// StatusWord is the status that a list shows for an item: its standing if it has one.
func StatusWord(l *boardpb.Lease) string {
	if word := Standing(l); word != "" {
		return word
	}
	return l.Status().Word()
}

// IsMoot tells whether a trigger or a job posted a done or cancelled item from something that has since been withdrawn.
func IsMoot(l *boardpb.Lease) bool {
	return lineage.StandingOf(l) == lineage.Moot || l.GetCancelled() && l.Lineage.GetWithdrawn() == boardpb.Lineage_WITHDRAWN_CAUSE
}

// LacksInput tells whether the board has parked an item without a run, because an input is gone or invalidated.
func LacksInput(l *boardpb.Lease) bool {
	return l.Status() == boardpb.ItemStatus_ITEM_STATUS_PARKED && l.Lineage.GetLacksInput()
}

// Cause says why an item has a standing, without a full stop.
func Cause(l *boardpb.Lease) string {
	source := "a result"
	if by := strings.TrimPrefix(lineage.OutdatedBy(l), "kv:"); by != "" && by != l.Key {
		source += " of " + by
	}
	switch standing := lineage.StandingOf(l); {
	case l.GetLineage().GetResultErased():
		return ResultErased
	case standing == lineage.Invalidated:
		return "its result was marked as wrong"
	case standing == lineage.Moot && lineage.IsForgotten(l):
		return "the job that posted it has gone back to an earlier step, or started afresh"
	case standing == lineage.Moot:
		return "a trigger posted it for a record that was sent back or invalidated"
	case l.GetLineage().GetWithdrawn() == boardpb.Lineage_WITHDRAWN_INPUT:
		return "its input was invalidated or erased, or cites a record that was"
	case l.GetLineage().GetOutdatedJob() != "":
		return "it descends from a job whose work is outdated"
	case l.GetLineage().GetBeganEarly():
		return "it began while a job was still posting its inputs"
	case standing == lineage.NoResult:
		return "its job has saved work that rests on " + source + " that no longer stands"
	}
	return "it was made from " + source + " that no longer stands"
}

// ForgottenAdvice is the template of the next step for a forgotten child, which can be neither retried nor accepted.
const ForgottenAdvice = "let a job post it again; if none will, change the items that wait for it: {edit-needs KEY}, or {edit-after KEY}"

// Remedy says what to do about an item that has a standing, is a forgotten child, or is parked for lack of input.
func Remedy(l *boardpb.Lease) *boardpb.Wording {
	if lineage.IsForgotten(l) && l.Cancelled {
		return hint.New(ForgottenAdvice)
	}
	if LacksInput(l) {
		return hint.New("restore its input and run {retry $key}, or let it run without: {accept $key}", l.Key)
	}
	if NeedsNewInput(l) {
		return RemedyByEdit(l)
	}
	switch lineage.StandingOf(l) {
	case lineage.Invalidated:
		return hint.New("to redo it: {retry-done $key}", l.Key)
	case lineage.Moot:
		return hint.New("use the item that is posted in its place; to read this result all the same: {result-outdated $key}", l.Key)
	}
	return hint.New("to redo it: {retry-outdated $key}; to use it as it is: {accept $key}", l.Key)
}

// NeedsNewInput tells whether the record of a done item shows that its input was invalidated or erased. A retry would not run it.
func NeedsNewInput(l *boardpb.Lease) bool {
	return l.GetState() == boardpb.LeaseState_LEASE_STATE_DONE && l.Lineage.GetWithdrawn() == boardpb.Lineage_WITHDRAWN_INPUT
}

// RemedyByEdit is Remedy for a done item that can run again only with a new input.
func RemedyByEdit(l *boardpb.Lease) *boardpb.Wording {
	if lineage.StandingOf(l) == lineage.Invalidated {
		return hint.New("to redo it, give it a new input with {edit-value $key}, and then run {retry-done $key}", l.Key)
	}
	return hint.New("to redo it, give it a new input with {edit-value $key}, and then run {retry-outdated $key}; to use it as it is: {accept $key}", l.Key)
}

// ResultRow is the row of an item in a list of results.
type ResultRow interface {
	DoneItem
	GetStatus() boardpb.ItemStatus
	GetGaps() *boardpb.InputGaps
	GetStanding() string
	GetReason() string
}

// IsIncomplete tells whether a done item ran without some of its input, or was made from a result that did.
func IsIncomplete(item DoneItem, gaps *boardpb.InputGaps) bool {
	passedOn := gaps.GetDoubtfulSource() + item.GetDoubtfulWait() + item.GetKeptWork()
	return len(Missing(gaps)) > 0 || passedOn != ""
}

// StandingWarning warns the reader who has asked for a result that no longer stands. It is nil for any other row.
func StandingWarning(row ResultRow) []string {
	if row.GetStatus() != boardpb.ItemStatus_ITEM_STATUS_DONE || row.GetStanding() == "" {
		return nil
	}
	return []string{"the result is " + row.GetStanding() + ": " + row.GetReason()}
}

// RowWarnings has one sentence, without a full stop, for each thing that the reader of a row must know about its result.
func RowWarnings(row ResultRow) []string {
	gaps := row.GetGaps()
	if row.GetStatus() != boardpb.ItemStatus_ITEM_STATUS_DONE {
		return InputWarnings(&boardpb.InputNotes{Gaps: gaps})
	}
	warnings := StandingWarning(row)
	if source := gaps.GetOutdatedBy(); source != "" { // a board below level 7 hands such a result on
		warnings = append(warnings, Outdated(source))
	}
	for _, gap := range Missing(gaps) {
		warnings = append(warnings, "the result is incomplete: "+gap)
	}
	if source := gaps.GetDoubtfulSource(); source != "" {
		warnings = append(warnings, "the result is incomplete: "+Doubtful(source))
	}
	return append(warnings, ResultWarnings(row)...)
}
