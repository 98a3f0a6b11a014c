package boards

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
	"raftboard/gateway/toolset"
	"raftboard/internal/units"
)

type app struct {
	g         *cli.Globals
	console   *cli.Console
	remote    *cli.Remote
	completer cli.Completer
}

// Commands returns the top-level commands of this package.
func Commands(g *cli.Globals, console *cli.Console, remote *cli.Remote) []*cobra.Command {
	a := &app{g: g, console: console, remote: remote, completer: cli.Completer{Remote: remote}}
	return []*cobra.Command{a.agentPromptCommand(), a.memberCommand(), a.snapshotCommand(), a.boardCommand(), a.schemaCommand(),
		a.statsCommand(), a.attachmentsCommand()}
}

func (a *app) boardCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "board", Short: "Create, configure, copy and delete boards",
		Long: `Each board has its own keys, queues, messages, files and limits. A new cluster has the board
"default", and -b chooses another.`,
		Example: `raftboard board create apollo
raftboard append facts/port 8970 -b apollo`},
		a.boardCreateCommand(),
		a.boardListCommand(), a.boardDescribeCommand(), a.boardSettingsCommand(), a.boardCompactCommand(),
		a.boardSnapshotCommand(), a.boardReplayCommand(), a.boardImportCommand(), a.boardStopCommand(), a.boardCloseCommand(), a.boardForkCommand(),
		a.boardDeleteCommand())
}

// schemaFile is the written form of a board's namespaces and limits, in JSON or YAML.
type schemaFile struct {
	jsonform.Schema `yaml:",inline"`
	FileRate        yaml.Node `yaml:"file_rate"`
	Logs            yaml.Node `yaml:"keep_logs"`
}

// applyLogs reads keep_logs. It takes 1 and 0, as the command "board settings" does, and also YAML's booleans.
func (f *schemaFile) applyLogs() error {
	if keep, err := strconv.ParseBool(f.Logs.Value); err == nil {
		f.KeepLogs = &keep
		return nil
	}
	if f.Logs.IsZero() { // the file has no keep_logs
		return nil
	}
	if err := f.Logs.Decode(&f.KeepLogs); err != nil || f.KeepLogs == nil {
		return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf("keep_logs (line %d) must be true, false, 1 or 0", f.Logs.Line), "keep_logs: false")
	}
	return nil
}

// applyFileRate reads file_rate: a list of writes and seconds, or null for no limit.
func (f *schemaFile) applyFileRate() error {
	if f.FileRate.IsZero() {
		return nil
	}
	if f.FileRate.Tag == "!!null" {
		f.AnyFileRate = 1
		return nil
	}
	var rate []uint32
	if err := f.FileRate.Decode(&rate); err != nil || len(rate) != 2 || !isFileRate(rate[0], rate[1]) {
		return cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf("file_rate (line %d) is a list of writes and seconds, at most %d, or null",
			f.FileRate.Line, state.MaxFileWindowMs/1000), "file_rate: [60, 60]")
	}
	f.FileWrites, f.FileWindowMS = rate[0], units.Millis(rate[1]*1000)
	return nil
}

func isFileRate(writes, seconds uint32) bool {
	return writes > 0 && seconds > 0 && seconds <= state.MaxFileWindowMs/1000
}

// readSchema reads the file of --schema. A member it does not know is an error with its line.
func (a *app) readSchema(source string) (*boardpb.BoardSettings, error) {
	var f schemaFile
	if err := a.console.In.Decode(source, a.console.Hint("{schema -o json} shows the form"), &f); err != nil {
		return nil, err
	}
	if err := cmp.Or(f.applyFileRate(), f.applyLogs()); err != nil {
		return nil, err
	}
	if _, err := surfaces(f.Without); err != nil {
		return nil, err
	}
	s, err := f.Settings()
	if err != nil {
		return nil, cli.Refusal(boardpb.Code_CODE_BAD_REQUEST, fmt.Sprintf("%s: %v", source, err), "")
	}
	return s, nil
}

