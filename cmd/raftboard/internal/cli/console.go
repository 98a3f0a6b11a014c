package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/internal/winshell"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/board"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/platform"
	"raftboard/transport/invite"
)

// Console is a command's input and output: answers go to Out, and warnings and hints to Stderr.
type Console struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer

	StdinTerminal, StdoutTerminal, StderrTerminal bool

	Out     *render.Printer
	In      *userfile.Reader // nil until Prepare has accepted the command line
	Command *cobra.Command   // the command that runs; set together with In

	g             *Globals
	progressShown bool
}

// NewConsole returns a console on the standard streams.
func NewConsole(g *Globals) *Console {
	platform.EnableEscapes(os.Stdout)
	platform.EnableEscapes(os.Stderr)
	terminal := func(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
	return &Console{g: g, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, Out: &render.Printer{Out: os.Stdout, Form: render.FormTable},
		StdinTerminal: terminal(os.Stdin), StdoutTerminal: terminal(os.Stdout), StderrTerminal: terminal(os.Stderr)}
}

// Prepare runs before every command. It fills flags from environment variables, checks the global flags, and sets up Out and In.
func (con *Console) Prepare(cmd *cobra.Command, args []string) error {
	g := con.g
	// g.typed holds the flags on the command line. g.given, below, also reports those that readCommandEnv has set from variables.
	cmd.Flags().Visit(func(f *pflag.Flag) { g.typed[f.Name] = true })
	if err := cmp.Or(readCommandEnv(cmd), g.refuseStrings(), g.refuseEmptyChoices()); err != nil {
		return err
	}
	g.given = cmd.Flags().Changed
	form, text, err := render.ParseForm(g.output)
	if g.output == string(render.FormCSV) && cmd.Name() == "results" {
		form, err = render.FormCSV, nil
	}
	if err != nil {
		return exitcode.Usagef("-o json", "%v", err)
	}
	// Together with --wait-for, --timeout limits that wait. It may then be 0 or less, because a job may compute it from a deadline that
	// has passed.
	limitsWait := g.typed["wait-for"] && g.typed["timeout"]
	if g.Timeout <= 0 && !limitsWait {
		return exitcode.Usagef("--timeout 10s", "--timeout %v must be above zero", g.Timeout)
	}
	if !slices.Contains([]string{"auto", "always", "never"}, g.color) {
		return exitcode.Usagef("--color auto", "--color %q is none of auto, always, never", g.color)
	}
	if _, err := g.readMode(); err != nil {
		return err
	}
	auto := con.StdoutTerminal && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
	con.Out = &render.Printer{Out: con.Stdout, Form: form, Template: text, Terminal: con.StdoutTerminal, NoHeaders: g.noHeaders,
		Color: g.color == "always" || g.color == "auto" && auto}
	con.keepOutOfResult(cmd, args)
	con.In = userfile.NewReader(cmd.Context(), con.Stdin)
	con.Command = cmd
	if winshell.PipedByPowerShell5() {
		con.In.DoubtStdin(winshell.ConsoleIsUTF8(), func(text string) { con.WarnOfLoss("%s", text) })
	}
	return cmp.Or(checkArguments(cmd, args), roundUpDurations(cmd.Flags()))
}

// Warn says something on stderr that is no error.
func (con *Console) Warn(format string, args ...any) {
	if !con.g.Quiet {
		con.WarnOfLoss(format, args...)
	}
}

// WarnOfLoss says that data is missing or was changed. --quiet does not silence it.
func (con *Console) WarnOfLoss(format string, args ...any) {
	_, _ = fmt.Fprintln(con.SafeErr(), invite.Redact(fmt.Sprintf(format, args...)))
}

// warnEnded reports that a lease of the caller's loop, which is its session on the board, has ended.
func (con *Console) warnEnded(e client.Ended) {
	what := "lease of " + e.Key
	if path, is := boardpb.LockPath(e.Key); is {
		what = "lock on " + render.Safe(path)
	}
	con.Warn("warning: your %s (generation %d) ended: %s", what, e.Generation, exitcode.EnumWord(e.Cause.String(), "ENDED_BY_"))
}

// WarnOfWrite passes on the board's warnings about a stored record, or about a message in which a word only looks like a marker.
func (con *Console) WarnOfWrite(r *boardpb.Result) {
	if warning := marktext.WriteWarning(r); warning != "" {
		con.Warn("warning: %s", warning)
	}
	if strings.HasPrefix(r.GetField(), board.FieldUncounted) {
		con.Warn("warning: %s; %s", r.GetMessage(), r.GetHint())
	}
}

// PrintResult writes the answer to a write that was accepted.
func (con *Console) PrintResult(r *boardpb.Result, text string) error {
	name := cmp.Or(r.GetKey(), r.GetLoop())
	// Without --loop, nobody has reported the leases that ended. With it, the client has already called warnEnded.
	if con.g.Loop == "" {
		for _, e := range r.GetEnded() {
			con.warnEnded(client.Ended{Key: e.GetKey(), Generation: e.GetGeneration(), Cause: e.GetCause()})
		}
	}
	return con.Out.Print(render.View{Object: render.From(jsonform.Result(r)), Names: []string{name}, Text: text})
}

// SafeErr returns stderr with control characters escaped. It escapes them even for a pipe or a log, which may be shown on a terminal
// later.
func (con *Console) SafeErr() io.Writer { return render.Document(con.Stderr, true) }

// PrintWrite prints the answer to a change of one key.
func (con *Console) PrintWrite(did string, cmd *boardpb.Command, r *boardpb.Result) error {
	text := fmt.Sprintf("%s %s  version %d  rev %d", did, r.GetKey(), r.GetVersion(), r.GetRev())
	if r.GetDuplicateOf() != "" {
		text += "  nothing was added, because that version has an equal value"
	} else if claim := forClaimOf(cmd); claim != nil {
		text += "  partial work on " + claim.Key
	}
	if r.GetLate() {
		text += "  late: its lease had ended"
	}
	return con.PrintResult(r, text)
}

// Raw writes a value as it is, except that a terminal gets it escaped. It adds a line break on a terminal, and also if stream is true,
// which means that the value is one of several.
func (con *Console) Raw(value []byte, stream bool) error {
	if con.StdoutTerminal || stream {
		value = append(value[:len(value):len(value)], '\n')
	}
	_, err := render.Document(con.Stdout, con.StdoutTerminal).Write(value)
	return err
}

// SayRev prints the rev of a read, from which a later "raftboard wait --after" misses no change. That command needs
// --loop, so SayRev prints nothing without one. Nor does it inside run, work and lock, where it would fill the logs.
func (con *Console) SayRev(rev uint64) {
	canWait := rev > 0 && con.g.Loop != ""
	isChild := InheritedJob() != nil || os.Getenv("RAFTBOARD_LOCK_GENERATION") != ""
	if canWait && !isChild && !con.Out.Machine() {
		con.Warn("read at rev %d; give it to wait with --after %[1]d", rev)
	}
}

// ClaimStdout moves the command's answer, a refusal included, to stderr if the data goes to stdout.
func (con *Console) ClaimStdout(path string) {
	if userfile.IsStdout(path) {
		con.Out.Out, con.Out.Terminal = con.Stderr, con.StderrTerminal
	}
}

// Save writes content to a new file, or to standard output. If the file exists already, the error's hint ends with ifTaken.
func (con *Console) Save(path, ifTaken string, content userfile.Content) error {
	if userfile.IsStdout(path) {
		return userfile.Stream(render.Document(con.Stdout, con.StdoutTerminal), content)
	}
	return userfile.Create(path, ifTaken, content)
}

// PrintSaved reports what Save wrote. If the data went to stdout, --quiet silences the report.
func (con *Console) PrintSaved(path string, o render.Object, text string) error {
	if userfile.IsStdout(path) && con.g.Quiet {
		return nil
	}
	return con.Out.Print(render.View{Object: o, Names: []string{path}, Text: text})
}

// ShowProgress rewrites the last line of a terminal. An empty text erases it.
func (con *Console) ShowProgress(text string) {
	changesLine := text != "" || con.progressShown
	if con.StderrTerminal && !con.g.Quiet && changesLine {
		_, _ = fmt.Fprint(con.Stderr, "\r\x1b[K"+text) // a broken stderr must not stop the command
		con.progressShown = text != ""
	}
}
