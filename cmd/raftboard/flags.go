package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/userfile"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/state"
	"raftboard/transport/certs"
	wirepb "raftboard/transport/pb"
)

// globals are the flags every command has.
type globals struct {
	endpoints   []string
	board       string
	loop        string
	as          string
	output      string
	noHeaders   bool
	quiet       bool
	verbose     bool
	timeout     time.Duration
	color       string
	consistency string
	atLeast     uint64
	incarnation string
	tls         certs.Paths
	serverName  string
	token       string
	tokenFile   string
}

// app is one run of the binary.
type app struct {
	stdin          io.Reader
	stdout         io.Writer
	stderr         io.Writer
	stdinTerminal  bool
	stdoutTerminal bool
	stderrTerminal bool
	progressShown  bool

	g       globals
	command *cobra.Command // the one that runs
	in      *userfile.Reader
	out     *render.Printer
	conn    *client.Client // made by the first command that needs it

	execution string // that the reading verb asks about
}

func newApp() *app {
	a := &app{stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr}
	a.stdinTerminal = term.IsTerminal(int(os.Stdin.Fd()))
	a.stdoutTerminal = term.IsTerminal(int(os.Stdout.Fd()))
	a.stderrTerminal = term.IsTerminal(int(os.Stderr.Fd()))
	a.out = &render.Printer{Out: a.stdout, Form: render.FormTable}
	return a
}

// envNote marks a flag that a variable can set; the value is the variable's name.
const envNote = "raftboard-env"

// fromEnv lets RAFTBOARD_<NAME> set these flags.
func fromEnv(fs *pflag.FlagSet, names ...string) {
	for _, name := range names {
		setBy(fs, name, "RAFTBOARD_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")))
	}
}

// setBy lets a variable set a flag.
func setBy(fs *pflag.FlagSet, name, variable string) {
	if err := fs.SetAnnotation(name, envNote, []string{variable}); err != nil {
		panic(err) // a name that is no flag: a mistake of this program
	}
}

// foldNote marks a flag that has no line of its own on a screen of help: the text of another flag
// names it. REFERENCE.md lists them all.
const foldNote = "raftboard-folded"

func fold(fs *pflag.FlagSet, names ...string) {
	for _, name := range names {
		if err := fs.SetAnnotation(name, foldNote, []string{"true"}); err != nil {
			panic(err) // as above
		}
	}
}

// usages are the flags as a screen of help shows them.
func usages(fs *pflag.FlagSet) string {
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Annotations[foldNote] == nil {
			shown.AddFlag(f)
		}
	})
	return shown.FlagUsages()
}

// variableOf names the variable that sets a flag, or "".
func variableOf(f *pflag.Flag) string {
	if note := f.Annotations[envNote]; len(note) == 1 {
		return note[0]
	}
	return ""
}

// globalFlags declares the flags every command has.
func (a *app) globalFlags(fs *pflag.FlagSet) {
	g := &a.g
	fs.StringSliceVar(&g.endpoints, "endpoints", []string{"127.0.0.1:8970"},
		"gRPC addresses of nodes; one is enough, several survive its loss")
	fs.StringVarP(&g.board, "board", "b", "default", "the board to work on")
	fs.StringVar(&g.loop, "loop", "", "the loop that holds the lease, as claim or run gave it")
	fs.StringVar(&g.as, "as", "", "your name, or NAME:ROLE to have only that role (default: the name of the system's user)")
	fs.StringVarP(&g.output, "output", "o", "table", strings.Join(render.Forms(), ", "))
	fs.BoolVar(&g.noHeaders, "no-headers", false, "no line of column names")
	fs.BoolVarP(&g.quiet, "quiet", "q", false, "no hints, warnings and progress on stderr")
	fs.BoolVarP(&g.verbose, "verbose", "v", false, "say on stderr which node is used")
	fs.DurationVar(&g.timeout, "timeout", 10*time.Second, "longest time for one call")
	fs.StringVar(&g.color, "color", "auto", "auto, always, never")
	fs.StringVar(&g.consistency, "consistency", "linearizable", "of reads: linearizable, at-least (a rev: --at-least), stale")
	fs.Uint64Var(&g.atLeast, "at-least", 0, "read any node that has reached this rev")
	fs.StringVar(&g.incarnation, "incarnation", "", "refuse if the board is another one than this, as after a restore (board describe shows it)")
	fs.StringVar(&g.tls.CA, "cacert", "", "TLS, with nodes of the authorities in this file; more: --cert --key --server-name")
	fs.StringVar(&g.tls.Cert, "cert", "", "your certificate, if nodes are to see one")
	fs.StringVar(&g.tls.Key, "key", "", "the key of --cert")
	fs.StringVar(&g.serverName, "server-name", "", "the name in the nodes' certificates, where it is not the one in --endpoints")
	fs.StringVar(&g.token, "token", "", "your token, over TLS: better RAFTBOARD_TOKEN, or a file that is read again: --token-file")
	fs.StringVar(&g.tokenFile, "token-file", "", "a file with your token, which may be replaced while a command runs")
	fromEnv(fs, "token", "token-file", "endpoints", "board", "loop", "as", "output", "timeout", "incarnation", "cacert", "cert", "server-name")
	setBy(fs, "key", "RAFTBOARD_KEY_FILE") // RAFTBOARD_KEY is the key of an item
	fold(fs, "token-file", "cert", "key", "server-name", "at-least")
}