func (a *app) boardCreateCommand() *cobra.Command {
	var schema string
	c := cli.Leaf(cli.Verb{Use: "create NAME", Short: "Create a board (operators only)",
		Example: `raftboard schema -o json > schema.json
raftboard board create gemini --schema schema.json`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			var settings *boardpb.BoardSettings
			if schema != "" {
				var err error
				if settings, err = a.readSchema(schema); err != nil {
					return err
				}
			}
			return a.admin(ctx, "created board "+args[0], func(c *client.Client) (*boardpb.Result, error) {
				return c.CreateBoard(ctx, args[0], settings)
			})
		}})
	c.Flags().StringVar(&schema, "schema", "",
		"take namespaces and limits from this JSON or YAML file, or - for standard input (default: the standard ones)")
	return c
}

// admin sends a command about boards and prints its answer. did is the text for a success, such as "created board x".
func (a *app) admin(ctx context.Context, did string, send func(*client.Client) (*boardpb.Result, error)) error {
	c, err := a.remote.Connect(ctx)
	if err != nil {
		return err
	}
	r, err := cli.Settled(send(c))
	if err != nil {
		return err
	}
	return a.console.PrintResult(r, did)
}

func (a *app) boardListCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "list", Short: "List the boards of the cluster",
		Example: `raftboard board list`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			c, err := a.remote.Connect(ctx)
			if err != nil {
				return err
			}
			answer, err := c.Boards(ctx)
			if err != nil {
				return cli.Refused(err)
			}
			view := render.View{Table: cli.BoardTable(answer.GetBoards())}
			for _, b := range answer.GetBoards() {
				view.Names = append(view.Names, b.GetName())
			}
			view.SetList(jsonform.Boards(answer.GetBoards()), "boards")
			if err := a.console.Out.Print(view); err != nil || a.console.Out.Form != render.FormWide {
				return err
			}
			a.printBudgets(ctx)
			return nil
		}})
}

// boardOf is the board named as argument, else that of -b.
func (a *app) boardOf(ctx context.Context, args []string) (*client.Board, error) {
	if len(args) == 1 {
		a.g.Board = args[0]
	}
	return a.remote.Board(ctx)
}

func (a *app) boardDescribeCommand() *cobra.Command {
	c := cli.Leaf(cli.Verb{Use: "describe [NAME]", Short: "Show a board's size, limits and namespaces",
		Example: `raftboard board describe`,
		Args:    cobra.MaximumNArgs(1),
		Run: func(ctx context.Context, args []string) error {
			b, err := a.boardOf(ctx, args)
			if err != nil {
				return err
			}
			answer, err := a.remote.Describe(ctx)
			if err != nil {
				return err
			}
			h := answer.GetHead()
			settings := jsonform.EffectiveSettings(h.GetSettings())
			o := render.From(jsonform.Description(a.g.Board, answer))
			table := namespaceTable(settings, answer.GetCounts())
			table.Title = fmt.Sprintf("BOARD %s   %s   rev %d   %s   incarnation %s", a.g.Board, cli.StateWord(h.GetClosedRev()), h.GetRev(),
				sizeAndLimit(answer), render.Or(h.GetIncarnation()))
			if h.GetExecution() != "" {
				table.Title += "   execution " + h.GetExecution()
			}
			if len(answer.GetDigest()) > 0 { // a token with --keys gets none
				table.Title += fmt.Sprintf("   digest %x", answer.GetDigest())
			}
			if !a.console.Out.Machine() {
				table.Title += attachmentsLine(ctx, b, settings, a.remote.Reading())
			}
			return a.console.Out.Print(render.View{Object: o, Names: []string{a.g.Board}, Table: table})
		}})
	c.ValidArgsFunction = a.completer.Boards
	return c
}

// attachmentsLine is "" for a board without files, and for a caller who may not read its statistics.
func attachmentsLine(ctx context.Context, b *client.Board, s *boardpb.BoardSettings, opts client.ReadOptions) string {
	stats, _, _ := b.Stats(ctx, opts)
	if stats.GetAttachmentBytes() == 0 {
		return ""
	}
	line := "\nATTACHMENTS " + render.Bytes(stats.AttachmentBytes)
	for _, one := range jsonform.AttachmentLimits() {
		line += "   " + one.Name + " " + render.Bytes(cmp.Or(one.Get(s), one.Default))
	}
	return line
}

