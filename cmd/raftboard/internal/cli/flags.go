package cli

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client/profile"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/state"
	"raftboard/internal/hint"
	"raftboard/transport"
	"raftboard/transport/certs"
	wirepb "raftboard/transport/pb"
)

// Globals are the flags every command has.
type Globals struct {
	Endpoints   []string
	Board       string
	Loop        string
	As          string
	output      string
	noHeaders   bool
	Quiet       bool
	Verbose     bool
	Timeout     time.Duration
	leaderWait  time.Duration
	color       string
	consistency string
	atLeast     uint64
	incarnation string
	TLS         certs.Paths
	serverName  string
	Token       string
	TokenFile   string
	Profile     string
	Execution   string // only the reading commands have this flag
	// Only some commands for operators have --data-dir.
	DataDir string

	flags       *pflag.FlagSet        // the global ones
	typed       map[string]bool       // the flags on the command line
	impliedName string                // the name that the credential stands for; see LearnName
	signedIn    bool                  // SignIn or SignInAsLocalNode has run
	login       login                 // what the command has taken from a profile
	ownNode     transport.LocalAccess // how to call the node of --data-dir

	// dataDirFlag is the --data-dir that signs in. Commands such as serve have a different flag with the same name.
	dataDirFlag *pflag.Flag

	given func(flag string) bool // tells whether a flag of the running command is set, on the command line or by its variable
}

// envNote marks a flag that a variable can set; the value is the variable's name.
const envNote = "raftboard-env"

// FromEnv lets RAFTBOARD_<NAME> set these flags.
func FromEnv(fs *pflag.FlagSet, names ...string) {
	for _, name := range names {
		setBy(fs, name, "RAFTBOARD_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")))
	}
}

// setBy lets a variable set a flag.
func setBy(fs *pflag.FlagSet, name, variable string) { annotate(fs, name, envNote, variable) }

func annotate(fs *pflag.FlagSet, name, note, value string) {
	if err := fs.SetAnnotation(name, note, []string{value}); err != nil {
		panic(err) // a name that is no flag: a mistake of this program
	}
}

// VariableOf names the variable that sets a flag, or "".
func VariableOf(f *pflag.Flag) string {
	if note := f.Annotations[envNote]; len(note) == 1 {
		return note[0]
	}
	return ""
}

// Declare adds the flags every command has.
func (g *Globals) Declare(fs *pflag.FlagSet) {
	fs.SortFlags = false // help lists the everyday ones first
	g.flags = fs
	g.typed = map[string]bool{}
	fs.StringSliceVar(&g.Endpoints, "endpoints", []string{"127.0.0.1:8970"}, "the gRPC addresses of nodes; with several, commands survive the loss of one")
	fs.StringVar(&g.Profile, "profile", "", "use this saved login, or none (default: the current one, which raftboard login sets)")
	fs.StringVarP(&g.Board, "board", "b", "default", "the name of the board to work on")
	fs.StringVar(&g.Loop, "loop", "", "act in this loop, the session that holds your leases; claim and loop open print its id")
	fs.StringVar(&g.As, "as", "", "act under this name, or as NAME:ROLE with only that role (default: your user name)")
	fs.StringVarP(&g.output, "output", "o", "table", "print in this form: "+strings.Join(render.Forms(), ", "))
	fs.BoolVar(&g.noHeaders, "no-headers", false, "leave out the line of column names")
	fs.BoolVarP(&g.Quiet, "quiet", "q", false, "print no hints, warnings or progress, except notices of lost data")
	fs.BoolVarP(&g.Verbose, "verbose", "v", false, "say on stderr which node is used")
	fs.DurationVar(&g.Timeout, "timeout", 10*time.Second, "give up on a call after this long, unless it is still moving data")
	fs.DurationVar(&g.leaderWait, "leader-wait", 0, "wait this long for a leader when there is none (default 4s)")
	fs.StringVar(&g.color, "color", "auto", "when to use colors: auto, always or never")
	fs.StringVar(&g.consistency, "consistency", "linearizable",
		"how fresh reads must be: linearizable sees every write, at-least needs --at-least, and stale takes what a node has")
	fs.Uint64Var(&g.atLeast, "at-least", 0, "read from any node that has reached this rev")
	fs.StringVar(&g.incarnation, "incarnation", "", "refuse unless the board has this identity, which board describe shows and a restore changes")
	fs.StringVar(&g.TLS.CA, "cacert", "", "connect with TLS, and trust the authorities in this file")
	fs.StringVar(&g.TLS.Cert, "cert", "", "identify yourself with this client certificate")
	fs.StringVar(&g.TLS.Key, "key", "", "the private key file of --cert")
	fs.StringVar(&g.serverName, "server-name", "", "expect this name in the nodes' certificates (default: the host in --endpoints); "+
		"without --cacert or a login, trust the system's authorities")
	fs.StringVar(&g.Token, "token", "", "identify yourself with this token, over TLS; the variable keeps it out of process lists")
	fs.StringVar(&g.TokenFile, "token-file", "", "read your token from this file, which may be replaced while a command runs")
	FromEnv(fs, "token", "token-file", "endpoints", "board", "loop", "as", "output", "timeout", "leader-wait", "incarnation", "cacert", "cert", "server-name",
		"profile")
	setBy(fs, "key", "RAFTBOARD_KEY_FILE") // RAFTBOARD_KEY is the key of an item
}

