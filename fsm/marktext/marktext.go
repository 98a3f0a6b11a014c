package marktext

import (
	"fmt"
	"strings"

	boardpb "raftboard/fsm/pb"
)

// sourcesNamed is how many invalidated sources a sentence names.
const sourcesNamed = 2

// Sentence says what is wrong with a record, without a full stop. It is "" for nil.
func Sentence(m *boardpb.Mark) string {
	ref := strings.TrimPrefix(m.GetRef(), "kv:")
	switch {
	case m == nil:
		return ""
	case m.Invalidation.GetErased():
		return ref + " was erased"
	case m.Invalidation != nil:
		return ref + " was invalidated by " + m.Invalidation.Author
	case len(m.RestsOn) == 0 && m.Outdated:
		return ref + " is outdated: it was made from a result or record that no longer stands"
	case len(m.RestsOn) == 0:
		return ref + " has sources whose validity is not known"
	}
	var sources []string
	for _, source := range m.RestsOn[:min(len(m.RestsOn), sourcesNamed)] {
		sources = append(sources, strings.TrimPrefix(source, "kv:"))
	}
	text := ref + " rests on invalidated " + strings.Join(sources, ", ")
	if m.More || len(m.RestsOn) > sourcesNamed {
		text += " and perhaps others"
	}
	return text
}

// InputWarnings has one sentence, without a full stop, for each thing that a job must know about its inputs.
func InputWarnings(notes *boardpb.InputNotes) (warnings []string) {
	warnings = Missing(notes.GetGaps())
	if notes.GetGaps().GetOutdatedBy() != "" {
		warnings = append(warnings, Outdated(notes.Gaps.OutdatedBy))
	}
	if source := notes.GetGaps().GetDoubtfulSource(); source != "" {
		warnings = append(warnings, Doubtful(source))
	}
	if ref := notes.GetDeletedCause(); ref != "" {
		warnings = append(warnings, "the input is a copy of "+ref+", which has been deleted since")
	}
	if notes.GetForOwnPoster() {
		warnings = append(warnings, "a job has posted this item for its own worker's name, so the worker's result counts as the answer; "+
			"to ask a person of that name, post it with the option ask, and no worker takes it")
	}
	if last := notes.GetKeptWork(); last != "" {
		warnings = append(warnings, "the job keeps "+KeptWork(last)+"; if they depend on that wait, retry the item and forget its steps")
	}
	if wait := notes.GetDoubtfulWait(); wait != "" {
		warnings = append(warnings, fmt.Sprintf("the wait %q lacks a result, or has one that is incomplete or may be wrong; the results of its items say which, and why", wait))
	}
	for _, m := range notes.GetMarks() {
		warnings = append(warnings, "the input "+Sentence(m))
	}
	if n := notes.GetMoreMarks(); n > 0 {
		warnings = append(warnings, fmt.Sprintf("the board has such a warning for %d more of the inputs", n))
	}
	return warnings
}

// Outdated says that an item's input comes from a source whose result no longer stands.
func Outdated(source string) string {
	return "the input is outdated: a result of " + source + " no longer stands"
}

// Doubtful says that an item's input includes a result that is incomplete, or whose job repeated a step's name. The source is a key
// or a pattern.
func Doubtful(source string) string {
	return "an input from " + source + " is incomplete or may be wrong"
}

// Missing has one sentence for each kind of item that is missing from an input. The gaps may be nil.
func Missing(gaps *boardpb.InputGaps) (sentences []string) {
	say := func(n uint64, one, many string) {
		if n == 1 {
			sentences = append(sentences, one)
		} else if n > 1 {
			sentences = append(sentences, fmt.Sprintf(many, n))
		}
	}
	say(gaps.GetGone(), "1 input is gone, because its item or result was removed", "%d inputs are gone, because their items or results were removed")
	say(gaps.GetPerhapsGone(), "1 input may have been removed before the job could read it", "up to %d inputs may have been removed before the job could read them")
	say(gaps.GetParked(), "1 input is missing, because its item is parked", "%d inputs are missing, because their items are parked")
	say(gaps.GetInvalidated(), "1 input is left out, because its result was invalidated", "%d inputs are left out, because their results were invalidated")
	say(gaps.GetFeeders(), "a trigger or a job may add to the input later, because 1 item that feeds it is unfinished",
		"triggers or jobs may add to the input later, because %d items that feed them are unfinished")
	return sentences
}

// KeptWork names what a job has stored between the failure of a wait and the retry that repeats the wait.
func KeptWork(last string) string {
	return fmt.Sprintf("the steps and children that it stored while a wait lacked results, the last of which is %q", last)
}

// DoneItem is the record or the row of an item that has a result.
type DoneItem interface {
	GetRepeatedStep() string
	GetKeptWork() string
	GetDoubtfulWait() string
}

// ResultWarnings has one sentence, without a full stop, for each reason to doubt how a job made its result.
func ResultWarnings(item DoneItem) (warnings []string) {
	if step := item.GetRepeatedStep(); step != "" {
		warnings = append(warnings, fmt.Sprintf("the result may be wrong, because its job used the step name %q more than once and got the first value each time; "+
			"give each step its own name, and retry the item with the status done", step))
	}
	if last := item.GetKeptWork(); last != "" {
		warnings = append(warnings, "the result may be incomplete, because its job kept "+KeptWork(last)+"; if they depend on that wait, retry the item with the status done")
	}
	if wait := item.GetDoubtfulWait(); wait != "" {
		warnings = append(warnings, fmt.Sprintf("the result is incomplete: the wait %q lacked a result, or gave its job a result that is incomplete or may be wrong; "+
			"the results of its items say which, and why", wait))
	}
	return warnings
}

// RepeatsInvalidated tells whether a write has added what an invalidated version of its key said. r.Mark is then that version's.
func RepeatsInvalidated(r *boardpb.Result) bool {
	return r.GetOutcome() == boardpb.Outcome_OUTCOME_OK && r.GetMark().GetInvalidation() != nil
}

// CitationWarning tells the writer of a new version that it rests on an invalidated record, or repeats one. It is "" for any
// other answer.
func CitationWarning(r *boardpb.Result) string {
	if r.GetOutcome() != boardpb.Outcome_OUTCOME_OK || r.GetMark() == nil {
		return ""
	}
	if RepeatsInvalidated(r) {
		return Sentence(r.Mark) + ", and said the same. Yours was added without a mark, so invalidate it too unless you have checked it"
	}
	return Sentence(r.Mark) + ", so its readers will be warned: check it, and cite a version that is valid"
}

// WriteWarning is what the writer of a new version should know, or "".
func WriteWarning(r *boardpb.Result) string {
	var warnings []string
	if warning := CitationWarning(r); warning != "" {
		warnings = append(warnings, warning)
	}
	if r.GetNotUnique() {
		warnings = append(warnings, r.Key+" is not in a unique namespace, so the value was added without a check for an equal one: "+
			"use a key such as findings/NAME, or give the namespace \"unique: true\" in the board's schema")
	}
	return strings.Join(warnings, "; ")
}
