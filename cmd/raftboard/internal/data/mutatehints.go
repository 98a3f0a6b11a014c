package data

import (
	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/program"
	boardpb "raftboard/fsm/pb"
)

// This file words the hints for a mutate command that has failed.

// missingKey refuses a key that does not exist. Its name may be mistyped, or its value lost, and only the caller knows how it begins.
func (m *mutation) missingKey() error {
	return cli.Refusal(boardpb.Code_CODE_NOT_FOUND, m.key+" does not exist, so nothing was written",
		"check the key; to create it, give its first value with --default, as in --default 0")
}

// hintFor says why the command may have printed no usable value. old is the value that the command was given.
func (m *mutation) hintFor(old []byte) string {
	switch {
	case m.text:
		return "let the command read the text on standard input, and print the new text"
	case typeOf(old) == stringType:
		return "the command got a JSON string with its quotes; to work on plain text, add --text before --"
	case typeOf(old) == nullType:
		return "the key has no value, so the command got null; for a text, add --text --default TEXT; for a number, --default 0"
	}
	return "let the command read the value on standard input, and print the whole new value as JSON"
}

func (m *mutation) checkProgram() error {
	if _, err := program.Find(m.argv...); err != nil {
		return exitcode.Usagef(program.Advise(m.argv, err), "the command cannot be started: %v", err)
	}
	return nil
}

// misplacedCommand explains a call that lacks the key, the -- or the command.
func (m *mutation) misplacedCommand(c *cobra.Command) error {
	m.console.Command = c // this is still unset after an unknown flag, and hints need it for the global flags
	return exitcode.Usagef(m.console.Hint("{mutate KEY} --default 0 -- jq .+1"), "mutate needs one key, then --, and then a command")
}
