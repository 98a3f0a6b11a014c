package data

import (
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/internal/winshell"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/errors/hint"
)

// This file words the hints for a mutate command that has failed. Most are the user's own command line, corrected.

// line returns the command line of this mutation, for a hint.
func (m *mutation) line() string {
	words := []string{m.console.Hint("{mutate $key}", m.key)}
	if m.text {
		words = append(words, "--text")
	}
	if m.initial != nil {
		words = append(words, "--default", hint.Quote(*m.initial))
	}
	words = append(words, "--")
	for _, arg := range m.argv {
		words = append(words, hint.Quote(m.g.Mask(arg)))
	}
	return strings.Join(words, " ")
}

func (m *mutation) lineWithText(text bool) string {
	other := *m
	other.text = text
	return other.line()
}

// missingKey refuses a key that does not exist. Its name may be mistyped, or its value lost, and only the caller knows how it begins.
func (m *mutation) missingKey() error {
	other := *m
	other.initial = new("null")
	if m.text {
		other.initial = new("")
	}
	return cli.Refusal(boardpb.Code_CODE_NOT_FOUND, m.key+" does not exist, so nothing was written",
		"check the key; to create it, give its first value with --default, such as 0 or {}, or: "+other.line())
}

// hintFor guesses why the command printed no usable value. old is the value that the command was given.
func (m *mutation) hintFor(old []byte) string {
	switch {
	case m.text:
		return "let the command read the text on standard input, and print the new text"
	case typeOf(old) == stringType:
		return "the command got a JSON string with its quotes; to work on plain text: " + m.lineWithText(true)
	case typeOf(old) == nullType:
		counter := *m
		counter.initial = new("0")
		return "the key has no value, so the command got null; for a text, add --text --default TEXT; for a number: " + counter.line()
	}
	return "let the command read the value on standard input, and print the whole new value as JSON"
}

func isProgram(name string) bool {
	_, err := program.Find(name)
	return err == nil
}

// runnable corrects a command that lacks its shell, interpreter or folder, so that it can run. It returns nil if argv names no program.
func runnable(argv []string) []string {
	if len(argv) == 0 {
		return nil
	}
	if isProgram(argv[0]) {
		return argv
	}
	if corrected := program.CorrectName(argv).Argv; corrected != nil {
		return corrected
	}
	first, _, _ := strings.Cut(argv[0], " ")
	startsScript := isProgram(first) || first == "read" || program.CorrectName([]string{first}).Argv != nil
	if startsScript && len(argv) == 1 {
		return program.Shell(argv[0])
	}
	return nil
}

func (m *mutation) checkProgram() error {
	switch _, err := program.Find(m.argv...); {
	case program.IsAboutArguments(err):
		return exitcode.Usagef(program.Advise(m.argv, err).Text, "%v", err)
	case err != nil:
		return exitcode.Usagef(m.correctedLine(), "the command cannot be started: %v", err)
	}
	return nil
}

// correctedLine is the caller's own command if that can run, and otherwise an example.
func (m *mutation) correctedLine() string {
	other := *m
	other.argv = runnable(m.argv)
	if other.argv != nil {
		return other.line()
	}
	// The example is a counter that starts from 0.
	other.argv = []string{"awk", `{printf "%.16g", $1 + 1}`}
	other.text = false
	other.initial = new("0")
	if runtime.GOOS == "windows" {
		other.argv = []string{"powershell", "-NoProfile", "-Command", "1 + [Console]::In.ReadLine()"}
	}
	return "name a program that is installed; this one counts: " + other.line()
}

// misplacedCommand explains a call that lacks the key, the -- or the command.
func (m *mutation) misplacedCommand(c *cobra.Command) error {
	m.console.Command = c // this is still unset after an unknown flag, and hints need it for the global flags
	m.key = "KEY"
	args, dash := c.Flags().Args(), c.ArgsLenAtDash()
	if len(args) > 0 && dash != 0 {
		m.key = args[0]
	}
	if dash >= 0 {
		m.argv = args[dash:]
	} else if len(args) > 1 {
		// The parser has dropped or refused the flags of the command, so they come from the line as it was typed.
		typed := winshell.Typed()
		afterKey := typed[slices.Index(typed, m.key)+1:]
		if start := slices.Index(afterKey, args[1]); start >= 0 {
			m.argv = takeOwnFlags(c, afterKey[start:])
		}
	}
	if initial := c.Flag("default"); initial.Changed {
		m.initial = new(initial.Value.String())
	}
	return exitcode.Usagef(m.correctedLine(), "mutate needs one key, then --, and then a command")
}

// takeOwnFlags applies the long flags of c that stand among the words of a command, and returns the other words.
func takeOwnFlags(c *cobra.Command, words []string) (rest []string) {
	for i := 0; i < len(words); i++ {
		long, isLong := strings.CutPrefix(words[i], "--")
		name, value, hasValue := strings.Cut(long, "=")
		flag := c.Flag(name)
		switch {
		case !isLong || flag == nil:
			rest = append(rest, words[i])
			continue
		case hasValue:
		case flag.NoOptDefVal != "":
			value = flag.NoOptDefVal
		case i+1 < len(words):
			i++
			value = words[i]
		}
		if !flag.Changed {
			_ = c.Flags().Set(name, value) // the hint leaves a bad value out
		}
	}
	return rest
}
