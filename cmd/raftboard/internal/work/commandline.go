package work

import (
	"cmp"
	"errors"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/itemarg"
	"raftboard/cmd/raftboard/internal/program"
)

const replaceFlag = "replace"

func declareReplace(flags *pflag.FlagSet) {
	flags.StringP(replaceFlag, "I", "", "put the item's input in place of each argument of CMD that is this `word`, such as {}")
}

// commandLine is a call of "raftboard work" or "raftboard run". Hints repeat it with a correction, so that they can be
// pasted.
type commandLine struct {
	a       *app
	pattern string            // "" for run
	flags   map[string]string // each as it is written, by name
	command itemarg.Command
}

func (a *app) commandLineOf(c *cobra.Command, pattern string, argv []string) commandLine {
	l := commandLine{a: a, pattern: pattern, flags: map[string]string{},
		command: itemarg.Command{Argv: argv, Placeholder: c.Flag(replaceFlag).Value.String()}}
	c.Flags().Visit(func(f *pflag.Flag) {
		isGlobal := c.Root().PersistentFlags().Lookup(f.Name) == f
		switch value := f.Value.String(); {
		// Leave out a flag that came from the environment, and -I, which commandLine.String adds.
		case !a.g.Typed(f.Name), f.Name == replaceFlag:
		// Leave out most global flags. Console.Hint adds those of the connection.
		case isGlobal && !slices.Contains([]string{"output", "quiet", "verbose", "timeout"}, f.Name):
		case f.NoOptDefVal == "": // the flag always takes a value
			l.flags[f.Name] = itemarg.Line("--"+f.Name, value)
		case value == f.NoOptDefVal:
			l.flags[f.Name] = "--" + f.Name
		default:
			l.flags[f.Name] = "--" + f.Name + "=" + value
		}
	})
	return l
}

func (l commandLine) String() string {
	words := []string{l.a.console.Hint("{run}")}
	if l.pattern != "" {
		words[0] = l.a.console.Hint("{work $pattern}", l.pattern)
	}
	words = append(words, slices.Sorted(maps.Values(l.flags))...)
	if l.command.Placeholder != "" {
		words = append(words, itemarg.Line("-I", l.command.Placeholder))
	}
	return l.a.g.Mask(strings.Join(append(words, "--", itemarg.Line(l.command.Argv...)), " "))
}

func (l commandLine) has(flag string) bool { return l.flags[flag] != "" }

// without returns a copy that lacks a flag.
func (l commandLine) without(flag string) commandLine {
	l.flags = maps.Clone(l.flags)
	delete(l.flags, flag)
	return l
}

// fixed returns the call with a mistake corrected. m may be nil.
func (l commandLine) fixed(m *itemarg.Mistake) commandLine {
	if m == nil {
		return l
	}
	l.command = m.Fix
	if m.Stdin && l.pattern == "" { // run puts no input on stdin, so a shell has to pipe it in
		pipe := []string{"sh", "-c", `input=$1; shift; printf "%s\n" "$input" | "$@"`, "--", itemarg.Usual}
		l.command = itemarg.Command{Argv: append(pipe, m.Fix.Argv...), Placeholder: itemarg.Usual}
	}
	return l.without("batch")
}

// advise returns the advice, followed by the call with the mistake m corrected. m may be nil.
func (l commandLine) advise(advice string, m *itemarg.Mistake) string {
	needsPipe := m != nil && m.Stdin && l.pattern == ""
	if needsPipe && runtime.GOOS == "windows" { // cmd cannot put an argument on standard input without interpreting it
		return "use work without -I, which puts the input on standard input: " + l.a.console.Hint("{work KEY --until-empty -- CMD}")
	}
	if m != nil && m.IsExample {
		advice += "; " + itemarg.FillIn
	}
	return advice + ": " + l.fixed(m).String()
}

// check refuses a command that cannot work, and returns the path of its program.
func (l commandLine) check() (path string, err error) {
	typed := l
	l.pattern = meantPattern(l.pattern)
	argv := l.command.Argv
	path, err = program.Find(argv...)
	var advice program.Advice
	if err != nil {
		advice = program.Advise(argv, err)
	}
	// refusal says why -I cannot pass an input to this command, or is nil.
	refusal := l.command.Refusal(program.Target(path))
	switch {
	case l.a.g.Typed(replaceFlag) && l.command.Placeholder == "":
		l.command.Placeholder = itemarg.Usual
		return "", exitcode.Usagef(l.advise("give it a word", l.command.Refusal(program.Target(path))), "-I is empty")
	case l.command.HasBlank():
		return "", exitcode.Usagef(itemarg.FillIn, "the command is an example that is not filled in")
	case advice.Argv != nil: // the program was not found, but a corrected command is known
		l.command.Argv = advice.Argv
		// If the corrected command has a further mistake, the same hint corrects that too.
		next := cmp.Or(l.command.Refusal(""), l.command.Doubt())
		if next != nil && next.Stdin {
			advice.Text += "; " + next.Advice
		}
		return "", exitcode.Usagef(l.advise(advice.Text, next), "%v", err)
	case l.command.Placeholder != "" && l.has("batch"):
		return "", exitcode.Usagef(l.without("batch").advise("leave out --batch", refusal),
			"-I gives a command one item, and --batch gives it several")
	case refusal != nil:
		return "", exitcode.Usagef(l.advise(refusal.Advice, refusal), "%s", l.a.g.Mask(refusal.Cause))
	case err != nil:
		return "", exitcode.Usagef(advice.Text, "%v", err)
	}
	return path, typed.refuseDoubts()
}

