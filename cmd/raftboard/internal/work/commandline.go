package work

import (
	"errors"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/itemarg"
	"raftboard/cmd/raftboard/internal/program"
	"raftboard/internal/hint"
)

const replaceFlag = "replace"

func declareReplace(flags *pflag.FlagSet) {
	flags.StringP(replaceFlag, "I", "", "put the item's input in place of each argument of CMD that is this `word`, such as {}")
}

// refuseShape refuses a call of work that lacks its pattern, its -- or its command.
func (a *app) refuseShape(*cobra.Command) error {
	return exitcode.Usagef(a.console.Hint("{work 'claims/*' -- ./worker.sh}"), "work needs one PATTERN in quotes, then --, then the command")
}

// explainFlagError handles an unknown flag. After a second argument, as in "work PATTERN sh -c …", the flag belongs to the command.
func (a *app) explainFlagError(c *cobra.Command, err error) error {
	if len(c.Flags().Args()) > 1 {
		return a.refuseShape(c)
	}
	return c.Root().FlagErrorFunc()(c, err)
}

// commandLine is a call of "raftboard work" or "raftboard run".
type commandLine struct {
	a       *app
	pattern string // "" for run
	flags   *pflag.FlagSet
	command itemarg.Command
}

func (a *app) commandLineOf(c *cobra.Command, pattern string, argv []string) commandLine {
	return commandLine{a, pattern, c.Flags(), itemarg.Command{Argv: argv, Placeholder: c.Flag(replaceFlag).Value.String()}}
}

// has tells whether a flag was typed, and did not come from the environment.
func (l commandLine) has(flag string) bool { return l.flags.Changed(flag) && l.a.g.Typed(flag) }

// check refuses a command that cannot work, and returns the path of its program.
func (l commandLine) check() (path string, err error) {
	path, err = program.Find(l.command.Argv...)
	refusal := l.command.Refusal(program.Target(path))
	switch {
	case l.has(replaceFlag) && l.command.Placeholder == "":
		return "", exitcode.Usagef("give it a word, as in -I "+hint.Quote(itemarg.Usual), "-I is empty")
	case l.command.Placeholder != "" && l.has("batch"):
		return "", exitcode.Usagef("leave out --batch", "-I gives a command one item, and --batch gives it several")
	case refusal != nil:
		return "", exitcode.Usagef(refusal.Advice, "%s", l.a.g.Mask(refusal.Cause))
	case err != nil:
		return "", exitcode.Usagef(program.Advise(l.command.Argv, err), "%v", err)
	}
	if m := l.doubt(); m != nil {
		return "", exitcode.Usagef(m.Advice, "%s; if you mean that, put the command into a script file", l.a.g.Mask(m.Cause))
	}
	if l.leavesAgentsEndOpen() {
		return "", exitcode.Usagef("add --require-finish, so that the agent must complete its item; if any exit with 0 is a success, add --require-finish=false",
			"%s exits with 0 even if it gives up, which would complete its item", filepath.Base(l.command.Argv[0]))
	}
	return path, nil
}

// leavesAgentsEndOpen tells whether the command is a coding agent, and no flag says how it delivers its result.
func (l commandLine) leavesAgentsEndOpen() bool {
	name := l.command.Argv[0]
	// A script such as gemini.py is the user's own, and can exit with an error.
	isAgentItself := isAgentHost(name) && slices.Contains([]string{"", ".cmd", ".exe"}, strings.ToLower(filepath.Ext(name)))
	return isAgentItself && !slices.ContainsFunc([]string{"require-finish", "text", "json", "as-file", "batch", "result"}, l.flags.Changed)
}

// doubt says why a command that could run would not do what was meant, such as finishing every item without its input. It may be nil.
func (l commandLine) doubt() *itemarg.Mistake {
	argv := l.command.Argv
	// A command with the word "work" may start a worker of its own, which does take the flag.
	if slices.Index(argv, "--until-empty") > 0 && l.pattern != "" && !slices.Contains(argv, "work") {
		return &itemarg.Mistake{Cause: "--until-empty comes after --, so it goes to the command and not to the worker", Advice: "put it before --"}
	}
	if m := l.command.Doubt(); m != nil || l.command.HasOperand() {
		return m
	}
	return l.unreadInput()
}

func (l commandLine) unreadInput() *itemarg.Mistake {
	if l.has("batch") {
		return nil
	}
	return l.command.UnreadInput(l.pattern)
}

// warnOfDoubts points out what may be a mistake, but is right for some calls. The job of a schedule, for one, needs no input.
func (l commandLine) warnOfDoubts() {
	if m := l.unreadInput(); m != nil {
		l.a.console.Warn("warning: %s", l.a.g.Mask(m.Cause))
		l.a.console.Warn("hint: %s", m.Advice)
	}
	if l.has("timeout") && !l.has("time-limit") {
		l.a.console.Warn("warning: --timeout limits each call to the board, and does not stop the command")
		l.a.console.Warn("hint: to limit the command, use --time-limit %v", l.a.g.Timeout)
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
	requiresFinish, _ := l.flags.GetBool("require-finish") // both work and run have the flag
	knowsOfFiles := requiresFinish || strings.Contains(strings.Join(l.command.Argv, " "), "RAFTBOARD_IN")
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
		return "an input may begin with - only after --; if your program then takes it as data, put -- before " + l.command.Placeholder +
			" (after the script of sh -c, in place of its name), and retry the item"
	}
	return "for an input that fits in no argument, use work without -I, and read it on standard input"
}