// readEnv gives flags that were not set the value of their variable: flag, then variable, then default.
func readEnv(fs *pflag.FlagSet) error {
	var err error
	fs.VisitAll(func(f *pflag.Flag) {
		variable := variableOf(f)
		value := getenv(variable)
		if err != nil || f.Changed || variable == "" || value == "" {
			return
		}
		if e := fs.Set(f.Name, value); e != nil {
			err = exitcode.Usagef("unset "+variable, "variable %s: %v", variable, e)
		}
	})
	return err
}

// readCommandEnv also reads the variable of the global --key where the command's own --key hides it.
func readCommandEnv(cmd *cobra.Command) error {
	hidden := pflag.NewFlagSet("", pflag.ContinueOnError)
	hidden.AddFlag(cmd.Root().PersistentFlags().Lookup("key"))
	return cmp.Or(readEnv(cmd.Flags()), readEnv(hidden))
}

// prepare runs before every command: variables, checks of the global flags, the printer.
func (a *app) prepare(cmd *cobra.Command, args []string) error {
	if err := readCommandEnv(cmd); err != nil {
		return err
	}
	g := &a.g
	form, text, err := render.ParseForm(g.output)
	if g.output == string(render.FormCSV) && cmd.Name() == "results" {
		form, err = render.FormCSV, nil
	}
	if err != nil {
		return exitcode.Usagef("-o json", "%v", err)
	}
	if g.timeout <= 0 {
		return exitcode.Usagef("--timeout 10s", "--timeout %v must be above zero", g.timeout)
	}
	if !slices.Contains([]string{"auto", "always", "never"}, g.color) {
		return exitcode.Usagef("--color auto", "--color %q is none of auto, always, never", g.color)
	}
	if _, err := g.readMode(); err != nil {
		return err
	}
	auto := a.stdoutTerminal && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
	a.out = &render.Printer{Out: a.stdout, Form: form, Template: text, Terminal: a.stdoutTerminal, NoHeaders: g.noHeaders,
		Color: g.color == "always" || g.color == "auto" && auto}
	a.in, a.command = userfile.NewReader(cmd.Context(), a.stdin), cmd
	return cmp.Or(checkArguments(cmd, args), roundUpDurations(cmd.Flags()))
}

// readMode turns --consistency and --at-least into what a read carries.
func (g *globals) readMode() (wirepb.Consistency, error) {
	switch {
	case g.consistency == "at-least" && g.atLeast == 0:
		return 0, exitcode.Usagef("--at-least REV", "--consistency at-least needs --at-least REV")
	case g.consistency == "at-least", g.consistency == "linearizable" && g.atLeast > 0:
		return wirepb.Consistency_CONSISTENCY_AT_LEAST, nil
	case g.consistency == "linearizable":
		return wirepb.Consistency_CONSISTENCY_LINEARIZABLE, nil
	case g.consistency == "stale" && g.atLeast == 0:
		return wirepb.Consistency_CONSISTENCY_STALE, nil
	}
	return 0, exitcode.Usagef("--consistency linearizable",
		"--consistency %q is none of linearizable, at-least, stale (only at-least goes with --at-least)", g.consistency)
}

// asName is --as without its roles.
func (a *app) asName() string {
	name, _, _ := strings.Cut(a.g.as, ":")
	return name
}

// whoAmI is --as, or the system's user folded to the grammar of names.
func (a *app) whoAmI() (string, error) {
	if a.g.as != "" {
		if state.CheckName(a.asName()) != "" {
			return "", exitcode.Usagef("--as worker-1",
				"--as %q is no name: a letter a-z, then a-z 0-9 _ -, at most 48; all, swarm, system, anonymous and operator are reserved", a.g.as)
		}
		if _, roles, found := strings.Cut(a.g.as, ":"); found && !regexp.MustCompile(`^[a-z]+(,[a-z]+)*$`).MatchString(roles) {
			return "", exitcode.Usagef("--as scout:worker", "--as %q needs roles after the colon, separated by commas", a.g.as)
		}
		return a.asName(), nil
	}
	if u, err := user.Current(); err == nil && state.CheckName(foldName(u.Username)) == "" {
		return foldName(u.Username), nil
	}
	if uid := os.Getuid(); uid >= 0 { // containers often run as a bare number; Windows has none
		return fmt.Sprintf("uid-%d", uid), nil
	}
	return "", exitcode.Usagef("--as NAME", "the system gives you no usable name")
}

// foldName makes a system's user name fit: DOMAIN\Jane.Doe becomes jane-doe.
func foldName(s string) string {
	if i := strings.LastIndexAny(s, `\/`); i >= 0 {
		s = s[i+1:]
	}
	folded := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '_' || r == '-' {
			return r
		}
		return '-'
	}, strings.ToLower(s))
	folded = strings.TrimLeft(folded, "-_0123456789")
	return folded[:min(len(folded), 48)]
}
