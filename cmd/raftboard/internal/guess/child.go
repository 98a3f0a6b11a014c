package guess

import (
	"cmp"
	"slices"

	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/itemarg"
)

// mendChild corrects the command after the -- of work or run, so that it gets its item's input. Otherwise a line that
// was corrected for another reason would complete each item with the result of "echo {}".
func (l *Line) mendChild() {
	if l.has("batch") {
		return
	}
	// The flag --replace, or -I, names a placeholder in the command, which the item's input replaces.
	isReplace := func(o option) bool { return o.name == "replace" }
	command := itemarg.Command{Argv: l.child}
	if i := slices.IndexFunc(l.flags, isReplace); i >= 0 {
		words := l.flags[i].words
		if words[1] == "--" { // -I had no value, so it took the -- for one
			words[1] = itemarg.Usual
		}
		command.Placeholder = words[1]
	}
	mistake := cmp.Or(command.Refusal(""), command.Doubt())
	if mistake == nil {
		// A command that ignores its input may be meant that way, so it gets a note and no correction.
		if unread := command.UnreadInput(cli.First(l.args)); unread != nil && l.is("work") {
			l.note(unread.Cause + "; to pass the input, add -I {} before -- and {} to the command")
		}
		return
	}
	// The correction would have the command read its input from stdin. But run puts none there, and suggests its own fix.
	if mistake.Stdin && l.is("run") {
		return
	}
	l.note(mistake.Cause)
	if mistake.IsExample {
		l.note(itemarg.FillIn)
	}
	l.child = mistake.Fix.Argv
	l.flags = slices.DeleteFunc(l.flags, isReplace)
	if mistake.Fix.Placeholder != "" {
		l.flags = append(l.flags, option{"replace", []string{"-I", mistake.Fix.Placeholder}})
	}
}
