package main

import (
	"slices"

	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/internal/access"
	"raftboard/cmd/raftboard/internal/agents"
	"raftboard/cmd/raftboard/internal/backlog"
	"raftboard/cmd/raftboard/internal/boards"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/cluster"
	"raftboard/cmd/raftboard/internal/data"
	"raftboard/cmd/raftboard/internal/erase"
	"raftboard/cmd/raftboard/internal/manual"
	"raftboard/cmd/raftboard/internal/phases"
	"raftboard/cmd/raftboard/internal/server"
	"raftboard/cmd/raftboard/internal/steer"
	"raftboard/cmd/raftboard/internal/team"
	"raftboard/cmd/raftboard/internal/transcript"
	"raftboard/cmd/raftboard/internal/work"
)

// app is one run of the binary.
type app struct {
	g       *cli.Globals
	console *cli.Console
	remote  *cli.Remote
}

func newApp() *app {
	g := &cli.Globals{}
	console := cli.NewConsole(g)
	return &app{g: g, console: console, remote: cli.NewRemote(g, console, version())}
}

// root builds the whole command tree.
func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:     "raftboard",
		Version: version(),
		Short:   "A replicated blackboard for agents and workers on several machines",
		Long: `A board holds keys, work queues, messages and files. Each change to it has a number, its rev.
You post items to a queue. A worker claims an item, and runs your command for it: the job.
The claim gives the worker a lease, which expires unless the worker renews it. Each new lease on an
item has a higher number, its generation, so the board can refuse the result of an earlier holder.
A loop is the session that holds one process's leases.`,
		Example: `raftboard post claims/hello '"world"'
raftboard work 'claims/*' --until-empty -- tr a-z A-Z
raftboard results 'claims/*'`,
		SilenceUsage:      true,
		SilenceErrors:     true,
		PersistentPreRunE: a.console.Prepare,
		Args:              cobra.NoArgs,
		RunE:              manual.Overview,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true, DisableDefaultCmd: true},
	}
	root.SetIn(a.console.Stdin)
	root.SetOut(a.console.Stdout)
	root.SetErr(a.console.Stderr)
	a.g.Declare(root.PersistentFlags())
	root.AddCommand(slices.Concat(
		data.Commands(a.g, a.console, a.remote), erase.Commands(a.console, a.remote), backlog.Commands(a.g, a.console, a.remote),
		work.Commands(a.g, a.console, a.remote), steer.Commands(a.g, a.console, a.remote),
		phases.Commands(a.g, a.console, a.remote), transcript.Commands(a.g, a.console, a.remote), team.Commands(a.g, a.console, a.remote),
		agents.Commands(a.g, a.console, a.remote, version()), boards.Commands(a.g, a.console, a.remote),
		cluster.Commands(a.g, a.console, a.remote), server.Commands(a.g, a.console, a.remote, version()),
		access.Commands(a.g, a.console, a.remote), manual.Commands(a.console, version()),
	)...)
	a.g.DeclareDataDir(root, "invite", "status", "token", "node", "snapshot")
	cli.CompleteFlag(root, "profile", access.CompleteProfiles)
	cli.AllowDays(root)
	root.SetVersionTemplate(manual.VersionLine(version()) + "\n")
	root.SetHelpCommand(&cobra.Command{Hidden: true, Use: "no-help"})
	root.SetHelpFunc(manual.Help)
	completeBoards := func(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		return cli.Completer{Remote: a.remote}.Boards(cmd, nil, typed)
	}
	if err := root.RegisterFlagCompletionFunc("board", completeBoards); err != nil {
		panic(err) // the flag is declared above
	}
	return root
}
