package steer

import (
	"github.com/spf13/cobra"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/internal/hint"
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
	return []*cobra.Command{a.cancelCommand(), a.failuresCommand(), a.retryCommand(), a.editCommand(), a.acceptCommand(),
		a.queueCommand(), a.triggerCommand()}
}

// onePattern refuses several arguments, which a shell makes of a pattern without quotes if files match it.
func onePattern(cmd *cobra.Command, args []string) error {
	if len(args) > 1 {
		return exitcode.Usagef(hint.Local.Reword("put a pattern in quotes, as in 'claims/*', so that your shell does not expand it; also quote a text with spaces"),
			"%s takes one key or pattern, and got %d arguments", cmd.CommandPath(), len(args))
	}
	return cobra.ExactArgs(1)(cmd, args)
}