// Typed tells whether a flag was on the command line, as opposed to set by its variable.
func (g *Globals) Typed(flag string) bool { return g.typed[flag] }

// readEnv gives flags that were not set the value of their variable: flag, then variable, then default.
func readEnv(fs *pflag.FlagSet) error {
	var err error
	// A token file wins over a token. So if --token is given, RAFTBOARD_TOKEN_FILE must be ignored.
	tokenGiven := fs.Changed("token") && fs.Lookup("token").Value.String() != ""
	fs.VisitAll(func(f *pflag.Flag) {
		variable := VariableOf(f)
		value := Getenv(variable)
		isSet := variable != "" && value != ""
		flagWins := f.Changed || tokenGiven && f.Name == "token-file"
		if err != nil || !isSet || flagWins {
			return
		}
		// Skip a name that a parent command has taken from its credential. The user did not choose it, so it must not go to the nodes.
		if f.Name == "as" && value == Getenv(impliedNameVariable) {
			return
		}
		if e := fs.Set(f.Name, value); e != nil {
			err = exitcode.Usagef(hint.Local.Unset(variable), "variable %s: %v", variable, e)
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

// readMode turns --consistency and --at-least into what a read carries.
func (g *Globals) readMode() (wirepb.Consistency, error) {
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

// AsName is --as without its roles.
func (g *Globals) AsName() string {
	name, _, _ := strings.Cut(g.As, ":")
	return name
}

// WhoAmI is --as, or the default name of the system's user.
func (g *Globals) WhoAmI() (string, error) {
	if g.As != "" {
		if state.CheckName(g.AsName()) != "" || strings.HasPrefix(g.As, "role:") { // role:NAME is how schemas name a role
			return "", exitcode.Usagef("--as worker-1",
				"--as %q is no name: a letter a-z, then a-z 0-9 _ -, at most 48; all, swarm, system, anonymous and operator are reserved", g.As)
		}
		if _, roles, found := strings.Cut(g.As, ":"); found && !regexp.MustCompile(`^[a-z]+(,[a-z]+)*$`).MatchString(roles) {
			return "", exitcode.Usagef("--as scout:worker", "--as %q needs roles after the colon, separated by commas", g.As)
		}
		return g.AsName(), nil
	}
	return profile.DefaultName(), nil
}

// ExecutionFlag adds --execution to a command that reads.
func (g *Globals) ExecutionFlag(c *cobra.Command) {
	c.Flags().StringVar(&g.Execution, "execution", "", "read only what was written in this execution (see raftboard execution)")
}

// AtRevFlag adds --at-rev and --execution to a command that can read an earlier state.
func (g *Globals) AtRevFlag(c *cobra.Command, rev *uint64) {
	g.ExecutionFlag(c)
	c.Flags().Uint64Var(rev, "at-rev", 0, "read the state right after this rev, a commit's number (default: now)")
}
