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
	isReplace := func(o option) bool { return o.name == "replace" }
	command := itemarg.Command{Argv: l.child}
	if i := slices.IndexFunc(l.flags, isReplace); i >= 0 {
		words := l.flags[i].words
		if words[1] == "--" { // -I lacked its word
			words[1] = itemarg.Usual
		}
		command.Placeholder = words[1]
	}
	m := cmp.Or(command.Refusal(""), command.Doubt())
	if m == nil {
		if unread := command.UnreadInput(cli.First(l.args)); unread != nil && l.is("work") { // the command may be complete as it is
			l.note(unread.Cause + "; to pass the input, add -I {} before -- and {} to the command")
		}
		return
	}
	// The correction would have the command read its input from stdin. But run puts none there, and suggests its own fix.
	if m.Stdin && l.is("run") {
		return
	}
	l.note(m.Cause)
	if m.IsExample {
		l.note(itemarg.FillIn)
	}
	l.child, l.flags = m.Fix.Argv, slices.DeleteFunc(l.flags, isReplace)
	if m.Fix.Placeholder != "" {
		l.flags = append(l.flags, option{"replace", []string{"-I", m.Fix.Placeholder}})
	}
}
