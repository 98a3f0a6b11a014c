package guess

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/itemarg"
	"raftboard/internal/errors/hint"
	"raftboard/internal/errors/mend"
	"raftboard/internal/system/lazyregexp"
)

// A Line is a command line that has been taken apart.
type Line struct {
	// Unknown is the command as the user typed it, if that is another tool's command from the table Words, or ours in the wrong case.
	Unknown string
	Stray   string // the first flag that neither the command nor a table has
	Notes   []string

	cmd     *cobra.Command // nil if no line can be suggested
	lead    string         // --to or --next, if the first argument is that flag's value
	args    []string
	flags   []option
	child   []string // the command after --
	first   string   // a command that must run before
	feed    []string // the lines that are piped into the command
	changed bool
}

// An option is a flag with its value, as it was typed.
type option struct {
	name  string
	words []string
}

// constant: the words that a user must fill in, a number, and a flag that picks items by their state.
var (
	placeholder = lazyregexp.New(`^(KEY|VALUE|PATTERN|QUEUE)$`)
	number      = lazyregexp.New(`^-?\d+(\.\d+)?$`)
	stateFlag   = lazyregexp.New(`^--(state|status|failed|parked|done|completed|pending|waiting)(=|$)`)
)

func (l *Line) verb() string { return strings.TrimPrefix(l.cmd.CommandPath(), "raftboard ") }

func (l *Line) is(verbs ...string) bool { return slices.Contains(verbs, l.verb()) }

func (l *Line) has(flag string) bool {
	return slices.ContainsFunc(l.flags, func(o option) bool { return o.name == flag })
}

func (l *Line) add(flag string, value ...string) {
	l.flags = append(l.flags, option{flag, append([]string{"--" + flag}, value...)})
	l.changed = true
}

func (l *Line) drop(flag string) {
	l.flags = slices.DeleteFunc(l.flags, func(o option) bool { return o.name == flag })
}

func (l *Line) valueOf(flag string) (given string) {
	for _, o := range l.flags {
		if o.name == flag {
			given = cli.First(o.words[1:])
		}
	}
	return given
}

func (l *Line) note(text string) {
	if text != "" && !slices.Contains(l.Notes, text) {
		l.Notes = append(l.Notes, text)
	}
}

// Changed tells whether there is a line that differs from what was typed.
func (l *Line) Changed() bool { return l.cmd != nil && l.changed }

// Words returns the corrected line's words after "raftboard", or nil if no line can be suggested.
func (l *Line) Words() []string {
	if l.cmd == nil {
		return nil
	}
	words, args := strings.Fields(l.verb()), l.args
	if l.lead != "" {
		words, args = append(words, l.lead, args[0]), args[1:]
	}
	// An argument that begins with a dash would pass for a flag. So it moves behind "--", with all arguments that follow it.
	afterDashes := l.child
	if i := slices.IndexFunc(args, isDashed); i >= 0 {
		args, afterDashes = args[:i], slices.Concat(args[i:], l.child)
	}
	words = append(words, args...)
	for _, o := range l.flags {
		words = append(words, o.words...)
	}
	if len(afterDashes) > 0 {
		words = append(append(words, "--"), afterDashes...)
	}
	return words
}

func isDashed(word string) bool { return len(word) > 1 && word[0] == '-' }

// Quoted returns the line as it is typed in a shell. A word that is secret or too long is replaced with TOKEN or VALUE, and for VALUE a
// note says so.
func (l *Line) Quoted() string {
	text, before := "raftboard", ""
	for _, word := range l.Words() {
		// A word is hidden if the word before it names a secret. But a long flag is no secret, and neither is a subcommand of token.
		name := before
		isLongFlag := strings.HasPrefix(word, "--") && before != "--token"
		if isLongFlag || l.is("token "+word) {
			name = ""
		}
		text += " " + l.shown(name, word)
		before = word
	}
	if len(l.feed) > 0 {
		var feed []string
		for _, word := range l.feed {
			feed = append(feed, l.shown(cli.First(l.args), word))
		}
		text = hint.Local.PrintLines(feed...) + " | " + text
	}
	if l.first != "" {
		return hint.Local.AndThen(l.first, text)
	}
	return text
}

// shown returns a word quoted for the shell, or a placeholder if the word must be hidden. name is the flag or key whose value the word is.
func (l *Line) shown(name, word string) string {
	if flag, given, joined := strings.Cut(word, "="); joined && strings.HasPrefix(flag, "--") {
		return l.shown(name, flag) + "=" + l.shown(flag, given)
	}
	switch {
	case word == itemarg.Usual && hint.Local == hint.POSIX:
		return word
	case mend.MayShow(name, word):
		return hint.Quote(word)
	case name == "--token":
		return "TOKEN"
	}
	l.note(mend.HiddenNote)
	return "VALUE"
}
