package hint

import (
	"fmt"
	"slices"
	"strings"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/lazyregexp"
)

// A Wording is a hint as data, which each client can put in its own words. Its template has $names for the arguments, and actions in
// braces, as in "to raise it: {queue-budget $pattern $budget}". For a shell, an action becomes a command line.

// Each pattern is a constant: argument matches a $name in a template, and mention matches either that or an {action}.
var (
	argument = lazyregexp.New(`\$[a-z][a-z_]*`)
	mention  = lazyregexp.New(`\{[a-z][a-z_-]*( [^{}]*)?\}|` + argument.String())
)

// New makes a hint. It takes one argument for each $name, in the order in which the names first appear.
func New(template string, args ...any) *boardpb.Wording {
	w := &boardpb.Wording{Template: template}
	for _, arg := range args {
		w.Args = append(w.Args, fmt.Sprint(arg))
	}
	return w
}

// Fill is New for a caller that looks each argument up by its name.
func Fill(template string, value func(name string) string) *boardpb.Wording {
	w := &boardpb.Wording{Template: template}
	for _, name := range Names(template) {
		w.Args = append(w.Args, value(name))
	}
	return w
}

// Names lists the arguments of a template, each with its $.
func Names(template string) (names []string) {
	for _, name := range argument.FindAllString(template, -1) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Set gives a result its hint, as text for a shell and as data.
func Set(r *boardpb.Result, w *boardpb.Wording) *boardpb.Result {
	r.Hint, r.HintWording = Shell(w), w
	return r
}

// Behind returns the candidate from which text, a hint for a shell, was rendered. It returns nil if the text was set or replaced
// as plain text, or if it comes from a node whose wording this program does not know.
func Behind(text string, candidates ...*boardpb.Wording) *boardpb.Wording {
	for _, w := range candidates {
		if w != nil && Shell(w) == text {
			return w
		}
	}
	return nil
}

// A word stands in a template after the name of an action.
type word struct {
	text    string
	literal bool // it has no argument in it, so the author of the template has escaped it
}

func (w word) escaped(escape func(string) string) string {
	if w.literal {
		return w.text
	}
	return escape(w.text)
}

// render puts the arguments into a template, and calls wordAction for the text of each action. It makes a single pass over the
// template, so it never interprets braces or $names inside an argument.
func (s Syntax) render(w *boardpb.Wording, wordAction func(name string, words []word) string) string {
	names := Names(w.GetTemplate())
	value := func(name string) string {
		if i := slices.Index(names, name); i < len(w.Args) {
			return w.Args[i]
		}
		return name
	}
	expand := func(found string) string {
		if found[0] == '$' {
			return value(found)
		}
		fields := strings.Fields(found[1 : len(found)-1])
		var words []word
		for _, field := range fields[1:] {
			if argument.MatchString(field) {
				words = append(words, word{text: argument.ReplaceAllStringFunc(field, value)})
			} else {
				words = append(words, word{text: s.Reword(field), literal: true})
			}
		}
		return wordAction(fields[0], words)
	}
	template := w.GetTemplate()
	text := ""
	done := 0 // text covers template[:done]
	for _, at := range mention.FindAllStringIndex(template, -1) {
		text += s.Reword(template[done:at[0]]) + expand(template[at[0]:at[1]])
		done = at[1]
	}
	return text + s.Reword(template[done:])
}

// RaiseLevel is the next step after a refusal for the cluster's feature level. A node may hold the level although it is upgraded.
func RaiseLevel() *boardpb.Wording {
	return New("run every node with the new binary and without --max-feature-level; {status} names those that hold the level back")
}