func namespaceTable(s *boardpb.BoardSettings, counts []*boardpb.NamespaceCounts) *render.Table {
	keepColumn := "+KEEP" // only in wide output, unless records expire
	if slices.ContainsFunc(s.GetNamespaces(), func(ns *boardpb.Namespace) bool { return ns.GetKeepMs() > 0 }) {
		keepColumn = "KEEP"
	}
	t := &render.Table{Columns: render.Cols("NAMESPACE", "MODE", "WRITER", "LEASE", keepColumn, "+MAX VALUE", "ENTRIES", "PURPOSE")}
	for _, ns := range s.GetNamespaces() {
		lease := ""
		if ns.GetMode() == boardpb.Mode_MODE_LEASED {
			lease = render.Duration(cli.CommonLease.Milliseconds())
			if ns.GetLeaseMs() > 0 {
				lease = render.Duration(ns.GetLeaseMs())
			}
		}
		keep := ""
		if ns.GetKeepMs() > 0 {
			keep = render.Duration(ns.GetKeepMs())
		}
		entries := "" // unknown to a token that does not reach the whole namespace
		if c := jsonform.CountsOf(counts, ns.GetPattern()); c != nil {
			entries = cli.Num(c.Entries)
		}
		t.Row(ns.GetPattern(), jsonform.ModeWord(ns.GetMode()), ns.GetWriter(), lease, keep, render.Bytes(cmp.Or(ns.GetMaxValueBytes(),
			s.GetMaxValueBytes())), entries, ns.GetPurpose())
	}
	return t
}

func (a *app) schemaCommand() *cobra.Command {
	var prompt, tools bool
	c := cli.Leaf(cli.Verb{Use: "schema", Short: "List the namespaces: which keys exist, and who may write them",
		Long: `A namespace is a key pattern with a rule for writing. "raftboard board settings" adds one, and -o
json prints the form that --schema reads.`,
		Example: `raftboard schema
raftboard schema --tools > tools.json`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if tools && prompt {
				return exitcode.Usagef("leave out one of them", "--prompt and --tools exclude each other")
			}
			if prompt {
				return a.printPrompt(ctx, schemaPrompt)
			}
			answer, err := a.remote.Describe(ctx)
			if err != nil {
				return err
			}
			if tools {
				return a.printTools(answer.GetHead().GetSettings(), answer.Job)
			}
			s := jsonform.EffectiveSettings(answer.GetHead().GetSettings())
			var names []string
			for _, ns := range s.GetNamespaces() {
				names = append(names, ns.GetPattern())
			}
			return a.console.Out.Print(render.View{Object: render.From(jsonform.Settings(s, nil)), Names: names, Table: namespaceTable(s,
				answer.GetCounts())})
		}})
	c.Flags().BoolVar(&prompt, "prompt", false, "print the namespaces and their rules as text for an agent's prompt")
	c.Flags().BoolVar(&tools, "tools", false, "print the tool definitions for a model as JSON; raftboard tool runs its calls")
	return c
}

