package work

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/itemarg"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/cmd/raftboard/internal/winshell"
)

// This file explains a call of "raftboard work" that lacks the -- before its command, and prints the corrected line if it can.

// refuseShape refuses a call of work that lacks its pattern, its -- or its command.
func (a *app) refuseShape(c *cobra.Command) error {
	line, found := a.withDash(c, winshell.Typed())
	if !found {
		line = a.console.Hint("{work 'claims/*' -- ./worker.sh}")
	}
	return exitcode.Usagef(line, "work needs one PATTERN in quotes, then --, then the command")
}

// explainFlagError handles an unknown flag. In "work PATTERN sh -c …", it recognizes that the flag belongs to the
// command.
func (a *app) explainFlagError(c *cobra.Command, err error) error {
	if line, found := a.withDash(c, winshell.Typed()); found {
		return exitcode.Usagef("put -- before the command: "+line, "%v", err)
	}
	return c.Root().FlagErrorFunc()(c, err)
}

// withDash returns the call with the missing -- put in. found is false if it cannot tell where the command begins. It needs
// the words as they were typed, because the flag parser has taken the -v of "grep -v" for a flag of raftboard.
func (a *app) withDash(c *cobra.Command, typed []string) (line string, found bool) {
	args := c.Flags().Args()
	if len(args) < 2 || c.ArgsLenAtDash() >= 0 {
		return "", false
	}
	afterPattern, start := locateCommand(typed, c.Name(), args[0], args[1])
	// isLine says that the whole command was given as one quoted argument.
	name, _, isLine := strings.Cut(args[1], " ")
	_, err := program.Find(name)
	nameExists := err == nil
	isCommand := nameExists || program.CorrectName([]string{name}).Argv != nil
	if !isCommand || start < afterPattern {
		return "", false
	}
	laterFlags, command := splitOwnFlags(c, typed[start:])
	// own has the words that belong before the --: the program's name, the verb, the pattern and the worker's flags.
	own := slices.Concat([]string{c.Root().Name()}, typed[:start], laterFlags)
	patternAt := afterPattern // the pattern is at afterPattern-1 in typed, and own begins with one more word
	// Turn a bare name into the pattern of its queue, but only if that word occurs once. If it occurs twice, either occurrence
	// may be the value of a flag.
	if !slices.Contains(own[patternAt+1:], args[0]) {
		own[patternAt] = meantPattern(args[0])
	}
	if !replaceSwallowedDash(c, own) {
		return "", false
	}
	if isLine {
		command = append(program.Shell(command[0]), command[1:]...)
	} else if !nameExists {
		command = program.CorrectName(command).Argv
	}
	return a.g.Mask(itemarg.Line(joinCorrected(c, hideToken(own), command)...)), true
}

// locateCommand returns two indexes in typed: that behind the pattern, and that of the command's first word. If that word
// does not follow the pattern, start is less than afterPattern. Each search begins behind the last find, because a queue
// may be called "work" too.
func locateCommand(typed []string, verb, pattern, firstWord string) (afterPattern, start int) {
	afterVerb := slices.Index(typed, verb) + 1
	afterPattern = afterVerb + slices.Index(typed[afterVerb:], pattern) + 1
	return afterPattern, afterPattern + slices.Index(typed[afterPattern:], firstWord)
}

// replaceSwallowedDash handles a -- that the user did type, but that the parser has taken for the value of -I. It gives -I
// its usual value in own. It returns false if own has a -- that cannot be explained in this way.
func replaceSwallowedDash(c *cobra.Command, own []string) (ok bool) {
	at := slices.Index(own, "--")
	if at < 0 {
		return true
	}
	if c.Flag(replaceFlag).Value.String() != "--" {
		return false
	}
	own[at] = itemarg.Usual
	return true
}

// joinCorrected joins the worker's own words and the command with --. It also corrects the use of the placeholder of
// -I, so that the line does not lead to a second error.
func joinCorrected(c *cobra.Command, own, argv []string) []string {
	command := itemarg.Command{Argv: argv, Placeholder: c.Flag(replaceFlag).Value.String()}
	if command.Placeholder == "--" {
		command.Placeholder = itemarg.Usual
	}
	const unknownPath = ""
	mistake := cmp.Or(command.Refusal(unknownPath), command.Doubt())
	// Use the fix only if it still passes the input as an argument, and still has the user's own code.
	if mistake != nil && !mistake.Stdin && !mistake.IsExample {
		argv = mistake.Fix.Argv
		if mistake.Fix.Placeholder != command.Placeholder {
			own = append(own, "-I", mistake.Fix.Placeholder)
		}
	}
	return slices.Concat(own, []string{"--"}, argv)
}

// splitOwnFlags separates the worker's flags from the words of a command. Short flags stay with the command, except for -j,
// which is the only one that is unlikely to be meant for the command's program.
func splitOwnFlags(c *cobra.Command, words []string) (own, command []string) {
	for i := 0; i < len(words); i++ {
		name, _, hasValue := strings.Cut(words[i], "=")
		if strings.HasPrefix(name, "-j") && strings.Trim(name[2:], "0123456789") == "" {
			name = "--jobs"
			hasValue = words[i] != "-j" // as in -j4 and -j=4
		}
		name, isLong := strings.CutPrefix(name, "--")
		flag := c.Flag(name)
		if !isLong || flag == nil {
			command = append(command, words[i])
			continue
		}
		own = append(own, words[i])
		if flag.NoOptDefVal == "" && !hasValue && i+1 < len(words) { // the flag's value is the next word
			i++
			own = append(own, words[i])
		}
	}
	return own, command
}

// hideToken overwrites the value of --token, because hints end up in logs.
func hideToken(words []string) []string {
	for i, word := range words {
		if strings.HasPrefix(word, "--token=") {
			words[i] = "--token=TOKEN"
		} else if i > 0 && words[i-1] == "--token" {
			words[i] = "TOKEN"
		}
	}
	return words
}