// refuseDoubts refuses a command that could run, but would finish every item without its input. The hint corrects all mistakes of the call.
func (l commandLine) refuseDoubts() error {
	argv := l.command.Argv
	var cause, advice string // of the last mistake found; l, which is a copy, gathers the corrections of all
	// A command with the word "work" may start a worker of its own, which does take the flag.
	if at := slices.Index(argv, "--until-empty"); at > 0 && l.pattern != "" && !slices.Contains(argv, "work") {
		cause, advice = "--until-empty comes after --, so it goes to the command and not to the worker", "put it before --"
		l = l.without("until-empty")
		l.flags["until-empty"] = argv[at]
		l.command.Argv = slices.Concat(argv[:at], argv[at+1:])
	}
	m := l.command.Doubt()
	if m == nil && !l.command.HasOperand() {
		m = l.unreadInput()
	}
	if m != nil {
		cause, advice = m.Cause, m.Advice
	}
	if cause == "" {
		return nil
	}
	l.pattern = meantPattern(l.pattern)
	return exitcode.Usagef(l.withTimeLimit().advise(advice, m), "%s; if you mean that, put the command into a script file", l.a.g.Mask(cause))
}

func (l commandLine) unreadInput() *itemarg.Mistake {
	if l.has("batch") {
		return nil
	}
	return l.command.UnreadInput(l.pattern)
}

// mistakesTimeout tells whether --timeout seems to be meant as a limit on the command.
func (l commandLine) mistakesTimeout() bool { return l.has("timeout") && !l.has("time-limit") }

// withTimeLimit returns the call with --time-limit in place of a mistaken --timeout.
func (l commandLine) withTimeLimit() commandLine {
	if l.mistakesTimeout() {
		l = l.without("timeout")
		l.flags["time-limit"] = "--time-limit " + l.a.g.Timeout.String()
	}
	return l
}

// warnOfDoubts points out what may be a mistake, but is right for some calls. The job of a schedule, for one, needs no input.
func (l commandLine) warnOfDoubts() {
	if m := l.unreadInput(); m != nil {
		l.a.console.Warn("warning: %s", l.a.g.Mask(m.Cause))
		l.a.console.Warn("hint: %s", l.advise(m.Advice, m))
	}
	if l.mistakesTimeout() {
		l.a.console.Warn("warning: --timeout limits each call to the board, and does not stop the command")
		l.a.console.Warn("hint: to limit the command: %s", l.withTimeLimit())
	}
}

// filler returns the function that makes the command's arguments from an item's input. Without -I, all items get the same ones.
func (l commandLine) filler(path string) func(input []byte) ([]string, error) {
	c := itemarg.Command{Argv: slices.Concat([]string{path}, l.command.Argv[1:]), Placeholder: l.command.Placeholder}
	if c.Placeholder == "" {
		return func([]byte) ([]string, error) { return c.Argv, nil }
	}
	return c.Filler()
}

// mayMissFiles tells whether the command seems to expect an item's file on standard input, or in its working directory. The
// signs are that the call never mentions $RAFTBOARD_IN, where the files are, and that the item has no other input or the
// command has failed. An agent under --require-finish is told where the files are.
func (l commandLine) mayMissFiles(input []byte, failed bool) bool {
	knowsOfFiles := l.has("require-finish") || strings.Contains(strings.Join(l.command.Argv, " "), "RAFTBOARD_IN")
	return !knowsOfFiles && (string(input) == "null" || failed)
}

func adviceOnFiles() string {
	if runtime.GOOS == "windows" {
		return `an item's files are in the directory that the variable RAFTBOARD_IN names; in a batch file, write: PROGRAM "%RAFTBOARD_IN%\FILE"`
	}
	return `an item's files are in the directory $RAFTBOARD_IN; to pass them to a program: sh -c 'PROGRAM "$RAFTBOARD_IN"/*'`
}

// adviceOnInput says how to pass an input that -I could not turn into an argument. err says why it could not.
func (l commandLine) adviceOnInput(err error) string {
	if errors.Is(err, itemarg.ErrOption) {
		l.command = l.command.AllowingDash()
		return "an input may begin with - only after --; if your program then takes it as data, retry the item and use: " + l.String()
	}
	return "for an input that fits in no argument, use work without -I, and read it on standard input"
}