func (a *app) printTools(settings *boardpb.BoardSettings, job *boardpb.JobRights) error {
	tools, err := toolset.NewCatalog().Select("")
	if err != nil {
		return cli.Refused(err)
	}
	const modelEndsItem = true // raftboard tool serves an agent that a worker started
	raw, err := json.MarshalIndent(tools.ForJob(job, modelEndsItem).OfferedBy(settings), "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(a.console.Stdout, string(raw))
	return err
}

func (a *app) boardSettingsCommand() *cobra.Command {
	var schema string
	var remove []string
	var confirm cli.ConfirmFlags
	c := cli.Leaf(cli.Verb{Use: "settings [NAME=VALUE…]", Short: "Show or change a board's limits and namespaces",
		Long: `Changes need the operator role. Sizes and durations take units, such as 1MiB or 7d, and 0 restores a
default. The board's limits are ` + settingNames() + `.

  PATTERN:mode=MODE   add a namespace: append, owned, leased, single, shared or once
  PATTERN:keep_ms=AGE remove its versions and finished items at this age, also those that are there
                      already; what an unfinished item needs stays
  PATTERN:NAME=VALUE  set its writer, purpose or max_value_bytes, or one of the next five
  keep_done           keep only this many finished items, with their results
  keep_done_ms        remove finished items, with their results, after this long
  keep_results=1      keep results that have their own keys when their items are removed
  max_attempts        park an item after this many attempts
  lease_ms            give leases this duration by default
  without=FEATURES    turn off ` + jsonform.EverySurface() + `; without= turns all on
  keep_logs=1         store what jobs print, for raftboard logs; keep_logs=0 stops that
  max_rounds=N        let jobs send a result back N times, then park it (default 8); 0 is no limit

Without a PATTERN, those five change every leased namespace that exists now.`,
		Example: `raftboard board settings
raftboard board settings 'config/*:mode=shared' max_value_bytes=1MiB
raftboard board settings 'jobs/**:mode=leased' 'jobs/**:max_attempts=5' 'jobs/**:keep_done_ms=7d'
raftboard board settings 'findings/**:keep_ms=30d'
raftboard board settings --remove 'jobs/**'`,
		Args: cobra.ArbitraryArgs,
		Run: func(ctx context.Context, args []string) error {
			if schema != "" && len(args) > 0 {
				return exitcode.Usagef("leave out one of them", "--schema and NAME=VALUE exclude each other")
			}
			changes := schema != "" || len(args) > 0
			switch {
			case len(remove) > 1 || len(remove) == 1 && changes:
				return exitcode.Usagef("make one change after the other", "--remove takes one namespace, and no other change")
			case len(remove) == 1:
				return a.removeNamespace(ctx, remove[0], confirm)
			case schema != "":
				return a.replaceSettings(ctx, schema)
			case changes:
				return a.changeSettings(ctx, args)
			}
			answer, err := a.remote.Describe(ctx)
			if err != nil {
				return err
			}
			settings := jsonform.EffectiveSettings(answer.GetHead().GetSettings())
			return a.console.Out.Print(render.View{Object: render.From(jsonform.Settings(settings, nil)), Text: settingsText(settings)})
		}})
	c.Flags().StringArrayVar(&remove, "remove", nil, "remove the namespace with this pattern; if it has keys or items, ask and delete them")
	c.Flags().BoolVar(&confirm.Yes, "yes", false, "let --remove delete keys without asking; required when there is no terminal")
	c.Flags().StringVar(&schema, "schema", "", "replace all namespaces and limits with this JSON or YAML file, or - for standard input")
	return c
}

func (a *app) boardCompactCommand() *cobra.Command {
	var before uint64
	var yes cli.ConfirmFlags
	c := cli.Leaf(cli.Verb{Use: "compact", Short: "Drop the history and events before a rev (operators only)",
		Example: `raftboard append facts/port 8970
raftboard board compact --before 1 --dry-run`,
		Args: cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			if before == 0 {
				return exitcode.Usagef("--before REV", "compact needs --before REV")
			}
			what := fmt.Sprintf("give up history and events of board %s before rev %d", a.g.Board, before)
			if ok, err := a.console.Confirm(yes, what); !ok {
				return err
			}
			return a.admin(ctx, fmt.Sprintf("compacted board %s before rev %d", a.g.Board, before),
				func(c *client.Client) (*boardpb.Result, error) {
					return c.CompactBoard(ctx, a.g.Board, before)
				})
		}})
	c.Flags().Uint64Var(&before, "before", 0, "the oldest rev to keep; required")
	yes.Declare(c.Flags())
	return c
}

func (a *app) boardDeleteCommand() *cobra.Command {
	var yes cli.ConfirmFlags
	c := cli.Leaf(cli.Verb{Use: "delete NAME", Short: "Delete a board and everything on it (operators only)",
		Example: `raftboard board create scratch
raftboard board delete scratch --yes`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if ok, err := a.console.Confirm(yes, "delete board "+args[0]+" with all it holds"); !ok {
				return err
			}
			return a.admin(ctx, "deleted board "+args[0], func(c *client.Client) (*boardpb.Result, error) {
				return c.DeleteBoard(ctx, args[0])
			})
		}})
	yes.Declare(c.Flags())
	c.ValidArgsFunction = a.completer.Boards
	return c
}
