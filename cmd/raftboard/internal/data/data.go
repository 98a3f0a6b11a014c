package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/backlog"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/fsm/marktext"
	boardpb "raftboard/fsm/pb"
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
	return []*cobra.Command{a.setCommand(), a.mutateCommand(), a.appendCommand(), a.deleteCommand(), a.txnCommand(), a.getCommand(),
		a.historyCommand(), a.listCommand(), a.watchCommand(), a.dumpCommand(), a.diffCommand(),
		a.searchCommand(), a.traceCommand(), a.invalidateCommand(), a.whoReadCommand(), a.whyCommand(), a.logsCommand(), a.followCommand()}
}

// versionFlag is --if-version: absent, a number, or '*'.
type versionFlag struct {
	number    uint64
	overwrite bool
}

func (v *versionFlag) String() string { return "" }
func (v *versionFlag) Type() string   { return "N|*" }
func (v *versionFlag) Set(s string) error {
	if s == "*" {
		*v = versionFlag{overwrite: true}
		return nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return fmt.Errorf("%q is neither a version nor '*'", s)
	}
	*v = versionFlag{number: n}
	return nil
}

func (a *app) setCommand() *cobra.Command {
	var value cli.ValueFlags
	var lease cli.LeaseFlags
	var version versionFlag
	var source, summary string
	var cites []string
	var attach transfer.Attach
	c := cli.Leaf(cli.Verb{Use: "set KEY VALUE|-|@FILE", Short: "Store a JSON value under a key",
		Long: `Without --if-version, the key must not exist yet. With it, set writes only if the key still has that
version. Otherwise it says who changed the key, and exits with 4. "raftboard schema" lists the keys
that you may write. With --attach, VALUE may be left out. A version has only the files that were
attached to it.`,
		Example: `raftboard set draft '{"title":"Plan"}'
raftboard set draft '{"title":"Plan B"}' --if-version 1`,
		Args: cobra.RangeArgs(1, 2),
		Run: func(ctx context.Context, args []string) error {
			raw, err := value.ReadBeside(attach.Paths, a.console.In, args[1:])
			if err != nil {
				return err
			}
			// An empty input often means that the command before the pipe has failed.
			if value.Text && string(raw) == `""` && cmp.Or(cli.First(args[1:]), value.File) == "-" {
				return exitcode.Usagef("check the command before the pipe; to store an empty text, give it as VALUE", "standard input is empty, so nothing was written")
			}
			return a.write(ctx, "set", &boardpb.Command{Op: &boardpb.Command_Set{Set: &boardpb.Set{Key: args[0], Value: raw,
				IfVersion: version.number, Overwrite: version.overwrite, Generation: lease.Of(args[0]), Source: source,
				ForClaim: lease.ForClaim(), Cites: cites, Summary: summary}}}, attach)
		}})
	value.Declare(c.Flags())
	lease.DeclareClaim(c.Flags())
	c.Flags().Var(&version, "if-version", "write only if the key has this version; '*' overwrites any, if the namespace allows it")
	c.Flags().StringVar(&source, "source", "", "record where the value comes from, such as a URL or a tool")
	c.Flags().StringVar(&summary, "summary", "", "record a one-line summary of at most 200 characters")
	cli.CiteFlag(c.Flags(), &cites)
	transfer.AttachFlag(c.Flags(), &attach)
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func (a *app) appendCommand() *cobra.Command {
	var value cli.ValueFlags
	var lease cli.LeaseFlags
	var source, summary string
	var unique bool
	var cites []string
	var attach transfer.Attach
	c := cli.Leaf(cli.Verb{Use: "append KEY VALUE|-|@FILE | append KEY --from FILE|FOLDER|-", Short: "Add a value to the list under a key, without conflicts",
		Long: `With --attach, VALUE may be left out.

--from appends each row of CSV, TSV, JSON Lines, a JSON array, .xlsx or plain lines, also gzipped,
or each text file of a folder. It records the file and line as the source; --source replaces the
name of the file or folder there. It adds no value that the key has already, even an invalidated
one, so you can run it again at any time. In a folder it skips links and hidden, Git-ignored, binary
and empty files.

With --from, KEY may be a template as for post, such as 'findings/{topic:slug}'. The only column of
a folder is path. --cite, --summary and --for-claim apply to every row.`,
		Example: `raftboard append facts/api '{"port":8970}'
date | raftboard append findings/log - --text
printf 'host,state\ndb1,slow\ndb2,down\n' | raftboard append 'findings/{host}' --from -`,
		Args: cobra.RangeArgs(1, 2),
		Run: func(ctx context.Context, args []string) error {
			raw, err := value.ReadBeside(attach.Paths, a.console.In, args[1:])
			if err != nil {
				return err
			}
			if unique {
				if err := a.requireUnique(ctx, args[0]); err != nil {
					return err
				}
			}
			return a.write(ctx, "append", &boardpb.Command{Op: &boardpb.Command_Append{Append: &boardpb.Append{Key: args[0],
				Value:      raw,
				Generation: lease.Of(args[0]), Source: source, ForClaim: lease.ForClaim(), Cites: cites, Summary: summary,
				Unique: unique}}}, attach)
		}})
	value.Declare(c.Flags())
	lease.DeclareClaim(c.Flags())
	c.Flags().StringVar(&source, "source", "", "record where the value comes from, such as a URL or a tool")
	c.Flags().StringVar(&summary, "summary", "", "record a one-line summary of at most 200 characters")
	c.Flags().BoolVar(&unique, "unique", false, "add nothing if the key has an equal value; the key must be in a unique namespace, such as findings/*")
	backlog.AddAppendFrom(c, a.g, a.console, a.remote, func() *boardpb.Append {
		return &boardpb.Append{Source: source, ForClaim: lease.ForClaim(), Cites: cites, Summary: summary}
	})
	cli.CiteFlag(c.Flags(), &cites)
	transfer.AttachFlag(c.Flags(), &attach)
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// requireUnique refuses --unique for a key whose values the board does not compare. The board itself would append the value.
func (a *app) requireUnique(ctx context.Context, key string) error {
	answer, err := a.remote.Describe(ctx)
	if err != nil {
		return err
	}
	isUnique := func(ns *boardpb.Namespace) bool { return ns.GetUnique() && keynames.Match(ns.GetPattern(), key) }
	if slices.ContainsFunc(answer.GetHead().GetSettings().GetNamespaces(), isUnique) {
		return nil
	}
	return cli.Refusal(boardpb.Code_CODE_WRONG_MODE, key+" is not in a unique namespace, so --unique cannot look for an equal value, and nothing was appended",
		`use a key such as findings/NAME, or give the namespace "unique: true" in the board's schema, or leave out --unique`)
}

// write sends a change of one key, and prints its answer.
func (a *app) write(ctx context.Context, did string, cmd *boardpb.Command, attach transfer.Attach) error {
	r, err := a.send(ctx, cmd, attach)
	if err != nil {
		return err
	}
	if warning := marktext.WriteWarning(r); warning != "" {
		a.console.Warn("warning: %s", warning)
	}
	return a.console.PrintWrite(did, cmd, r)
}

// send sends a change of one key under the leases of --loop.
func (a *app) send(ctx context.Context, cmd *boardpb.Command, attach transfer.Attach) (*boardpb.Result, error) {
	if err := a.remote.FillGenerations(ctx, cmd); err != nil {
		return nil, err
	}
	if err := a.attach(ctx, cmd, attach); err != nil {
		return nil, err
	}
	send := a.remote.Apply
	if cmp.Or(cmd.GetSet().GetGeneration(), cmd.GetAppend().GetGeneration(), cmd.GetDelete().GetGeneration()) != 0 {
		send = a.remote.ApplyInLoop
	}
	return send(ctx, cmd)
}

// refusalIn returns the board's answer in an error, or nil.
func refusalIn(err error) *boardpb.Result {
	if refused, is := errors.AsType[*exitcode.Refused](err); is {
		return refused.Result
	}
	return nil
}
