package work

import (
	"cmp"

	"raftboard/cmd/raftboard/internal/work/internal/itemarg"
)

// MendCommand corrects a worker's command and the word of its -I, for a line that was refused for another reason.
func MendCommand(argv []string, word string) (mended []string, mendedWord, note string) {
	command := itemarg.Command{Argv: argv, Placeholder: word}
	m := cmp.Or(command.Refusal(""), command.Doubt())
	switch {
	case m == nil:
		return argv, word, ""
	case m.IsExample: // pasted, an example would complete the items without doing their work
		return argv, word, "change the command first: " + m.Advice
	case m.Stdin:
		return m.Fix.Argv, "", m.Advice
	}
	return m.Fix.Argv, m.Fix.Placeholder, "the command is rewritten so that it gets each item as data"
}
